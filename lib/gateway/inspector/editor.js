// Editor: the form that changes one field, by the operations of its kind (docs/reference/changes_by_name.md).
import {button, el, setText} from "./dom.js"
import {elementOf, isScalar, isSecret, keyTypeOf, membersOf} from "./fields.js"
import {pathOf, toJson} from "./gateway.js"
import {labelled, valueInput} from "./inputs.js"

/** @import {Field, Logical, Structs} from "./fields.js" */
/** @import {Model} from "./model.js" */
/**
 * @typedef {object} Action
 * @property {string} label
 * @property {string} op
 * @property {(string | {ask: string, type: Logical})[]} steps The path below the field. The user enters some.
 * @property {Logical} [takes]
 * @property {string} [noun] For what it takes.
 * @property {boolean} [inSecret] It changes a secret member of an element.
 * @property {boolean} [startsEmpty] The field shows several values, but is set to one.
 */

const depthMost = 4
const outdatedText = "This field has changed since you began. Its present value is above."
const position = {ask: "Position, from 0", type: {name: "unsigned"}}

/** @type {(label: string, op: string, takes?: Logical, noun?: string) => Action} */
const action = (label, op, takes, noun = "Value") => ({label, op, steps: [], takes, noun})

/** @type {(actions: Action[], step: Action["steps"][0], name: string) => Action[]} */
const below = (actions, step, name) =>
    actions.map((one) => ({...one, label: `${name}: ${one.label}`, steps: [step, ...one.steps]}))

/** @type {(field: Field) => Action[]} */
function plainActions(field) {
    const {value} = field, [letter] = field.kind
    const set = action("Set", "set", value), insert = action("Add an element", "insert", value)
    if (letter === "R" && value.isOptional) return [set, action("Set to no value", "set")]
    if (letter === "V") return [{...set, startsEmpty: true}]
    if ("RFDA".includes(letter)) return [set]
    if ("SW".includes(letter)) return [insert, action("Remove an element", "erase", value)]
    return {
        C: [action("Add", "add", value, "Amount, negative to subtract")],
        B: [action("Deposit", "deposit", value, "Amount"), action("Spend", "spend", value, "Amount")],
        X: [action("Raise", "raise", value)],
        N: [action("Lower", "lower", value)],
        G: [insert],
        E: [set, action("Never expire", "never")],
    }[letter] ?? []
}

/**
 * @param {Structs} structs
 * @param {Field} field
 * @returns {Action[]} None, if the field belongs to a running node, as a presence does.
 */
export function actionsOf(structs, field, depth = 0) {
    if (depth > depthMost) return []
    const inner = (one) => actionsOf(structs, one, depth + 1)
        .map((its) => ({...its, inSecret: its.inSecret || isSecret(one)}))
    const members = membersOf(structs, field), element = elementOf(field)
    if (members) return members.flatMap((member) => below(inner(member), member.name, member.name))
    if (!/^[ML]/.test(field.kind)) return plainActions(field)
    const child = element ? inner(element) : [action("Set", "set", field.value)]
    if (field.kind[0] === "M") {
        const type = keyTypeOf(field), erase = action("Remove an entry", "erase", type, "Key")
        return child.length ? [...below(child, {ask: "Key", type}, "Entry"), erase] : []
    }
    return [
        action("Append an element", "push_back", element ? undefined : field.value),
        ...below(child, position, "Element"),
        action("Remove an element", "erase", position.type, position.ask),
    ]
}

/** @type {(field: Field, value: unknown) => unknown[]} The operation that gives a field a value that it has shown. */
export const restoring = ({name, kind, value: type}, value) =>
    (value === null && kind[0] === "R" && !type.isOptional ? ["reset", [name]] : ["set", [name], value])

/**
 * Returns the inputs of an action. Their operation() is null if the user has changed none of them, unless they show a
 * value that the field has lost meanwhile.
 * @param {{model: Model, field: Field, present: unknown}} edited
 * @param {Action} chosen
 */
