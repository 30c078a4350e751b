// Object table: shows objects, one on each line, with their labels and the columns of their type.
import {button, el, seldom, setText, showAll} from "./dom.js"
import {hasOrder, typeText} from "./fields.js"
import {pathOf, toJson} from "./gateway.js"
import {objectLink} from "./setup.js"
import {shortKey, showValue} from "./values.js"

/** @import {Field} from "./fields.js" */
/** @import {Model, State} from "./model.js" */
/** @import {Selection} from "./selection.js" */
/** @typedef {{key: string, state?: State | null, problem?: string, isTicked?: boolean, stop?: () => void}} Row */
/**
 * @typedef {object} Options
 * @property {Selection} [selection] Lets the user sort.
 * @property {(keys: string[]) => void} [ticked] Gives each row a checkbox, and is told which are ticked.
 * @property {boolean} [watches] Each row follows the changes of its object.
 * @property {string} [without] A column to leave out.
 */

/** @param {Field} field */
const classOf = (field) => hasOrder(field) && !field.value.choices &&
    ["int", "unsigned", "double", "float", "decimal"].includes(field.value.name) && "number"

/** @param {{target: HTMLElement}} event A cell that cuts its text shows it as a tooltip. */
const explainCut = ({target}) => (target.title = target.scrollWidth > target.clientWidth ? target.textContent : "")

export class ObjectTable {
    #model
    #options
    #head = el("tr")
    #body = el("tbody")
    #all = el("input", {type: "checkbox", "aria-label": "Select all", onchange: () => this.tickAll(this.#all.checked)})
    #described = ""
    /** @type {Map<string, Row>} */
    #rows = new Map()
    #drawSoon = seldom(() => this.#draw())

    /**
     * @param {Model} model
     * @param {Options} options
     */
    constructor(model, options) {
        this.#model = model
        this.#options = options
        const attributes = {class: "objects", "aria-label": `Objects of the type ${model.type}`}
        const table = el("table", attributes, el("thead", {}, this.#head), this.#body)
        this.element = el("div", {class: "wide", tabindex: 0}, table)
        model.ended.addEventListener("abort", () => this.show([]))
        this.describe()
    }

    /** Takes the columns from the model. */
    describe() {
        const {fields, label, showsKey} = this.#model, key = this.#keyCell()
        if (this.#described === toJson(fields)) return
        this.#described = toJson(fields)
        this.#head.replaceChildren(...[this.#tickCell(this.#all), label ? this.#headCell(label) : key,
            ...this.#columns().map((field) => this.#headCell(field)), showsKey && key].filter(Boolean))
        this.#body.replaceChildren()
        this.#draw()
    }

    /** True if an object has a field that the model lacks. */
    lacksColumns() {
        const isNew = (name) => !this.#model.field(name)
        return [...this.#rows.values()].some((row) => Object.keys(row.state ?? {}).some(isNew))
    }

    /**
     * @param {string[]} keys
     * @param {Row["state"][]} [objects] With watches, new rows show these until the first report.
     */
    show(keys, objects = []) {
        const before = this.#rows
        this.#rows = new Map(keys.map((key, n) => [key, before.get(key) ?? this.#newRow(key, objects[n])]))
        if (!this.#options.watches) keys.forEach((key, n) => (this.#rows.get(key).state = objects[n]))
        for (const [key, row] of before) if (!this.#rows.has(key)) row.stop?.()
        this.#draw()
    }

    /** @param {boolean} isTicked */
    tickAll(isTicked) {
        for (const row of this.#rows.values()) row.isTicked = isTicked
        this.#draw()
    }

    #columns() {
        return this.#model.columns.filter((field) => field.name !== this.#options.without)
    }

    /** @param {HTMLElement} box */
    #tickCell(box) {
        return this.#options.ticked && el("td", {class: "tick"}, box)
    }

    /** @param {string | undefined} name */
    #directionOf(name) {
        const {selection} = this.#options
        return selection && selection.order === name && (selection.isDescending ? "descending" : "ascending")
    }

    #keyCell() {
        const {selection} = this.#options, name = selection?.keyName
        return el("th", {scope: "col", "aria-sort": this.#directionOf(name)},
            name ? button("Key", () => selection.sortBy(name)) : "Key")
    }

    /** @param {Field} field */
    #headCell(field) {
        const {selection} = this.#options, {name} = field, direction = this.#directionOf(name)
        const title = typeText(field) + (this.#model.isIndexed(name) ? ", indexed" : "")
        const style = field !== this.#model.label && classOf(field)
        return el("th", {scope: "col", class: style, "aria-sort": direction, title},
            selection && hasOrder(field) ? button(name, () => selection.sortBy(name)) : name)
    }

    /** @param {Row} row */
    #rowElement(row) {
        const model = this.#model, {key} = row, fields = this.#columns()
        const link = el("a", {href: objectLink(model.space, model.type, key)}), note = el("small")
        const box = el("input", {type: "checkbox", "aria-label": `Select ${key}`, onchange: () => {
            row.isTicked = box.checked
            this.#draw()
        }})
        const cells = fields
            .map((field) => el("td", {"data-title": field.name, class: classOf(field), onpointerenter: explainCut}))
        function show() {
            box.checked = Boolean(row.isTicked)
            setText(link, model.labelOf(key, row.state))
            setText(note, row.problem ?? (row.state === null ? "erased" : ""))
            fields.forEach((field, n) =>
                showValue(cells[n], model, field, row.state ? model.reading(key, row.state, field) : {value: null}))
        }
        const name = el("th", {scope: "row", onpointerenter: explainCut}, link, " ", note)
        const keyCell = model.showsKey && el("td", {"data-title": "Key", class: "quiet", title: key}, shortKey(key))
        return Object.assign(el("tr", {}, this.#tickCell(box), name, cells, keyCell), {show})
    }

    /** @type {(key: string, first: Row["state"]) => Row} */
    #newRow(key, first) {
        const {gateway, path, ended} = this.#model, row = {key, state: first ?? undefined}
        if (!this.#options.watches || ended.aborted) return row
        row.stop = gateway.watch(path + pathOf(key), (state, error) => {
            Object.assign(row, {state, problem: error?.detail})
            this.#drawSoon()
        })
        return row
    }

    #draw() {
        const rows = [...this.#rows.values()], ticked = rows.filter((row) => row.isTicked).map((row) => row.key)
        showAll(this.#body, rows, (row) => row.key, (row) => this.#rowElement(row))
        this.#all.checked = ticked.length > 0
        this.#all.indeterminate = ticked.length > 0 && ticked.length < rows.length
        this.#options.ticked?.(ticked)
    }
}
