// Object pages: reads the objects of a selection and a search, one page at a time. It reads the page again and again,
// so that new objects appear.
import {button, el, numberText, setText} from "./dom.js"
import {askToErase} from "./erase.js"
import {TokenNeeded} from "./gateway.js"
import {readUnaskedMost} from "./model.js"
import {isMounted} from "./mount.js"
import {ObjectTable} from "./object_table.js"
import {repeat} from "./repeat.js"
import {asListing, isQueryRefused, planSearch} from "./search.js"

/** @import {Model} from "./model.js" */
/** @import {Search} from "./search.js" */
/** @import {Selection} from "./selection.js" */
/** @import {Totals} from "./totals.js" */
/** @typedef {{target: string, before: number}} Page `before` is the number of objects on the pages before it. */

const rowsMost = 50 // a type may have millions of objects
const scanPatienceMs = 120_000

export class ObjectPages {
    #model
    #selection
    #totals
    #fail
    #table
    /** @type {Search} */
    #search = {text: ""}
    /** @type {Page[]} From the first page to the shown one. The gateway can only go forward. */
    #trail = []
    /** @type {Page | null} */
    #following = null
    #shown = 0
    /** @type {number | null} The number of objects that match. */
    #matches = null
    #turns = 0 // an answer that was asked for before the last turn is dropped
    #place = el("p", {role: "status"})
    #problem = el("p", {class: "error", role: "alert"})
    #count = button("Count them", () => this.#countMatches().catch(this.#fail))
    #reach = el("small")
    #deeper = button("Search all texts", () => this.search(this.#search.text, true).catch(this.#fail))
    #erase = el("button", {type: "button", class: "danger", hidden: true})
    #first = button("First page", () => this.#turnTo(this.#trail.slice(0, 1)).catch(this.#fail))
    #back = button("Previous page", () => this.#turnTo(this.#trail.slice(0, -1)).catch(this.#fail))
    #next = button("Next page", () => {
        if (this.#following) this.#turnTo([...this.#trail, this.#following]).catch(this.#fail)
    })
    #turning = el("nav", {"aria-label": "Pages"}, this.#first, this.#back, this.#next)

    /**
     * @param {Model} model
     * @param {Selection} selection
     * @param {Totals} totals
     * @param {(error: Error) => void} fail
     * @param {boolean} mayErase
     */
    constructor(model, selection, totals, fail, mayErase) {
        this.#model = model
        this.#selection = selection
        this.#totals = totals
        this.#fail = fail
        const ticked = mayErase ? (keys) => this.#offerErase(keys) : undefined
        this.#table = new ObjectTable(model, {selection, ticked, watches: !isMounted})
        const paging = el("div", {class: "paging"},
            this.#place, this.#count, this.#reach, this.#deeper, this.#erase, this.#turning)
        this.element = el("div", {hidden: true}, this.#problem, paging, this.#table.element)
    }

    async start() {
        await this.search(this.#selection.search)
        this.element.hidden = false
        const isCostly = () => this.#scans(this.#search) && this.#totals.count > readUnaskedMost
        repeat(async () => isCostly() || this.#refresh(), this.#model.ended, (error) => {
            if (error instanceof TokenNeeded) return this.#fail(error)
            setText(this.#problem, `What you see may be old. (${error.message})`)
        })
    }

    /**
     * Shows the first page of the matches, and returns its keys.
     * @param {string} text
     */
    async search(text, mayScan = false) {
        const turn = ++this.#turns, planned = await planSearch(this.#model, text, mayScan)
        if (turn !== this.#turns) return []
        const {isEmpty, isDescending} = this.#selection
        const begin = (search) => {
            const ofRows = isEmpty && !search.filter ? "" : `&total=false&descending=${isDescending}`
            return this.#turnTo([{target: `${this.#query(search)}&limit=${rowsMost}${ofRows}`, before: 0}], search)
        }
        return begin(planned).catch((error) => {
            if (!planned.filter || !isQueryRefused(error)) throw error
            return turn + 1 === this.#turns ? begin({text}) : []
        })
    }

    /** @param {string[]} keys */
    #offerErase(keys) {
        this.#erase.hidden = !keys.length
        setText(this.#erase, `Erase ${keys.length} selected`)
        this.#erase.onclick = () => askToErase(this.#model, keys, () => {
            this.#table.tickAll(false)
            this.#turnTo([...this.#trail]).catch(this.#fail)
        })
    }

    /** @param {Search} search */
    #scans(search) {
        return this.#selection.scans || search.scans
    }

    /** @param {Search} search */
    #query(search) {
        return `${this.#model.path}?${this.#selection.parameters(search)}`
    }

    /**
     * @param {Page} page
     * @param {boolean} withObjects
     * @returns {Promise<{keys: string[], objects?: any[], next: string | null}>}
     */
    async #read({target}, withObjects, search = this.#search) {
        const {gateway, ended} = this.#model
        const more = (withObjects ? "&objects" : "") + (this.#scans(search) ? `&deadline=${scanPatienceMs}` : "")
        const found = asListing(await gateway.get(target + more, {signal: ended}))
        await this.#model.readDefaults(found.keys)
        return {...found, next: found.next?.replace(/([?&])objects&/, "$1") ?? null}
    }

    /**
     * @param {Page[]} trail
     * @returns {Promise<string[]>} No keys, if the user has gone on meanwhile.
     */
    async #turnTo(trail, search = this.#search) {
        const turn = ++this.#turns
        const found = await this.#read(trail[trail.length - 1], true, search)
        if (turn !== this.#turns || this.#model.ended.aborted) return []
        if (trail.length === 1) this.#matches = null
        this.#count.disabled = false
        this.#search = search
        this.#trail = trail
        this.#show(found)
        // Counting reads each match.
        if (!this.#count.hidden) this.#model.isSmall().then((is) => is && this.#countMatches()).catch(this.#fail)
        return found.keys
    }

    async #refresh() {
        const trail = this.#trail, page = trail.at(-1)
        if (!page) return
        const found = await this.#read(page, isMounted) // otherwise the rows watch their objects
        if (trail !== this.#trail || this.#model.ended.aborted) return
        this.#show(found)
        setText(this.#problem, "")
        if (!this.#table.lacksColumns()) return
        await this.#model.describe()
        this.#table.describe()
    }

    async #countMatches() {
        const {gateway, ended} = this.#model, search = this.#search
        this.#count.disabled = true
        const {count} = await gateway.get(`${this.#query(search)}&count`, {signal: ended})
        if (search !== this.#search) return
        this.#matches = count
        this.showPlace()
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
        this.showPlace()
    }

    showPlace() {
        if (!this.#trail.length) return
        const {before} = this.#trail[this.#trail.length - 1]
        const range = `Objects ${numberText(before + 1)} to ${numberText(before + this.#shown)}`
        const {text, filter, scans, isPartial} = this.#search, isFiltered = text || this.#selection.conditions.length
        const count = isFiltered || !this.#following ? this.#matches : this.#totals.count // that is read less often
        const total = Number.isFinite(count) && count >= before + this.#shown ? ` of ${numberText(count)}` : ""
        const [which, none] = isFiltered ? [`${total} that match`, "No object matches."] : [total, ""]
        setText(this.#reach, text && !scans ? `Only keys ${filter ? "and indexes " : ""}were searched.` : "")
        this.#deeper.hidden = !isPartial
        setText(this.#place, this.#shown ? range + which : (!before && none) || "There are no objects here.")
        this.#count.hidden = !isFiltered || this.#matches !== null
        if (this.#count.hidden) this.#count.disabled = false
    }
}
