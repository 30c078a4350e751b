// Drawing: shows all nodes on a ring in the order of their names, and the links between them. While the pointer is on a
// node, it shows only the links of that node.
import {el, setAttributes, setText, showAll, svg} from "./dom.js"
import {byName, healthOf, linksOf, nameOf} from "./links.js"

const size = 400, middle = size / 2
const levelNamesMost = 8 // with more nodes, the names point outwards, so that they do not overlap
const namesMost = 120 // with more nodes, the names of peers are shown only as tooltips
const healthTexts = {self: "this node", ok: "linked", behind: "linked, but behind", away: "not linked"}

/// Names often differ only at their end, so the middle is left out.
function shortened(name, most) {
    const letters = [...name], head = Math.floor((most - 1) / 2)
    return letters.length <= most ? name : [...letters.slice(0, head), "…", ...letters.slice(head + 1 - most)].join("")
}

/// Returns the names for the ring. If some are too long, a beginning that all of them share is left out.
function labelsOf(names) {
    if (names.length < 2 || names.every((name) => name.length <= 10)) return names
    const beginnings = [...names[0].matchAll(/[-_.:]/g)].map((found) => names[0].slice(0, found.index + 1))
    const shared = beginnings.findLast((text) => names.every((name) => name.startsWith(text) && name !== text))
    return shared ? names.map((name) => `…${name.slice(shared.length)}`) : names
}

/// Returns the measures of a ring of `count` nodes. The radius leaves room for the names.
function ringOf(count, longestName) {
    const font = Math.max(7, Math.min(13, 820 / count)), dot = Math.max(1.5, Math.min(9, 300 / count))
    const isLevel = count <= levelNamesMost, letters = Math.min(longestName, count > 40 ? 10 : isLevel ? 14 : 12)
    const nameWidth = letters * font * 0.62
    const radius = middle - (isLevel ? Math.max(40, nameWidth / 2 + 2) : nameWidth + dot + 8)
    return {count, font, dot, isLevel, letters, radius: count === 1 ? 0 : radius}
}

function placeOf(n, {count, radius}) {
    const angle = (2 * Math.PI * n) / count - Math.PI / 2
    const [x, y] = [Math.cos(angle), Math.sin(angle)].map((part) => Math.round(10 * (middle + radius * part)) / 10)
    return {x, y, degrees: (360 * n) / count - 90}
}

function namePlace({x, y, degrees}, {dot, isLevel}) {
    if (isLevel) return {transform: `translate(${x} ${y + (y < middle ? -21 : 22)})`, "text-anchor": "middle"}
    const isLeft = degrees > 90 // there the name is turned, so that it is not upside down
    const transform = `translate(${x} ${y}) rotate(${degrees}) translate(${dot + 5}) rotate(${isLeft ? 180 : 0})`
    return {transform, "text-anchor": isLeft ? "end" : "start"}
}

function nodeMark(pointAt) {
    const dot = svg("circle"), title = svg("title"), name = svg("text", {dy: "0.35em"})
    const events = {onpointerenter: () => pointAt(all.dataset.key), onpointerleave: () => pointAt(null)}
    const all = svg("g", events, title, dot, name)
    all.show = ({node, label, health, place, ring}) => {
        setAttributes(all, {class: health})
        setAttributes(dot, {cx: place.x, cy: place.y, r: ring.dot, "stroke-width": Math.min(2, ring.dot / 2.5)})
        setAttributes(name, {...namePlace(place, ring), "font-size": ring.font})
        setText(name, ring.count > namesMost && health !== "self" ? "" : shortened(label, ring.letters))
        setText(title, `${nameOf(node)}: ${healthTexts[health]}`)
    }
    return all
}

/// On a crowded ring, a line bends inwards. A straight one between neighbours would be hidden behind their dots.
function lineOf(from, to, isBent) {
    const bend = (a, b) => Math.round(middle + 0.6 * ((a + b) / 2 - middle))
    return `M${from.x} ${from.y}${isBent ? `Q${bend(from.x, to.x)} ${bend(from.y, to.y)} ` : "L"}${to.x} ${to.y}`
}

/// One path holds all links of one health, because 100 nodes have 4,950 links. The more there are, the paler they get.
function linkPath(health, width) {
    const path = svg("path", {class: health})
    path.show = (links, places) => {
        const own = links.filter((link) => link.health === health)
        const line = (link) => lineOf(places.get(link.from), places.get(link.to), places.size > levelNamesMost)
        const weight = Math.min(1, (24 / own.length) ** 0.3)
        setAttributes(path, {d: own.map(line).join(""), "stroke-width": width * weight, opacity: weight ** 1.3})
    }
    return path
}

/// Counts the links of each health, and serves as the legend.
function caption() {
    const parts = {ok: "linked", behind: "behind", away: "not linked", unknown: "unknown"}
    const spans = Object.keys(parts).map((name) => el("span", {class: name}))
    const all = el("figcaption", {}, "Pairs of nodes: ", spans.flatMap((span) => [span, " "]))
    all.show = (links, pairs) => {
        const counts = {ok: 0, behind: 0, away: 0, unknown: pairs - links.length}
        for (const link of links) ++counts[link.health]
        for (const span of spans) {
            setText(span, `${counts[span.className].toLocaleString()} ${parts[span.className]}`)
            span.hidden = !counts[span.className]
        }
        all.hidden = !pairs
    }
    return all
}

export function drawing() {
    const paths = [linkPath("ok", 1.2), linkPath("behind", 4), linkPath("away", 1.5)]
    const marks = svg("g", {class: "marks"}), legend = caption()
    const picture = svg("svg", {class: "drawing", role: "img"}, paths, marks)
    const figure = el("figure", {}, picture, legend)
    let links = [], places = new Map(), pointed = null

    function pointAt(id) {
        pointed = places.has(id) ? id : null
        const shown = pointed ? links.filter((link) => link.from === pointed || link.to === pointed) : links
        for (const path of paths) path.show(shown, places)
    }
    figure.show = (own, peers) => {
        const nodes = [own, ...peers].sort(byName), count = nodes.length
        const labels = labelsOf(nodes.map(nameOf))
        const ring = ringOf(count, Math.max(...labels.map((label) => label.length)))
        places = new Map(nodes.map((node, n) => [node.node, placeOf(n, ring)]))
        links = linksOf(own, peers)
        const items = nodes.map((node, n) => ({node, label: labels[n], place: places.get(node.node), ring,
            health: node === own ? "self" : healthOf(node)}))
        showAll(marks, items, (item) => item.node.node, () => nodeMark(pointAt))
        pointAt(pointed)
        legend.show(links, (count * (count - 1)) / 2)
        figure.className = count > 40 ? "many" : ""
        // A few nodes do not fill the height of the ring.
        const ys = [...places.values()].map((place) => place.y)
        const [top, bottom] = ring.isLevel ? [Math.min(...ys) - 36, Math.max(...ys) + 36] : [0, size]
        setAttributes(picture, {viewBox: `0 ${top} ${size} ${bottom - top}`,
            "aria-label": `${nameOf(own)} and the ${peers.length} other nodes; the table lists them`})
    }
    return figure
}
