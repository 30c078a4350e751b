// Form: creates an object, or changes several of its fields at once. It sends only what the user has changed.
import {el, setText} from "./dom.js"
import {actionsOf, failureText, restoring} from "./editor.js"
import {isSecret, isSet, typeText} from "./fields.js"
import {pathOf, randomKey, toJson} from "./gateway.js"
import {listedMost, valueInput} from "./inputs.js"
import {findMistakes} from "./mistakes.js"
import {Model} from "./model.js"
import {isMounted} from "./mount.js"
import {objectLink, readRights, tableLink} from "./setup.js"
import {valueText} from "./values.js"

/** @import {Field} from "./fields.js" */
/** @import {Input} from "./inputs.js" */
/** @import {View} from "./main.js" */
/**
 * @typedef {object} Row
 * @property {string} [name] Of its field.
 * @property {HTMLElement} element
 * @property {(problem: string) => void} mark
 * @property {() => unknown[][]} operations Throws an error for the user if the input is wrong.
 */
/** @typedef {{value: any, note?: string, isNew?: boolean, isPreset?: boolean}} Start A note marks a default. */

const statusesOfMistakes = [400, 404, 409, 422]

/** @param {Model} model Gives a key as create() makes it: 16 digits, or a UUID of version 7. */
export function newKey(model) {
    if (model.fields[0]?.key === "digits") return String(10n ** 15n + BigInt(`0x${randomKey()}`) % (8n * 10n ** 15n))
    const digits = Date.now().toString(16).padStart(12, "0") + randomKey()
    return digits.replace(/(.{8})(.{4})(.{3})(.{3})(.{12}).*/, "$1-$2-7$3-8$4-$5")
}

/** @type {(model: Model, key: string) => Promise<Set<string>>} "erase", and "change.FIELD" for each field. */
export function rightsFor({gateway, space, type, structs, stored}, key) {
    const wishOf = (field) => actionsOf(structs, field).slice(0, 1).map(({op}) => [`change.${field.name}`, op])
    return readRights(gateway, {space, type, key}, [["erase", ""], ...stored.flatMap(wishOf)])
}

/** @type {(model: Model, rights: Set<string>) => Field[]} Those for which the form has an input. */
export const formFields = (model, rights) => model.fields.filter((field) =>
    rights.has(`change.${field.name}`) && (isSecret(field) ? "RA" : "RAFDEXNCSGW").includes(field.kind[0]))

/** @type {(field: Field, before: any, value: any) => unknown[][]} Differences keep the changes of others. */
function operationsFor(field, before, value) {
    const path = [field.name], [letter] = field.kind
    if (letter === "C") return [["add", path, value - BigInt(before ?? 0)]]
    const areNumbers = [before, value].every((one) => ["number", "bigint"].includes(typeof one))
    if (areNumbers && {X: value < before, N: value > before}[letter]) // the node would ignore it
        throw new Error(`This field can only ${letter === "X" ? "rise" : "fall"}.`)
    if (!isSet(field)) return [[{X: "raise", N: "lower"}[letter] ?? "set", path, value]]
    const without = (all, others) => all.filter((one) => !others.some((other) => toJson(other) === toJson(one)))
    return [
        ...without(before ?? [], value).map((one) => ["erase", path, one]),
        ...without(value, before ?? []).map((one) => ["insert", path, one]),
    ]
}

/** @type {(name: string, input: Input, hints: unknown[]) => Pick<Row, "element" | "mark">} */
function rowOf(name, {element, hint}, hints) {
    const control = element.querySelector("input, select, textarea") ?? element
    const problem = el("p", {class: "error", role: "alert"})
    control.id = `input-${randomKey()}`
    return {
        element: el("div", {class: "row", "data-key": name}, el("label", {for: control.id}, name),
            el("div", {}, element, el("small", {}, [...hints, hint].filter(Boolean).join(" · ")), problem)),
        mark: (text) => setText(problem, text),
    }
}

