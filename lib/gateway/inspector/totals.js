// Totals: shows how many objects a type has, and how large they are. To measure the sizes, the node reads every object.
// So that happens once, and for a large type only when the user asks for it.
import {bytesText, el, numberText, setText} from "./dom.js"
import {pathOf} from "./gateway.js"
import {readUnaskedMost} from "./model.js"
import {repeat} from "./repeat.js"
import {objectLink} from "./setup.js"
import {shortKey} from "./values.js"

/** @import {Model} from "./model.js" */
/** @typedef {{objects: number, bytes: number, largest?: {key: string, bytes: number}}} Usage */

/**
 * Adds up the steps of the usage.
 * @param {Model} model
 * @param {AbortSignal} signal
 * @param {(done: number) => void} progress
 */
async function readUsage({gateway, space, type}, signal, progress) {
    /** @type {Usage} */
    const sum = {objects: 0, bytes: 0}
    for (let cursor = ""; ;) {
        const step = await gateway.get(`v1${pathOf(space, type)}?usage${cursor}`, {signal})
        for (const {objects, bytes} of Object.values(step.types)) {
            sum.objects += objects
            sum.bytes += bytes
        }
        if (step.largest[0]?.bytes > (sum.largest?.bytes ?? 0)) sum.largest = step.largest[0]
        if (step.next === null) return sum
        cursor = `&cursor=${step.next}`
        progress(step.done)
    }
}

export class Totals {
    /** The number of objects. It is Infinity until the node has counted them. */
    count = Infinity
    #model
    #fail
    #values = {count: el("dd", {}, "…"), size: el("dd", {}, "–"), mean: el("dd", {}, "–"), largest: el("dd", {}, "–")}
    #button = el("button", {type: "button", onclick: () => this.#measureOrStop()}, "Measure sizes")
    /** @type {AbortController | null} */
    #measuring = null

    /**
     * @param {Model} model
     * @param {(error: Error) => void} fail
     */
    constructor(model, fail) {
        this.#model = model
        this.#fail = fail
        const {count, size, mean, largest} = this.#values
        const figures = Object.entries({Objects: count, Size: size, Average: mean, Largest: largest})
        const list = figures.map(([label, value]) => el("div", {}, el("dt", {}, label), value))
        this.element = el("div", {class: "totals"}, el("dl", {class: "figures"}, list), this.#button)
        model.ended.addEventListener("abort", () => this.#measuring?.abort())
    }

    async readCount() {
        const {gateway, space, type, ended} = this.#model
        const {count} = await gateway.get(`v1${pathOf(space, type)}?count`, {signal: ended})
        if (this.count === Infinity && count <= readUnaskedMost && !this.#measuring) this.#measureOrStop()
        this.count = count
        setText(this.#values.count, numberText(count))
        return count
    }

    /** @param {() => void} counted Is called after each new count. */
    start(counted) {
        // The table is useful without the count, so a failure is shown only in place of the number.
        repeat(() => this.readCount().then(counted), this.#model.ended, (error) => {
            this.#values.count.replaceChildren(el("span", {title: error.message}, "unknown"))
        })
    }

    async #measureOrStop() {
        if (this.#measuring) return this.#measuring.abort()
        const {signal} = (this.#measuring = new AbortController())
        const progress = (/** @type {number} */ done) => setText(this.#button, `Stop at ${Math.floor(100 * done)}%`)
        progress(0)
        try {
            this.#showUsage(await readUsage(this.#model, signal, progress))
        } catch (error) {
            if (!signal.aborted) this.#fail(/** @type {Error} */ (error))
        }
        this.#measuring = null
        setText(this.#button, "Measure sizes")
    }

    /** @param {Usage} usage */
    #showUsage({objects, bytes, largest}) {
        setText(this.#values.size, bytesText(bytes))
        setText(this.#values.mean, objects ? bytesText(bytes / objects) : "–")
        if (!largest) return setText(this.#values.largest, "–")
        const href = objectLink(this.#model.space, this.#model.type, largest.key)
        const link = el("small", {}, el("a", {href}, shortKey(largest.key)))
        this.#values.largest.replaceChildren(bytesText(largest.bytes), " ", link)
    }
}
