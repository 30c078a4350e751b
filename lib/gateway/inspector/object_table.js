// Object table: shows a page of objects with a column for each field. A row follows the changes of its object.
import {el, seldom, setAttributes, setText, showAll} from "./dom.js"
import {pathOf} from "./gateway.js"
import {briefText, withDates} from "./values.js"

/** @import {Gateway} from "./gateway.js" */
/** @import {Field, Structs} from "./values.js" */
/** @typedef {{gateway: Gateway, space: string, type: string, ended: AbortSignal}} Source */
/** @typedef {{key: string, state?: Record<string, unknown> | null, problem?: string, stop?: () => void}} Row */

/** @param {Field} field */
const classOf = (field) => (!field.time && /^([CB]|[RXN][iudn])$/.test(field.kind) ? "number" : "")

/**
 * @param {Source} source
 * @param {string} key
 */
export const keyLink = ({space, type}, key) => el("a", {href: `#/object${pathOf(space, type, key)}`}, key)

/** @param {Field} field */
const headCell = (field) => el("th", {scope: "col", class: classOf(field)}, field.name, el("small", {}, field.type))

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
            setText(cells[n], text)
            setAttributes(cells[n], {title: text}) // a narrow column cuts the text
        })
    }
    return Object.assign(el("tr", {}, el("th", {scope: "row"}, keyLink(source, key), note), cells), {show})
}

export class ObjectTable {
    #source
    #head = el("tr")
    #body = el("tbody")
    /** @type {Structs} */
    #structs = new Map()
    /** @type {Map<string, Row>} */
    #rows = new Map()
    #drawSoon = seldom(() => this.#draw())

    /** @param {Source} source */
    constructor(source) {
        this.#source = source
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
        this.#head.replaceChildren(el("th", {scope: "col"}, "Key"), ...this.#fields().map(headCell))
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
     * @param {Row["state"][]} [objects] What new rows show until their watches report.
     */
    show(keys, objects = []) {
        const before = this.#rows
        this.#rows = new Map(keys.map((key, n) => [key, before.get(key) ?? this.#watched(key, objects[n])]))
        for (const [key, row] of before) if (!this.#rows.has(key)) row.stop?.()
        this.#draw()
    }

    #fields() {
        return this.#structs.get(this.#source.type) ?? []
    }

    /**
     * @param {string} key
     * @param {Row["state"]} first
     */
    #watched(key, first) {
        const {gateway, space, type} = this.#source
        /** @type {Row} */
        const row = {key, state: first ?? undefined}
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