/** @type {(model: Model, field: Field, start: Start) => Row} */
function fieldRow(model, field, {value, note, isNew, isPreset}) {
    const has = (rule) => field.rules.includes(rule)
    const isLeftEmpty = isSecret(field) || (isNew && !isPreset && (has("factory") || has("required")))
    const type = isSet(field) ? {name: "vector", inside: [field.value]}
        : field.kind[0] === "E" ? {...field.value, isOptional: true} : field.value
    const options = {isSecret: isSecret(field), isOneLine: has("unique") || field === model.label}
    const needsValue = ["required", "unique", "cascade"].some(has) && !has("factory") &&
        !field.value.isOptional && field.default === undefined
    const input = valueInput(model, type, isLeftEmpty ? undefined : value, options)
    const row = rowOf(field.name, input, [
        typeText(field), (needsValue || has("required")) && "required", has("unique") && "unique",
        !isLeftEmpty && field.default !== undefined && `default: ${valueText(model, field, field.default)}`,
        isSecret(field) && (isNew ? "secret" : "secret: leave it empty to keep its value"),
        isNew && has("factory") &&
            (isMounted ? "filled in if left empty" : "the program's default_factory does not run"),
    ])
    function operations() {
        if (isNew && needsValue && !input.text()) throw new Error("This needs a value.")
        return input.isChanged() || isPreset ? operationsFor(field, isNew || note ? null : value, input.read()) : []
    }
    return {...row, name: field.name, operations}
}

/** @type {(row: Row) => unknown[][] | null} Null if its input is wrong, which the row then says. */
function operationsOf(row) {
    row.mark("")
    try {
        return row.operations()
    } catch (error) {
        row.mark(error.message)
        return null
    }
}

/**
 * @param {View} view
 * @param {Model} model
 * @param {{title: string, rows: Row[], back: string, others: Field[], object: {key: string, state: object}}} parts
 * @param {(operations: unknown[][]) => Promise<string | null>} save Returns the key, or null if it has marked a row.
 */
function showForm({content, ended}, model, {title, rows, back, others, object}, save) {
    const {space, type} = model
    const problem = el("p", {class: "error", role: "alert"}), saving = el("button", {class: "main"}, "Save")
    async function markMistakes(operations, refusal = "") {
        const found = await findMistakes(model, object, operations, refusal)
        const marked = rows.filter(({name}) => found.has(name))
        for (const row of marked) row.mark(found.get(row.name))
        const isExplained = !refusal || marked.some(({name}) => refusal.startsWith(found.get(name)))
        setText(problem, isExplained ? "Nothing was saved. Correct the marked fields." : refusal)
    }
    async function submit(event) {
        event.preventDefault()
        const ofRows = rows.map(operationsOf), operations = ofRows.flatMap((some) => some ?? [])
        saving.disabled = true
        setText(problem, "")
        try {
            const key = ofRows.includes(null) ? null : await save(operations)
            if (key !== null) return void (ended.aborted || (location.hash = objectLink(space, type, key)))
            await markMistakes(operations)
        } catch (error) {
            if (statusesOfMistakes.includes(error.status)) await markMistakes(operations, error.message)
            else setText(problem, failureText(error))
        }
        saving.disabled = false
    }
    const rest = `The page of the object has the other fields: ${others.map((field) => field.name).join(", ")}.`
    content.append(el("p", {}, el("a", {href: tableLink(space, type)}, `${space} / ${type}`)),
        el("h1", {tabindex: -1}, title),
        el("form", {class: "whole", onsubmit: submit}, rows.map((row) => row.element),
            others.length > 0 && el("p", {class: "quiet"}, rest),
            el("div", {class: "bar"}, saving, el("a", {href: back}, "Cancel"), problem)))
    document.title = `${title} – dunlin`
}

