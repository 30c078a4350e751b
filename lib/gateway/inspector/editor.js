// Editor: the form that changes one field. It offers the operations of the field's kind (docs/reference/changes_by_name.md).
import {button, el, setText} from "./dom.js"
import {toJson} from "./gateway.js"
import {labelled, valueInput, valueTypeOf} from "./inputs.js"

/** @import {ValueType} from "./inputs.js" */
/** @import {Field, Structs} from "./values.js" */
/**
 * @typedef {object} Action
 * @property {string} label
 * @property {string} op
 * @property {(string | {ask: string})[]} steps The path below the field. The user types the steps with `ask`.
 * @property {ValueType} [takes]
 * @property {string} [noun] For what it takes.
 * @property {boolean} [startsEmpty] The field shows several values, but is set to one.
 */

const depthMost = 4
const position = "Position, from 0"

/** @type {(label: string, op: string, takes?: ValueType, noun?: string) => Action} */
const action = (label, op, takes, noun = "Value") => ({label, op, steps: [], takes, noun})

/** @type {(actions: Action[], step: Action["steps"][0], name: string) => Action[]} */
const below = (actions, step, name) =>
    actions.map((one) => ({...one, label: `${name}: ${one.label}`, steps: [step, ...one.steps]}))

/** @type {(field: Field) => Action[]} */
function plainActions(field) {
    const value = valueTypeOf(field), [letter, held] = field.kind
    const set = action("Set", "set", value), insert = action("Add an element", "insert", value)
    if (letter === "R" && held === "a" && field.inner) return [set, action("Set to no value", "set")]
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
    const {kind} = field
    if (depth > depthMost) return []
    if (kind.startsWith("{"))
        return (structs.get(kind.slice(1, -1)) ?? [])
            .flatMap((member) => below(actionsOf(structs, member, depth + 1), member.name, member.name))
    if (!/^[ML]/.test(kind)) return plainActions(field)
    const childKind = kind.replace(/^[ML][a-z]?(<[^>]*>)?/, "")
    const child = childKind ? actionsOf(structs, {...field, kind: childKind, choices: undefined}, depth + 1) : []
    if (kind[0] === "M") {
        const erase = action("Remove an entry", "erase", {letter: kind[1], isOneLine: true}, "Key")
        return child.length ? [...below(child, {ask: "Key"}, "Entry"), erase] : []
    }
    const value = childKind ? undefined : valueTypeOf(field)
    return [
        action("Append an element", "push_back", value),
        ...below(value ? [action("Set", "set", value)] : child, {ask: position}, "Element"),
        action("Remove an element", "erase", {letter: "u"}, position),
    ]
}

/**
 * Returns the inputs of an action. Their operation() is null if it would set the value with which they began.
 * @param {string} name Of the field.
 * @param {Action} chosen
 * @param {unknown} present
 */
function inputsOf(name, {op, steps, takes, noun = "", startsEmpty}, present) {
    const asked = steps.map((step) => (step.ask ? valueInput({letter: "s", isOneLine: true}) : null))
    const isFilled = op === "set" && !steps.length && !startsEmpty && ![null, undefined, "(secret)"].includes(present)
    const value = takes && valueInput(takes, isFilled ? present : undefined), first = value?.element.value
    let isTouched = false
    for (const event of ["input", "change", "pointerdown", "keydown"])
        value?.element.addEventListener(event, () => (isTouched = true))
    function operation() {
        // An input for a field without a value begins with its first choice, which the user may not want.
        if (op === "set" && !steps.length && value && !isTouched && value.element.value === first) return null
        // Besides, an input may show less than the field has, such as the nanoseconds of a time.
        if (isFilled && value && value.element.value === first) return null
        const path = [name, ...steps.map((step, n) => asked[n]?.read() ?? step)]
        return {op, path, value: value ? value.read() : op === "set" ? null : undefined}
    }
    const labels = asked.flatMap((input, n) => (input ? [labelled(steps[n].ask, input)] : []))
    return {elements: value ? [...labels, labelled(noun, value)] : labels, operation}
}

/**
 * Returns the form. Its show(value) takes each new value of the field, and leaves the inputs alone.
 * @param {{name: string, actions: Action[], present: unknown}} field
 * @param {(operation: object) => Promise<void>} save
 * @param {() => void} close
 */
export function editor({name, actions, present}, save, close) {
    const choice = el("select", {"aria-label": "Change"}, actions.map(({label}) => el("option", {}, label)))
    const place = el("div"), note = el("p", {class: "warning", role: "status"})
    const problem = el("p", {class: "error", role: "alert"}), saving = el("button", {class: "main"}, "Save")
    let inputs
    choice.hidden = actions.length === 1 && actions[0].op === "set"
    choice.onchange = () => {
        inputs = inputsOf(name, actions[choice.selectedIndex], present)
        place.replaceChildren(...inputs.elements)
    }
    choice.onchange()
    async function submit(event) {
        event.preventDefault()
        saving.disabled = true
        setText(problem, "")
        try {
            const operation = inputs.operation()
            if (operation) await save(operation)
            close()
        } catch (error) {
            const isUnsure = error.status === 0 || error.status >= 502
            const advice = isUnsure ? " The change may have been made. Look at the value before you save again." : ""
            setText(problem, error.status === 412 ? "Somebody has erased this object." : error.message + advice)
        }
        saving.disabled = false
    }
    const events = {onsubmit: submit, onkeydown: (event) => event.key === "Escape" && close()}
    const form = el("form", {class: "editor", "aria-label": `Change ${name}`, ...events},
        choice, place, note, problem, el("div", {}, saving, " ", button("Cancel", close)))
    const first = toJson(present), changed = "This field has changed since you began. Its present value is above."
    form.show = (value) => setText(note, saving.disabled || toJson(value) === first ? "" : changed)
    return form
}
