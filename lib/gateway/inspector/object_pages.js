// Object pages: reads the objects with a prefix, or those of a selection, one page at a time. It reads the page again
// and again, so that new objects appear.
import {button, el, numberText, setText} from "./dom.js"
import {pathOf, TokenNeeded} from "./gateway.js"
import {isMounted} from "./mount.js"
import {ObjectTable} from "./object_table.js"
import {repeat} from "./repeat.js"
import {readUnaskedMost} from "./totals.js"
import {readStructs} from "./values.js"

/** @import {Source} from "./object_table.js" */
/** @import {Selection} from "./selection.js" */
/** @import {Structs} from "./values.js" */
/** @import {Totals} from "./totals.js" */
/** @typedef {{target: string, before: number}} Page `before` is the number of objects on the pages before it. */

const rowsMost = 50 // a type may have millions of objects
const scanPatienceMs = 120_000

export class ObjectPages {
    #source
    #selection
    #totals
    #fail
    #table
    #prefix = ""
    /** @type {Page[]} From the first page to the shown one. The gateway can only go forward. */
    #trail = []
    /** @type {Page | null} */
    #following = null
    #shown = 0
    /** @type {number | null} The number of objects with the prefix, or in the selection. */
    #matches = null
    #turns = 0 // an answer that was asked for before the last turn is dropped
    #place = el("p", {role: "status"})
    #problem = el("p", {class: "error", role: "alert"})
    #count = button("Count them", () => this.#countMatches().catch(this.#fail))
    #first = button("First page", () => this.#turnTo(this.#trail.slice(0, 1)).catch(this.#fail))
    #back = button("Previous page", () => this.#turnTo(this.#trail.slice(0, -1)).catch(this.#fail))
    #next = button("Next page", () => {
        if (this.#following) this.#turnTo([...this.#trail, this.#following]).catch(this.#fail)
    })
    #turning = el("nav", {"aria-label": "Pages"}, this.#first, this.#back, this.#next)

    /**
     * @param {Source} source
     * @param {Selection} selection
     * @param {Totals} totals
     * @param {(error: Error) => void} fail
     */
    constructor(source, selection, totals, fail) {
        this.#source = source
        this.#selection = selection
        this.#totals = totals
        this.#fail = fail
        this.#table = new ObjectTable(source, selection)
        const paging = el("div", {class: "paging"}, this.#place, this.#count, this.#turning)
        this.element = el("div", {hidden: true}, this.#problem, paging, this.#table.element)
    }

    /**
     * @param {Structs} structs
     * @param {string} prefix
     */
    async start(structs, prefix) {
        this.#table.describe(structs)
        await this.search(prefix)
        this.element.hidden = false
        if (this.#selection.scans && this.#totals.count > readUnaskedMost) return
        repeat(() => this.#refresh(), this.#source.ended, (error) => {
            if (error instanceof TokenNeeded) return this.#fail(error)
            setText(this.#problem, `What you see may be old. (${error.message})`)
        })
    }

    /**
     * Shows the first page with this prefix, and returns its keys.
     * @param {string} prefix
     */
    search(prefix) {
        const {isEmpty, isDescending} = this.#selection
        const ofRows = isEmpty ? "" : `&total=false&descending=${isDescending}`
        return this.#turnTo([{target: `${this.#query(prefix)}&limit=${rowsMost}${ofRows}`, before: 0}], prefix)
    }

    /** @param {string} prefix */
    #query(prefix) {
        const which = this.#selection.isEmpty ? `prefix=${encodeURIComponent(prefix)}` : this.#selection.parameters()
        return `v1${pathOf(this.#source.space, this.#source.type)}?${which}`
    }

    /**
     * @param {Page} page
     * @param {boolean} withObjects
     * @returns {Promise<{keys: string[], objects?: any[], next: string | null}>}
     */
    async #read({target}, withObjects) {
        const {gateway, ended} = this.#source
        const deadline = this.#selection.scans ? `&deadline=${scanPatienceMs}` : ""
        const options = {signal: ended, exact: true}
        const {rows, ...found} = await gateway.get(target + (withObjects ? "&objects" : "") + deadline, options)
        const ofRows = rows && {keys: rows.map((row) => row.key), objects: rows.map((row) => row.object)}
        return {...found, ...ofRows, next: found.next?.replace(/([?&])objects&/, "$1") ?? null}
    }

    async #describe() {
        const {gateway, space, type, ended} = this.#source
        this.#table.describe(await readStructs(gateway, space, type, ended))
    }

    /**
     * @param {Page[]} trail
     * @returns {Promise<string[]>} No keys, if the user has gone on meanwhile.
     */
    async #turnTo(trail, prefix = this.#prefix) {
        const {ended} = this.#source
        const turn = ++this.#turns
        const found = await this.#read(trail[trail.length - 1], true)
        if (turn !== this.#turns || ended.aborted) return []
        if (prefix !== this.#prefix || trail.length === 1) this.#matches = null
        this.#count.disabled = false
        this.#prefix = prefix
        this.#trail = trail
        this.#show(found)
        // Counting reads each object with the prefix.
        if (!this.#count.hidden && this.#totals.count <= readUnaskedMost) this.#countMatches().catch(this.#fail)
        return found.keys
    }

    async #refresh() {
        const trail = this.#trail, page = trail.at(-1)
        if (!page) return
        const found = await this.#read(page, isMounted) // otherwise the rows watch their objects
        if (trail !== this.#trail || this.#source.ended.aborted) return
        this.#show(found)
        setText(this.#problem, "")
        if (this.#table.lacksColumns()) await this.#describe()
    }

    async #countMatches() {
        const {gateway, ended} = this.#source
        const prefix = this.#prefix
        this.#count.disabled = true
        const {count} = await gateway.get(`${this.#query(prefix)}&count`, {signal: ended})
        if (prefix !== this.#prefix) return
        this.#matches = count
        this.#showPlace()
    }

    /** @param {{keys: string[], objects?: any[], next: string | null}} found */
    #show({keys, objects, next}) {
        const {before} = this.#trail[this.#trail.length - 1]
        this.#table.show(keys, objects)
        this.#shown = keys.length
        this.#following = next ? {target: next, before: before + keys.length} : null
        if (!next) this.#matches = before + keys.length
        else if (this.#matches !== null && this.#matches <= before + keys.length) this.#matches = null // it is old
        this.#first.disabled = this.#back.disabled = this.#trail.length === 1
        this.#next.disabled = !next
        this.#turning.hidden = this.#first.disabled && !next
        this.#showPlace()
    }

    #showPlace() {
        const {before} = this.#trail[this.#trail.length - 1]
        const range = `Objects ${numberText(before + 1)} to ${numberText(before + this.#shown)}`
        const total = this.#matches === null ? "" : ` of ${numberText(this.#matches)}`
        const isFiltered = this.#selection.conditions.length > 0
        const [which, none] = this.#prefix ? [`${total} with this prefix`, "No key begins with this."]
            : isFiltered ? [`${total} that match`, "No object matches."] : ["", ""]
        setText(this.#place, this.#shown ? range + which : (!before && none) || "There are no objects here.")
        this.#count.hidden = !(this.#prefix || isFiltered) || this.#matches !== null
        if (this.#count.hidden) this.#count.disabled = false
    }
}
