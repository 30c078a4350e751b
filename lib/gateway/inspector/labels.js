// Labels: reads the labels of the objects to which a view refers, with one query for many keys.
import {pathOf} from "./gateway.js"
import {shortKey} from "./values.js"

/** @import {Model} from "./model.js" */

const batchKeysMost = 50
const batchBytesMost = 2000 // gunicorn refuses a request line of more than 4 KiB
const keptMost = 5000

/** @param {string[]} keys Splits them so that each part fits into a URL, which a mounted page encodes twice. */
export function batchesOf(keys) {
    const batches = []
    let bytes = Infinity
    for (const key of keys) {
        const size = encodeURIComponent(encodeURIComponent(`${JSON.stringify(key)},`)).length
        bytes += size
        if (bytes > batchBytesMost || batches.at(-1).length === batchKeysMost) {
            batches.push([])
            bytes = size
        }
        batches.at(-1).push(key)
    }
    return batches
}

export class Labels {
    #model
    /** @type {Map<string, Promise<string>>} */
    #known = new Map()
    /** @type {Map<string, (label: string) => void>} */
    #waiting = new Map()

    /** @param {Model} model */
    constructor(model) {
        this.#model = model
    }

    /** @type {(key: string) => Promise<string>} Gives the key if the object is missing or hidden. */
    async of(key) {
        if (!this.#model.label) return shortKey(key)
        if (!this.#known.has(key)) {
            if (!this.#waiting.size && this.#known.size >= keptMost) this.#known.clear()
            if (!this.#waiting.size) setTimeout(() => this.#readWaiting())
            this.#known.set(key, new Promise((found) => this.#waiting.set(key, found)))
        }
        return this.#known.get(key)
    }

    async #readWaiting() {
        const model = this.#model, waiting = this.#waiting
        this.#waiting = new Map()
        const readOne = async (key) => ({key, object: await model.get(pathOf(key)).catch(() => null)})
        for (const keys of batchesOf([...waiting.keys()])) {
            // A query needs a type that the program declares, and the right to list it.
            const rows = await model.query({$key__in: keys}, "objects&total=false")
                .then((page) => page.rows, () => Promise.all(keys.map(readOne)))
            for (const key of keys) waiting.get(key)(model.labelOf(key, rows.find((row) => row.key === key)?.object))
        }
    }
}