/** @type {(view: View, space: string, type: string) => Promise<void>} The query may preset references. */
export async function createView(view, space, type) {
    const model = await Model.read(view, space, type), ownKey = newKey(model) // the same for a second attempt
    const fields = formFields(model, await rightsFor(model, ownKey))
    if (!fields.length) throw new Error(`You cannot create objects of the type ${type} here.`)
    const rows = fields.map((field) => {
        const preset = field.value.target && view.query.get(field.name)
        const usual = field.default ?? (field.value.name === "bool" && !field.value.isOptional ? false : null)
        const value = preset ? (isSet(field) ? [preset] : preset) : isSet(field) ? [] : usual
        return fieldRow(model, field, {value, isNew: true, isPreset: Boolean(preset)})
    })
    const keyInput = valueInput(model, {name: fields[0].key ?? "string"}, undefined, {isOneLine: true})
    const chosenKey = () => (keyInput.isChanged() ? keyInput.read() : ownKey)
    const keyRow = {...rowOf("Key", keyInput, ["generated if left empty"]), operations: () => (chosenKey(), [])}
    const others = model.fields.filter((field) => !fields.includes(field)), object = {key: ownKey, state: {}}
    const parts = {title: `Add ${type}`, rows: [...rows, keyRow], others, back: tableLink(space, type), object}
    showForm(view, model, parts, async (operations) => {
        const key = chosenKey()
        try {
            await model.gateway.change(model.path + pathOf(key), operations, {headers: {"If-None-Match": "*"}})
            return key
        } catch (cause) {
            if (cause.status !== 412) throw cause
            if (key === ownKey)
                throw new Error(`Your earlier attempt has created the object, with the key "${key}".`, {cause})
            keyRow.mark(`The key "${key}" is taken. Choose another key.`)
            return null
        }
    })
}

/** @type {(one: object, other: object, name: string) => boolean} */
const differ = (one, other, name) => toJson(one[name] ?? null) !== toJson(other[name] ?? null)

/**
 * Returns "" if nobody has changed the fields of the operations. Adds the new values to `seen`.
 * @type {(model: Model, operations: any[][], now: object, seen: object) => string}
 */
function questionOnUnseenValues(model, operations, now, seen) {
    const changed = operations.filter(([, [name]]) => differ(now, seen, name))
    if (!changed.length) return ""
    for (const [, [name]] of changed) seen[name] = now[name]
    const news = changed.map(([, [name]]) => `${name} to ${valueText(model, model.field(name), now[name])}`).join(", ")
    const effects = changed.map(([op, [name], value]) => op === "add" ? `add ${value} to ${name}` : `overwrite ${name}`)
    return `Nothing was saved, because somebody has changed ${news}. Save again to ${effects.join(" and ")}.`
}

/** @type {(view: View, space: string, type: string, key: string) => Promise<void>} */
export async function changeView(view, space, type, key) {
    const model = await Model.read(view, space, type)
    const [state, rights] =
        await Promise.all([model.get(pathOf(key)), rightsFor(model, key), model.readDefaults([key])])
    const fields = formFields(model, rights).filter((field) =>
        !(isSet(field) && state[field.name]?.length > listedMost))
    if (!fields.length) throw new Error("You cannot change this object here.")
    const starts = new Map(fields.map((field) => [field.name, model.reading(key, state, field)]))
    const rows = fields.map((field) => fieldRow(model, field, starts.get(field.name)))
    const title = `Change ${model.labelOf(key, state)}`, back = objectLink(space, type, key)
    const others = model.fields.filter((field) => !fields.includes(field))
    const seen = {...state}, tried = new Set() // the fields that an earlier Save was to overwrite
    let hasAsked = false // only once for a counter, or a busy one could never be saved
    const isChecked = ([op]) => op === "set" || op === "reset" || (op === "add" && !hasAsked)
    const readNow = () =>
        model.hasty().get(pathOf(key)).catch((error) => (error.status === 404 ? seen : Promise.reject(error)))
    showForm(view, model, {title, rows, others, back, object: {key, state}}, async (edits) => {
        for (const [op, [name]] of edits) if (op === "set" && !isSecret(model.field(name))) tried.add(name)
        const now = tried.size || edits.some(isChecked) ? await readNow() : seen
        // An input that is back at its first value is no edit, but the field may have another value by now.
        const undone = [...tried].filter((name) => differ(now, state, name) && !edits.some(([, [its]]) => its === name))
        const operations = [...edits, ...undone.map((name) => restoring(model.field(name), starts.get(name).value))]
        const question = questionOnUnseenValues(model, operations.filter(isChecked), now, seen)
        hasAsked = question !== ""
        if (hasAsked) throw new Error(question)
        // Without the condition, a change would bring back an object that somebody has just erased.
        const options = {headers: {"If-Match": "*"}}
        if (operations.length) await model.gateway.change(model.path + pathOf(key), operations, options)
        return key
    })
}
