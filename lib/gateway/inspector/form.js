// Form: creates an object, or changes several of its fields at once. It sends only what the user has changed.
import {el, setText} from "./dom.js"
import {actionsOf, failureText} from "./editor.js"
import {isSecret, isSet, typeText} from "./fields.js"
import {pathOf, randomKey, toJson} from "./gateway.js"
import {listedMost, valueInput} from "./inputs.js"
import {Model} from "./model.js"
import {isMounted} from "./mount.js"
import {objectLink, readRights, tableLink} from "./setup.js"
import {valueText} from "./values.js"

/** @import {Field} from "./fields.js" */
/** @import {Input} from "./inputs.js" */
/** @import {View} from "./main.js" */
/** @typedef {{element: HTMLElement, operations: () => unknown[][] | null}} Row Null stands for a wrong input. */
/** @typedef {{value: any, note?: string, isNew?: boolean, isPreset?: boolean}} Start A note marks a default. */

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

/** @type {(name: string, input: Input, hints: unknown[], problem?: HTMLElement) => HTMLElement} */
function rowElement(name, {element, hint}, hints, problem) {
    const control = element.querySelector("input, select, textarea") ?? element
    control.id = `input-${randomKey()}`
    return el("div", {class: "row", "data-key": name}, el("label", {for: control.id}, name),
        el("div", {}, element, el("small", {}, [...hints, hint].filter(Boolean).join(" · ")), problem))
}

/** @type {(model: Model, field: Field, start: Start) => Row} */
function fieldRow(model, field, {value, note, isNew, isPreset}) {
    const has = (rule) => field.rules.includes(rule), problem = el("p", {class: "error", role: "alert"})
    const isLeftEmpty = isSecret(field) || (isNew && !isPreset && (has("factory") || has("required")))
    const type = isSet(field) ? {name: "vector", inside: [field.value]}
        : field.kind[0] === "E" ? {...field.value, isOptional: true} : field.value
    const options = {isSecret: isSecret(field), isOneLine: has("unique") || field === model.label}
    const needsValue = ["required", "unique", "cascade"].some(has) && !has("factory") &&
        !field.value.isOptional && field.default === undefined
    const input = valueInput(model, type, isLeftEmpty ? undefined : value, options)
    const element = rowElement(field.name, input, [
        typeText(field), (needsValue || has("required")) && "required", has("unique") && "unique",
        !isLeftEmpty && field.default !== undefined && `default: ${valueText(model, field, field.default)}`,
        isSecret(field) && (isNew ? "secret" : "secret: leave it empty to keep its value"),
        isNew && has("factory") &&
            (isMounted ? "filled in if left empty" : "the program's default_factory does not run"),
    ], problem)
    function operations() {
        setText(problem, "")
        try {
            if (isNew && needsValue && !input.text()) throw new Error("This needs a value.")
            if (!input.isChanged() && !isPreset) return []
            return operationsFor(field, isNew || note ? null : value, input.read())
        } catch (error) {
            setText(problem, error.message)
            return null
        }
    }
    return {element, operations}
}

/**
 * @param {View} view
 * @param {Model} model
 * @param {{title: string, rows: Row[], back: string, others: Field[]}} parts
 * @param {(operations: unknown[][]) => Promise<string>} save Returns the key.
 */
function showForm({content, ended}, {space, type}, {title, rows, back, others}, save) {
    const problem = el("p", {class: "error", role: "alert"}), saving = el("button", {class: "main"}, "Save")
    async function submit(event) {
        event.preventDefault()
        const operations = rows.map((row) => row.operations())
        if (operations.includes(null)) return setText(problem, "Nothing was saved. Correct the marked fields.")
        saving.disabled = true
        try {
            const key = await save(operations.flat())
            if (!ended.aborted) location.hash = objectLink(space, type, key)
        } catch (error) {
            setText(problem, failureText(error))
            saving.disabled = false
        }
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
    rows.push({element: rowElement("Key", keyInput, ["generated if left empty"]), operations: () => []})
    const others = model.fields.filter((field) => !fields.includes(field))
    showForm(view, model, {title: `Add ${type}`, rows, others, back: tableLink(space, type)}, async (operations) => {
        const key = keyInput.isChanged() ? keyInput.read() : ownKey, path = model.path + pathOf(key)
        try {
            await model.gateway.change(path, operations, {headers: {"If-None-Match": "*"}})
        } catch (cause) {
            if (cause.status === 412 && key === ownKey)
                throw new Error(`Your earlier attempt has created the object, with the key "${key}".`, {cause})
            if (cause.status === 412) throw new Error(`The key "${key}" is taken. Choose another key.`, {cause})
            throw cause
        }
        return key
    })
}

/**
 * Returns "" if nobody has changed the fields of the operations. Adds the new values to `seen`.
 * @type {(model: Model, key: string, operations: any[][], seen: object) => Promise<string>}
 */
async function questionOnUnseenValues(model, key, operations, seen) {
    const now = await model.get(pathOf(key)).catch((error) => error.status === 404 ? seen : Promise.reject(error))
    const changed = operations.filter(([, [name]]) => toJson(now[name] ?? null) !== toJson(seen[name] ?? null))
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
    const rows = fields.map((field) => fieldRow(model, field, model.reading(key, state, field)))
    const title = `Change ${model.labelOf(key, state)}`
    const others = model.fields.filter((field) => !fields.includes(field))
    const seen = {...state}
    let hasAsked = false // only once for a counter, or a busy one could never be saved
    showForm(view, model, {title, rows, others, back: objectLink(space, type, key)}, async (operations) => {
        const checked = operations.filter(([op]) => op === "set" || (op === "add" && !hasAsked))
        const question = checked.length ? await questionOnUnseenValues(model, key, checked, seen) : ""
        hasAsked = question !== ""
        if (hasAsked) throw new Error(question)
        // Without the condition, a change would bring back an object that somebody has just erased.
        const options = {headers: {"If-Match": "*"}}
        if (operations.length) await model.gateway.change(model.path + pathOf(key), operations, options)
        return key
    })
}
