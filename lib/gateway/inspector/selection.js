// Selection: the filters and the order of a table. They are in the page's address, in the words of the gateway, such as
// where.author=ada&order=likes&descending.
import {el, setText} from "./dom.js"
import {canFilter, isSet} from "./fields.js"
import {labelled, valueInput} from "./inputs.js"
import {tableLink} from "./setup.js"
import {second, secondsShownAs} from "./times.js"
import {fieldHolding, showValue} from "./values.js"

/** @import {Field} from "./fields.js" */
/** @import {Model} from "./model.js" */

const comparisons = new Map(Object.entries({
    where: "is", from: "is at least", above: "is above", to: "is at most", below: "is below", null: "has no value",
}))

/** @type {(field: Field | undefined, word: string) => string} */
const comparisonText = (field, word) => (field && isSet(field) && word === "where" ? "has" : comparisons.get(word))

/**
 * Returns a condition in the words of the gateway. The page shows no fractions of a second, so a time stands for all
 * times that look like it. A `gap` lies between two of these.
 * @type {(field: Field | undefined, condition: {name: string, word: string, value: string}) =>
 *     {words: string[][], gap?: object}}
 */
function testsFor(field, {name, word, value}) {
    if (field?.value.name !== "time" || isSet(field) || word === "null" || !/^-?\d{1,21}$/.test(value))
        return {words: [[name, value]]}
    const [first, last = first] = secondsShownAs(BigInt(value)), end = last + second
    const bounds = {
        where: {from: first, below: end}, from: {from: first}, above: {from: end}, to: {below: end},
        below: {below: first},
    }[word]
    const between = [first + second, last - 1n].map(String)
    return {
        words: Object.entries(bounds).map(([its, bound]) => [`${its}.${field.name}`, String(bound)]),
        gap: word === "where" && first !== last ? {not: {[`${field.name}__range`]: between}} : undefined,
    }
}

export class Selection {
    #model
    #query
    /** The text of the search box. */
    search = ""

    /**
     * @param {Model} model
     * @param {URLSearchParams} query
     */
    constructor(model, query) {
        this.#model = model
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
        /** The name by which the gateway sorts integer keys. It needs no index of the program for that. */
        this.keyName = ["id", "pk", "key"].find((one) => model.fields[0]?.key === "digits" && !model.field(one))
        const isByKey = this.order === this.keyName && !this.conditions.length
        /** Without an index, the node reads all objects for each page. */
        this.scans = !this.isEmpty && !isByKey && !model.setup.indexesOf(model.type).some(fits)
    }

    /**
     * Returns the parameters that select the objects, without the direction of the order.
     * @param {import("./search.js").Search} search
     */
    parameters({text, filter, scans}) {
        if (this.isEmpty && !filter) return `prefix=${encodeURIComponent(text)}`
        const tests = this.conditions.map((one) => testsFor(this.#model.field(one.field), one))
        const all = new URLSearchParams(tests.flatMap(({words}) => words))
        const filters = [text && (filter ?? {$key__startswith: text}), ...tests.map(({gap}) => gap)].filter(Boolean)
        if (this.order) all.set("order", this.order)
        if (filters.length) all.set("filter", JSON.stringify(filters.length > 1 ? {and: filters} : filters[0]))
        return this.scans || scans ? `${all}&scan` : String(all)
    }

    /**
     * Goes from ascending to descending, and then to the order of the keys.
     * @param {string} field
     */
    sortBy(field) {
        const isSame = this.order === field
        const next = !isSame ? [["order", field]] : this.isDescending ? [] : [["order", field], ["descending", ""]]
        location.hash = this.link((name) => name !== "order" && name !== "descending", next)
    }

    /** Returns the form that adds a filter, and the buttons that remove one. */
    elements() {
        const model = this.#model
        const remover = (text, keeps, value) => el("li", {}, text, " ", value,
            el("button", {onclick: () => (location.hash = this.link(keeps)), "aria-label": `Remove: ${text}`}, "×"))
        const chosen = this.conditions.map(({name, word, field, value}) => {
            const known = model.field(field), shown = el("span")
            if (word !== "null") showValue(shown, model, fieldHolding(known?.value), {value})
            return remover(`${field} ${comparisonText(known, word)}`,
                (other, its) => other !== name || its !== value, shown)
        })
        if (this.order) chosen.push(remover(`sorted by ${this.order}`, (name) => !/^(order|descending)$/.test(name)))
        const usable = model.fields.filter(canFilter)
        usable.sort((a, b) => Number(model.isIndexed(b.name)) - Number(model.isIndexed(a.name)))
        return [usable.length > 0 && this.#form(usable), el("ul", {class: "chosen"}, chosen)]
    }

    /** @param {Field[]} fields */
    #form(fields) {
        const which = el("select", {}, fields.map(({name}) => el("option", {}, name)))
        const how = el("select", {"aria-label": "Comparison"}), place = el("span")
        const problem = el("span", {class: "error", role: "alert"})
        let input
        how.onchange = () => (place.hidden = input.element.disabled = how.value === "null")
        which.onchange = () => {
            const field = fields[which.selectedIndex], type = field.value
            const hasBounds = !isSet(field) && !type.choices && !type.target && type.name !== "bool"
            const words = [...comparisons.keys()]
                .filter((word) => (word === "null" ? field.kind === "Ra" : word === "where" || hasBounds))
            how.replaceChildren(...words.map((word) => el("option", {value: word}, comparisonText(field, word))))
            input = valueInput(this.#model, {...type, isOptional: false, limits: {}}, undefined, {isOneLine: true})
            input.element.setAttribute("aria-label", "Value")
            place.replaceChildren(input.element, el("small", {}, input.hint && ` ${input.hint}`))
            how.onchange()
        }
        which.onchange()
        const submit = (event) => {
            event.preventDefault()
            const field = fields[which.selectedIndex], added = `${how.value}.${field.name}`
            try {
                const value = how.value === "null" ? "" : String(input.read())
                const keeps = (name, its) => name !== added || (isSet(field) && its !== value)
                location.hash = this.link(keeps, [[added, value]])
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
    link(keeps = () => true, added = []) {
        const kept = [...this.#query].filter(([name, value]) => keeps(name, value))
        return tableLink(this.#model.space, this.#model.type, [...kept, ...added], this.search)
    }
}
