// Selection: the filters and the order of a table. They are in the page's address, in the words of the gateway, such as
// where.author=ada&order=likes&descending.
import {el, setText} from "./dom.js"
import {labelled, valueInput, valueTypeOf} from "./inputs.js"
import {tableLink} from "./setup.js"
import {briefText, withDates} from "./values.js"

/** @import {Source} from "./object_table.js" */
/** @import {Field} from "./values.js" */

const comparisons = new Map(Object.entries({
    where: "is", from: "is at least", above: "is above", to: "is at most", below: "is below", null: "has no value",
}))

/** @param {Field} field */
const isSet = (field) => /^[SGW][iubdns]$/.test(field.kind)

/** @param {Field} field */
export const hasOrder = (field) => /^([CBFD]|[RXN][iubdns])$/.test(field.kind) ||
    (field.kind === "Ra" && /^[iubdns]$/.test(field.inner ?? ""))

/** @type {(field: Field | undefined, word: string) => string} */
const comparisonText = (field, word) => (field && isSet(field) && word === "where" ? "has" : comparisons.get(word))

export class Selection {
    #source
    #query

    /**
     * @param {Source} source
     * @param {URLSearchParams} query
     */
    constructor(source, query) {
        this.#source = source
        this.#query = query
        this.order = query.get("order")
        this.isDescending = query.has("descending")
        this.conditions = [...query].flatMap(([name, value]) => {
            const [, word, field] = name.match(/^(\w+)\.(.+)$/s) ?? []
            return comparisons.has(word) ? [{name, word, field, value}] : []
        })
        this.isEmpty = !this.order && !this.conditions.length
        const named = new Set([...this.conditions.map(({field}) => field), ...(this.order ? [this.order] : [])])
        const fits = (index) => index.length === named.size && index.every((field) => named.has(field)) &&
            (!this.order || index.at(-1) === this.order)
        /** Without an index, the node reads all objects for each page. */
        this.scans = !this.isEmpty && !source.setup.indexesOf(source.type).some(fits)
    }

    /** Returns the parameters that select the objects, without the direction of the order. */
    parameters() {
        const all = new URLSearchParams(this.conditions.map(({name, value}) => [name, value]))
        if (this.order) all.set("order", this.order)
        return this.scans ? `${all}&scan` : String(all)
    }

    /**
     * Goes from ascending to descending, and then to the order of the keys.
     * @param {string} field
     */
    sortBy(field) {
        const isSame = this.order === field
        const next = !isSame ? [["order", field]] : this.isDescending ? [] : [["order", field], ["descending", ""]]
        location.hash = this.#link((name) => name !== "order" && name !== "descending", next)
    }

    /**
     * Returns the form that adds a filter, and the links that remove one.
     * @param {Field[]} fields
     */
    element(fields) {
        const remover = (text, keeps) => el("li", {}, text, " ",
            el("a", {href: this.#link(keeps, []), "aria-label": `Remove: ${text}`}, "×"))
        const chosen = this.conditions.map(({name, word, field, value}) => {
            const known = fields.find((one) => one.name === field)
            const shown = known?.time && /^-?\d+$/.test(value) ? withDates(new Map(), known, BigInt(value)) : value
            const text = `${field} ${comparisonText(known, word)} ${briefText(shown)}`.trim()
            return remover(text, (other, its) => other !== name || its !== value)
        })
        if (this.order) chosen.push(remover(`sorted by ${this.order}`, (name) => !/^(order|descending)$/.test(name)))
        const usable = fields.filter((field) => hasOrder(field) || isSet(field))
        usable.sort((a, b) => Number(b.isIndexed) - Number(a.isIndexed))
        return el("div", {}, usable.length > 0 && this.#form(usable), el("ul", {class: "chosen"}, chosen))
    }

    /** @param {Field[]} fields */
    #form(fields) {
        const which = el("select", {}, fields.map(({name}) => el("option", {}, name)))
        const how = el("select", {"aria-label": "Comparison"}), place = el("span")
        const problem = el("span", {class: "error", role: "alert"})
        let input
        how.onchange = () => (place.hidden = input.element.disabled = how.value === "null")
        which.onchange = () => {
            const field = fields[which.selectedIndex], type = valueTypeOf(field)
            const hasBounds = !isSet(field) && !type.choices && type.letter !== "b"
            const words = [...comparisons.keys()]
                .filter((word) => (word === "null" ? field.kind === "Ra" : word === "where" || hasBounds))
            how.replaceChildren(...words.map((word) => el("option", {value: word}, comparisonText(field, word))))
            input = valueInput({...type, isOneLine: true})
            input.element.setAttribute("aria-label", "Value")
            place.replaceChildren(input.element, input.hint ? ` ${input.hint}` : "")
            how.onchange()
        }
        which.onchange()
        const submit = (event) => {
            event.preventDefault()
            const field = fields[which.selectedIndex], added = `${how.value}.${field.name}`
            try {
                const value = how.value === "null" ? "" : String(input.read())
                const keeps = (name, its) => name !== added || (isSet(field) && its !== value)
                location.hash = this.#link(keeps, [[added, value]])
            } catch (error) {
                setText(problem, error.message)
            }
        }
        return el("form", {class: "filter", onsubmit: submit},
            labelled("Filter by ", {element: which}), how, place, el("button", {}, "Add filter"), problem)
    }

    /**
     * @param {(name: string, value: string) => boolean} keeps
     * @param {string[][]} added
     */
    #link(keeps, added) {
        const kept = [...this.#query].filter(([name, value]) => keeps(name, value))
        return tableLink(this.#source.space, this.#source.type, new URLSearchParams([...kept, ...added]))
    }
}
