// Object pages: reads the objects with a prefix in the order of their keys, one page at a time. It reads the keys of
// the page again and again, so that new objects appear.
import {el, numberText, setText} from "./dom.js"
import {pathOf, TokenNeeded} from "./gateway.js"
import {ObjectTable} from "./object_table.js"
import {repeat} from "./repeat.js"
import {readUnaskedMost} from "./totals.js"
import {readStructs} from "./values.js"

/** @import {Source} from "./object_table.js" */
/** @import {Totals} from "./totals.js" */
/** @typedef {{target: string, before: number}} Page `before` is the number of objects on the pages before it. */

const rowsMost = 50 // a type may have millions of objects

/** @type {(text: string, onclick: () => void) => HTMLButtonElement} */
const button = (text, onclick) => el("button", {type: "button", onclick}, text)

export class ObjectPages {
    #source
    #totals
    #fail
    #table
    #prefix = ""
    /** @type {Page[]} From the first page to the shown one. The gateway can only go forward. */
    #trail = []
    /** @type {Page | null} */
    #following = null
    #shown = 0
    /** @type {number | null} The number of keys with the prefix. */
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
     * @param {Totals} totals
     * @param {(error: Error) => void} fail
     */
    constructor(source, totals, fail) {
        this.#source = source
        this.#totals = totals
        this.#fail = fail
        this.#table = new ObjectTable(source)
        const paging = el("div", {class: "paging"}, this.#place, this.#count, this.#turning)
        this.element = el("div", {hidden: true}, this.#problem, paging, this.#table.element)
    }

    /** @param {string} prefix */
    async start(prefix) {
        await Promise.all([this.#describe(), this.search(prefix)])
        this.element.hidden = false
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
        return this.#turnTo([{target: `${this.#query(prefix)}&limit=${rowsMost}&objects`, before: 0}], prefix)
    }

    /** @param {string} prefix */
    #query(prefix) {
        return `v1${pathOf(this.#source.space, this.#source.type)}?prefix=${encodeURIComponent(prefix)}`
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
        const {gateway, ended} = this.#source
        const turn = ++this.#turns
        const found = await gateway.get(trail[trail.length - 1].target, {signal: ended, exact: true})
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
        const {gateway, ended} = this.#source
        const trail = this.#trail, page = trail.at(-1)
        if (!page) return
        // The rows watch their objects, so the keys are enough.
        const found = await gateway.get(page.target.replace("&objects", ""), {signal: ended})
        if (trail !== this.#trail || ended.aborted) return
        this.#show({keys: found.keys, next: found.next && `${found.next}&objects`})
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
        const none = this.#prefix && !before ? "No key begins with this." : "There are no objects here."
        setText(this.#place, !this.#shown ? none : this.#prefix ? `${range}${total} with this prefix` : range)
        this.#count.hidden = !this.#prefix || this.#matches !== null
        if (this.#count.hidden) this.#count.disabled = false
    }
}
