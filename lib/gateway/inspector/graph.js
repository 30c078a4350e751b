// Graph: draws the samples of the last minute as a small line. The present is at the right, and 0 is at the bottom.
import {el, setAttributes, setText, svg} from "./dom.js"
import {gapMs} from "./history.js"

/** @import {Sample} from "./history.js" */

const width = 120, height = 30
const spanLeastMs = 10_000 // a page that was just opened has few samples, and stretches them

/**
 * Returns the points of each stretch of samples without a gap.
 * @param {Sample[]} samples
 * @param {number} top
 */
function stretchesOf(samples, top) {
    const now = performance.now()
    const spanMs = Math.max(spanLeastMs, now - (samples[0]?.at ?? now))
    /** @type {string[][][]} */
    const stretches = []
    samples.forEach(({at, value}, n) => {
        if (!n || at - samples[n - 1].at > gapMs) stretches.push([])
        const x = width * (1 - (now - at) / spanMs), y = height - ((height - 1) * value) / top
        stretches.at(-1)?.push([x.toFixed(1), y.toFixed(1)])
    })
    return stretches
}

/** @param {Sample[]} samples */
const peakOf = (samples) => Math.max(0, ...samples.map((sample) => sample.value))

/**
 * @param {(value: number) => string} textOf
 * @param {number} leastTop The scale reaches at least this value, so that noise does not look like a peak.
 */
export function graph(textOf, leastTop) {
    const area = svg("path", {class: "area"}), line = svg("path", {class: "line"}), title = svg("title")
    const attributes = {class: "graph", role: "img", viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none"}
    /** @param {Sample[]} samples */
    function show(samples) {
        const all = stretchesOf(samples, Math.max(leastTop, peakOf(samples)))
        const closed = all.map((s) => `M${s[0][0]},${height}L${s.join(" ")}V${height}Z`)
        setAttributes(line, {d: all.map((points) => `M${points.join(" ")}`).join("")})
        setAttributes(area, {d: closed.join("")})
        setText(title, `At most ${textOf(peakOf(samples))} in the last minute`)
    }
    return Object.assign(svg("svg", attributes, title, area, line), {show})
}

/**
 * Returns an item for a list of figures: the present value, the peak and the graph.
 * @param {string} label
 * @param {(value: number) => string} textOf
 * @param {number} leastTop
 */
export function graphFigure(label, textOf, leastTop) {
    const value = el("span"), peak = el("small"), picture = graph(textOf, leastTop)
    /** @param {Sample[]} samples */
    function show(samples) {
        const last = samples.at(-1)
        setText(value, last ? textOf(last.value) : "–")
        setText(peak, last ? `peak ${textOf(peakOf(samples))}` : "")
        picture.show(samples)
    }
    return Object.assign(el("div", {}, el("dt", {}, label), el("dd", {}, value, " ", peak, picture)), {show})
}
