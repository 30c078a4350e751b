// Object table: shows a page of objects with a column for each field. A row follows the changes of its object.
import {button, el, seldom, setAttributes, setText, showAll} from "./dom.js"
import {pathOf} from "./gateway.js"
import {isMounted} from "./mount.js"
import {hasOrder} from "./selection.js"
import {objectLink} from "./setup.js"
import {briefText, showValue, withDates} from "./values.js"

/** @import {Gateway} from "./gateway.js" */
/** @import {Selection} from "./selection.js" */
/** @import {Setup} from "./setup.js" */
/** @import {Field, Structs} from "./values.js" */
/** @typedef {{gateway: Gateway, setup: Setup, space: string, type: string, ended: AbortSignal}} Source */
/** @typedef {{key: string, state?: Record<string, unknown> | null, problem?: string, stop?: () => void}} Row */

/** @param {Field} field */
const classOf = (field) => (!field.time && /^([CB]|[RXN][iudn])$/.test(field.kind) ? "number" : "")

/**
 * @param {Source} source
 * @param {string} key
 */
export const keyLink = ({space, type}, key) => el("a", {href: objectLink(space, type, key)}, key)

/**
 * @param {Field} field
 * @param {Selection} selection
 */
function headCell(field, selection) {
    const direction = selection.order === field.name && (selection.isDescending ? "descending" : "ascending")
    const name = hasOrder(field) ? button(field.name, () => selection.sortBy(field.name)) : field.name
    const type = el("small", {}, field.type, field.isIndexed && ", indexed")
    return el("th", {scope: "col", class: classOf(field), "aria-sort": direction}, name, type)
}

/**
 * @param {Source} source
 * @param {Structs} structs
 * @param {Field[]} fields
 * @param {string} key
 */
function rowElement(source, structs, fields, key) {
    const note = el("small"), cells = fields.map((field) => el("td", {"data-title": field.name, class: classOf(field)}))
    /** @param {Row} row */
    function show({state, problem}) {
        const values = new Map(Object.entries(state ?? {}))
        setText(note, problem ?? (state === null ? "erased" : ""))
        fields.forEach((field, n) => {
            const text = briefText(withDates(structs, field, values.get(field.name)))
            showValue(cells[n], field, values.get(field.name), text)
            setAttributes(cells[n], {title: text}) // a narrow column cuts the text
        })
    }
    return Object.assign(el("tr", {}, el("th", {scope: "row"}, keyLink(source, key), note), cells), {show})
}

export class ObjectTable {
    #source
    #selection
    #head = el("tr")
    #body = el("tbody")
    /** @type {Structs} */
    #structs = new Map()
    /** @type {Map<string, Row>} */
    #rows = new Map()
    #drawSoon = seldom(() => this.#draw())

    /**
     * @param {Source} source
     * @param {Selection} selection
     */
    constructor(source, selection) {
        this.#source = source
        this.#selection = selection
        const attributes = {class: "objects", "aria-label": `Objects of the type ${source.type}`}
        const table = el("table", attributes, el("thead", {}, this.#head), this.#body)
        this.element = el("div", {class: "wide", tabindex: 0}, table)
        source.ended.addEventListener("abort", () => this.show([]))
    }

    /**
     * Sets the columns.
     * @param {Structs} structs
     */
    describe(structs) {
        if (JSON.stringify([...structs]) === JSON.stringify([...this.#structs])) return
        this.#structs = structs
        const cells = this.#fields().map((field) => headCell(field, this.#selection))
        this.#head.replaceChildren(el("th", {scope: "col"}, "Key"), ...cells)
        this.#body.replaceChildren()
        this.#draw()
    }

    /** True if an object has a field without a column. Another node can add a field at any time. */
    lacksColumns() {
        const known = new Set(this.#fields().map((field) => field.name))
        return [...this.#rows.values()].some((row) => Object.keys(row.state ?? {}).some((name) => !known.has(name)))
    }

    /**
     * @param {string[]} keys
     * @param {Row["state"][]} [objects] What new rows show until their watches report. A mounted page has none.
     */
    show(keys, objects = []) {
        const before = this.#rows
        this.#rows = new Map(keys.map((key, n) => [key, before.get(key) ?? this.#watched(key, objects[n])]))
        if (isMounted) [...this.#rows.values()].forEach((row, n) => (row.state = objects[n]))
        for (const [key, row] of before) if (!this.#rows.has(key)) row.stop?.()
        this.#draw()
    }

    #fields() {
        const {setup, space, type} = this.#source
        return setup.fieldsOf(this.#structs, space, type)
    }

    /**
     * @param {string} key
     * @param {Row["state"]} first
     */
    #watched(key, first) {
        const {gateway, space, type} = this.#source
        /** @type {Row} */
        const row = {key, state: first ?? undefined}
        if (isMounted) return row
        row.stop = gateway.watch(`/v1${pathOf(space, type, key)}`, (state, error) => {
            Object.assign(row, {state, problem: error?.detail})
            this.#drawSoon()
        }, {exact: true})
        return row
    }

    #draw() {
        const create = (/** @type {Row} */ row) => rowElement(this.#source, this.#structs, this.#fields(), row.key)
        showAll(this.#body, [...this.#rows.values()], (/** @type {Row} */ row) => row.key, create)
    }
}
