// Object pages: reads the objects of a selection and a search, one page at a time. It reads the page again and again,
// so that new objects appear. The browser's history keeps the page, so that Back returns to it.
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
/** @typedef {{keys: string[], objects?: any[], next: string | null}} Found */

const rowsMost = 50 // a type may have millions of objects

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
    /** @type {number | null} The number of objects that match, if the node has counted them. */
    #matches = null
    #turn = new AbortController() // each turn ends the reads of the one before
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
        model.ended.addEventListener("abort", () => this.#turn.abort())
        const ticked = mayErase ? (keys) => this.#offerErase(keys) : undefined
        this.#table = new ObjectTable(model, {selection, ticked, watches: !isMounted})
        const paging = el("div", {class: "paging"},
            this.#place, this.#count, this.#reach, this.#deeper, this.#erase, this.#turning)
        this.element = el("div", {hidden: true}, this.#problem, paging, this.#table.element)
    }

    async start() {
        const {link, trail, search} = history.state ?? {}, anew = () => this.search(this.#selection.search)
        await (link === this.#selection.link() ? this.#turnTo(trail, search).catch(anew) : anew())
        this.element.hidden = false
        const isCostly = () => (this.#selection.scans || this.#search.scans) && this.#totals.count > readUnaskedMost
        repeat(async () => isCostly() || this.#refresh(), this.#model.ended, (error) => {
            if (error instanceof TokenNeeded) return this.#fail(error)
            setText(this.#problem, `What you see may be old. (${error.message})`)
        })
    }

    /**
     * Shows the first page of the matches.
     * @param {string} text
     */
    async search(text, mayScan = false) {
        const signal = this.#beginTurn(), planned = await planSearch(this.#model, text, mayScan)
        const {isEmpty, isDescending} = this.#selection
        const begin = (search) => {
            const ofRows = isEmpty && !search.filter ? "" : `&total=false&descending=${isDescending}`
            const target = `${this.#query(search)}&limit=${rowsMost}${ofRows}`
            return this.#turnTo([{target, before: 0}], search, signal)
        }
        await begin(planned).catch((error) => {
            if (!planned.filter || !isQueryRefused(error)) throw error
            return begin({text})
        })
    }

    /** @param {string[]} keys */
    #offerErase(keys) {
        this.#erase.hidden = !keys.length
        setText(this.#erase, `Erase ${keys.length} selected`)
        this.#erase.onclick = () => askToErase(this.#model, keys,
            {erased: () => this.#table.tickAll(false), tried: () => void this.#readAfterErase().catch(this.#fail)})
    }

    async #readAfterErase() {
        this.#matches = null
        const found = await this.#turnTo([...this.#trail])
        if (found && !found.keys.length && this.#trail.length > 1) await this.#turnTo(this.#trail.slice(0, -1))
    }

    #beginTurn() {
        this.#turn.abort()
        if (!this.#model.ended.aborted) this.#turn = new AbortController()
        return this.#turn.signal
    }

    /** @param {Search} search */
    #query(search) {
        return `${this.#model.path}?${this.#selection.parameters(search)}`
    }

    /** @type {(target: string, signal: AbortSignal) => Promise<any>} Null if the turn has ended. */
    #get(target, signal) {
        return this.#model.gateway.get(target, {signal})
            .catch((error) => (signal.aborted ? null : Promise.reject(error)))
    }

    /** @type {(page: Page, withObjects: boolean, signal: AbortSignal) => Promise<Found | null>} */
    async #read({target}, withObjects, signal) {
        const answer = await this.#get(target + (withObjects ? "&objects" : ""), signal)
        if (!answer) return null
        const found = asListing(answer)
        await this.#model.readDefaults(found.keys)
        return signal.aborted ? null : {...found, next: found.next?.replace(/([?&])objects&/, "$1") ?? null}
    }

    /**
     * @param {Page[]} trail
     * @returns {Promise<Found | null>} Null if the user has gone on meanwhile.
     */
    async #turnTo(trail, search = this.#search, signal = this.#beginTurn()) {
        const found = await this.#read(trail[trail.length - 1], true, signal)
        if (!found) return null
        if (trail.length === 1) this.#matches = null
        this.#count.disabled = false
        this.#search = search
        this.#trail = trail
        history.replaceState({link: this.#selection.link(), trail, search}, "")
        this.#show(found)
        this.#countIfCheap().catch(this.#fail)
        return found
    }

    async #refresh() {
        const trail = this.#trail, page = trail.at(-1)
        const found = page && await this.#read(page, isMounted, this.#turn.signal) // at a gateway, the rows watch
        if (!found || trail !== this.#trail) return
        this.#show(found)
        await this.#countIfCheap()
        setText(this.#problem, "")
        if (!this.#table.lacksColumns()) return
        await this.#model.describe()
        this.#table.describe()
    }

    #isFiltered() {
        return Boolean(this.#search.text) || this.#selection.conditions.length > 0
    }

    /** Counting reads each match. */
    async #countIfCheap() {
        if (!this.#turning.hidden && await this.#model.isSmall()) await this.#countMatches()
    }

    async #countMatches() {
        const trail = this.#trail
        const target = this.#isFiltered() ? `${this.#query(this.#search)}&count` : `${this.#model.path}?count`
        this.#count.disabled = true
        const answer = await this.#get(target, this.#turn.signal).finally(() => (this.#count.disabled = false))
        if (!answer || trail !== this.#trail) return
        this.#matches = answer.count
        this.showPlace()
    }

    /** @param {Found} found */
    #show({keys, objects, next}) {
        const {before} = this.#trail[this.#trail.length - 1]
        this.#table.show(keys, objects)
        this.#shown = keys.length
        this.#following = next ? {target: next, before: before + keys.length} : null
        this.#first.disabled = this.#back.disabled = this.#trail.length === 1
        this.#next.disabled = !next
        this.#turning.hidden = this.#first.disabled && !next
        if (this.#turning.hidden) this.#matches = keys.length
        else if (next && this.#matches <= before + keys.length) this.#matches = null // it is old
        this.showPlace()
    }

    showPlace() {
        if (!this.#trail.length) return
        const {text, filter, scans, isPartial} = this.#search, isFiltered = this.#isFiltered(), shown = this.#shown
        const isLast = !this.#following, passed = this.#trail[this.#trail.length - 1].before
        const count = this.#matches ?? (isLast ? passed + shown : isFiltered ? null : this.#totals.count)
        const before = isLast && count >= shown ? count - shown : passed // the earlier pages may have changed
        const range = `Objects ${numberText(before + 1)} to ${numberText(before + shown)}`
        const total = Number.isFinite(count) && count >= before + shown ? ` of ${numberText(count)}` : ""
        const [which, none] = isFiltered ? [`${total} that match`, "No object matches."] : [total, ""]
        setText(this.#reach, text && !scans ? `Only keys ${filter ? "and indexes " : ""}were searched.` : "")
        this.#deeper.hidden = !isPartial
        setText(this.#place, shown ? range + which : (!passed && none) || "There are no objects here.")
        this.#count.hidden = count !== null
    }
}