function inputsOf({model, field, present}, {op, steps, takes, noun = "", startsEmpty, inSecret}) {
    const isHidden = inSecret || isSecret(field)
    const stepInput = (type) =>
        valueInput(model, isScalar(type) ? type : {name: "string"}, undefined, {isOneLine: true})
    const asked = steps.map((step) => step.ask && stepInput(step.type))
    const isFilled = op === "set" && !steps.length && !startsEmpty && !isHidden
    const options = {isSecret: isHidden, isOneLine: field === model.label}
    const value = takes && valueInput(model, takes, isFilled ? present : undefined, options)
    function operation(isOutdated) {
        const all = [...asked, value].filter(Boolean)
        if (isOutdated && isFilled && value && !value.isChanged()) return restoring(field, present)
        if (all.length && !all.some((input) => input.isChanged())) return null
        if (isHidden && op === "set" && value && !value.isChanged()) return null
        const path = [field.name, ...steps.map((step, n) => (asked[n] ? asked[n].read() : step))]
        return {op, path, value: value ? value.read() : op === "set" ? null : undefined}
    }
    const labels = asked.flatMap((input, n) => (input ? [labelled(steps[n].ask, input)] : []))
    const hasPosition = steps.includes(position) || takes === position.type
    return {elements: value ? [...labels, labelled(noun, value)] : labels, operation, hasPosition}
}

/** @type {(value: unknown, operation: any) => string} What a position refers to. Below a map, the whole field. */
const addressedIn = (value, operation) =>
    toJson((Array.isArray(value) ? value[operation.path[1] ?? operation.value] : value) ?? null)

/** @param {any} error Of a change. */
export function failureText({status, message}) {
    if (status === 412) return "Somebody has erased this object."
    const isUnsure = status === 0 || status >= 502
    return message + (isUnsure ? " The change may have been made. Look at the object before you save again." : "")
}

/**
 * Returns the form. Its show(value) takes each new value of the field, and leaves the inputs alone.
 * @param {{model: Model, key: string, field: Field, present: unknown}} edited
 * @param {(operation: object) => Promise<void>} save
 * @param {() => void} close
 */
export function editor(edited, save, close) {
    const {model, key, field, present} = edited, actions = actionsOf(model.structs, field)
    const choice = el("select", {"aria-label": "Change"}, actions.map(({label}) => el("option", {}, label)))
    const place = el("div"), note = el("p", {class: "warning", role: "status"})
    const problem = el("p", {class: "error", role: "alert"}), saving = el("button", {class: "main"}, "Save")
    let inputs, seen = present, hasAsked = false, isOutdated = false
    choice.hidden = actions.length === 1 && actions[0].op === "set"
    choice.onchange = () => {
        inputs = inputsOf(edited, actions[choice.selectedIndex])
        place.replaceChildren(...inputs.elements)
    }
    choice.onchange()
    async function refuseOtherElement(operation) {
        const meant = addressedIn(seen, operation)
        seen = (await model.hasty().get(pathOf(key)))[field.name]
        // An element with fields may change all the time, so the page asks only once for it.
        hasAsked = addressedIn(seen, operation) !== meant && !(hasAsked && elementOf(field))
        if (hasAsked)
            throw new Error("Nothing was saved, because the list has changed. Check the position, and save again.")
    }
    async function submit(event) {
        event.preventDefault()
        saving.disabled = true
        setText(problem, "")
        try {
            const operation = inputs.operation(isOutdated)
            if (operation && inputs.hasPosition) await refuseOtherElement(operation)
            if (operation) await save(operation)
            close()
        } catch (error) {
            setText(problem, failureText(error))
        }
        saving.disabled = false
    }
    const events = {onsubmit: submit, onkeydown: (event) => event.key === "Escape" && close()}
    const form = el("form", {class: "editor", "aria-label": `Change ${field.name}`, ...events},
        choice, place, note, problem, el("div", {}, saving, " ", button("Cancel", close)))
    form.show = (value) => {
        isOutdated = toJson(value) !== toJson(present)
        setText(note, isOutdated && !saving.disabled ? outdatedText : "")
    }
    return form
}
