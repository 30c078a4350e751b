// Inputs: the control in which a person types one value, for an edit or a filter. Whole numbers never become a number
// of JavaScript, which would round them.
import {button, el} from "./dom.js"
import {isProse} from "./fields.js"
import {mayBeRounded, parseJson, toJson} from "./gateway.js"
import {limitText} from "./mistakes.js"
import {picker} from "./picker.js"
import {durationOf, durationText, localTimeOf, msOf, msOfDate, nsInMs, onWallClock, storedDate} from "./times.js"
import {hexOf, scalarText} from "./values.js"

/** @import {Logical} from "./fields.js" */
/** @import {Model} from "./model.js" */
/**
 * @typedef {object} Input
 * @property {HTMLElement} element
 * @property {() => string} text What it holds. Empty if it holds nothing.
 * @property {() => any} read Throws an error for the user if it holds no value of its type.
 * @property {string} [hint]
 */
/** @typedef {{isOneLine?: boolean, isSecret?: boolean}} Options */

export const listedMost = 100 // elements that get an input each
const rowsMost = 12

/** @param {string} text */
function wholeNumberOf(text) {
    if (!/^\s*[-+]?\d+\s*$/.test(text)) throw new Error(`"${text}" is not a whole number. Type only digits and a sign.`)
    return BigInt(text)
}

/** @param {string} text */
function numberOf(text) {
    if (/^(NaN|-?Infinity)$/.test(text)) return text
    if (!text.trim() || !Number.isFinite(Number(text))) throw new Error(`"${text}" is not a number such as 12.5.`)
    return mayBeRounded(Number(text)) ? BigInt(Number(text)) : Number(text)
}

/** @param {string} text A comma may be meant as a point, or may separate thousands. So it is refused. */
function decimalOf(text) {
    if (!/^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(text.trim()))
        throw new Error(`"${text}" is not a number such as 1234.50. Type a point before the fraction, and no comma.`)
    return text.trim()
}

/** @param {string} text */
function jsonOf(text) {
    try {
        return parseJson(text)
    } catch (cause) {
        throw new Error(`This is not JSON: ${/** @type {Error} */ (cause).message}`, {cause})
    }
}

/** @param {string} text */
function checkedJson(text) {
    jsonOf(text)
    return text
}

/** @param {string} text */
function uuidOf(text) {
    if (!/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text.trim())) throw new Error(`"${text}" is not a UUID.`)
    return text.trim().toLowerCase()
}

/** @param {string} text */
function bytesOf(text) {
    if (/\S/.test(text.replace(/[\da-f]{2}/gi, ""))) throw new Error(`"${text}" is not hexadecimal, such as "00 ff".`)
    return Uint8Array.from(text.match(/\S\S/g) ?? [], (pair) => parseInt(pair, 16))
}

/** @type {(present: unknown, parse: (text: string) => unknown, attributes?: object) => Input} */
function lineInput(present, parse, attributes = {}) {
    const element = el("input", {value: String(present ?? ""), autocomplete: "off", spellcheck: "false", ...attributes})
    return {element, text: () => element.value, read: () => parse(element.value)}
}

/** @type {(edited: string, before: string) => string} A textarea turns each line end into "\n". */
function withLineEnds(edited, before) {
    if (!before.includes("\r")) return edited
    const old = [...before.matchAll(/([^\r\n]*)(\r\n?|\n)|[^\r\n]+/g)].filter(([, , end]) => end), endsOf = new Map()
    for (const [, line, end] of old.toReversed()) (endsOf.get(line) ?? endsOf.set(line, []).get(line)).push(end)
    const lines = edited.split("\n"), last = lines.pop()
    let end = ""
    return lines.map((line, n) => {
        const own = endsOf.get(line)?.pop() ?? (old[n] ?? old.at(-1))[2]
        end = end === "\r" && !line && own === "\n" ? "\r" : own // otherwise two line ends would become one
        return line + end
    }).join("") + last
}

/** @type {(text: string, parse: (text: string) => unknown, hint?: string) => Input} */
function areaInput(text, parse, hint) {
    const element = el("textarea", {spellcheck: "false"}, text)
    element.oninput = () =>
        (element.rows = Math.min(rowsMost, element.value.split("\n").length + Math.floor(element.value.length / 80)))
    element.oninput()
    return {element, text: () => element.value, read: () => parse(withLineEnds(element.value, text)), hint}
}

/** @returns {Input} An input of the type "password" would drop the line ends of a pasted private key. */
function secretInput() {
    const input = areaInput("", String)
    Object.assign(input.element, {className: "secret", autocomplete: "off", autocapitalize: "off"})
    input.element.onkeydown = (event) => event.key !== "Enter" || event.shiftKey // no unseen line end after a password
    return input
}

/** @type {(present: unknown, choices: [string, unknown][], isOptional?: boolean) => Input} */
function choiceInput(present, choices, isOptional) {
    const all = [...choices]
    if (present !== undefined && !all.some(([, value]) => value === present)) all.unshift([String(present), present])
    if (present === undefined || isOptional) all.unshift(["–", undefined])
    const element = el("select", {}, all.map(([name, value]) => el("option", {selected: value === present}, name)))
    const read = () => all[element.selectedIndex][1]
    return {element, read, text: () => toJson(read()) ?? ""}
}

/** @type {(checked: boolean) => Input} */
function checkbox(checked) {
    const element = el("input", {type: "checkbox", checked})
    return {element, text: () => String(element.checked), read: () => element.checked}
}

/** @type {(present: any) => Input} */
function dateInput(present) {
    const input = lineInput("", (text) => storedDate(Date.parse(text)), {type: "date", max: "9999-12-31"})
    if (present !== undefined) input.element.valueAsNumber = msOfDate(present)
    return input
}

/** @type {(ms: number | undefined, unitsInMs: bigint) => Input} In the time zone in which the page shows times. */
function timeInput(ms, unitsInMs) {
    const attributes = {type: "datetime-local", step: 1, max: "9999-12-31T00:00"}
    const input = lineInput("", (text) => BigInt(localTimeOf(text, ms)) * unitsInMs, attributes)
    if (ms !== undefined) input.element.valueAsNumber = Math.floor(onWallClock(ms) / 1000) * 1000
    return {...input, hint: Intl.DateTimeFormat().resolvedOptions().timeZone}
}

/** @type {(model: Model, type: Logical, present?: unknown[]) => Input} */
function listInput(model, type, present) {
    const inputs = new Set()
    function add(value) {
        const input = valueInput(model, type, value, {isOneLine: true})
        const remove = button("×", () => inputs.delete(input) && item.remove())
        const item = el("span", {}, input.element, Object.assign(remove, {ariaLabel: "Remove"}))
        inputs.add(input)
        more.before(item)
        return item
    }
    const more = button("Add", () => add().querySelector("input, select, textarea")?.focus())
    const element = el("span", {class: "elements"}, more)
    present?.forEach(add)
    const text = () => (inputs.size ? toJson([...inputs].map((input) => input.text())) : "")
    return {element, text, read: () => [...inputs].map((input) => input.read())}
}

/** @type {(model: Model, members: Logical[], present?: Record<string, unknown>, isSecret?: boolean) => Input} */
function structInput(model, members, present, isSecret) {
    const inputs = members.map((type) =>
        [type.member, valueInput(model, type, present?.[type.member], {isOneLine: true, isSecret})])
    return {
        element: el("span", {class: "elements"}, inputs.map((named) => labelled(...named))),
        text: () => (inputs.some(([, input]) => input.text()) ? toJson(inputs.map(([, input]) => input.text())) : ""),
        read: () => ({...present, ...Object.fromEntries(inputs
            .filter(([, input]) => !present || input.isChanged()).map(([name, input]) => [name, input.read()]))}),
    }
}

/** @type {(model: Model, type: Logical, present: any, options: Options) => Input} */
function controlFor(model, type, present, {isOneLine, isSecret}) {
    const {name, inside, choices, target, isOptional} = type
    const shown = (convert) => (present === undefined ? undefined : convert(present))
    if (name === "vector" && inside && (present ?? []).length <= listedMost) return listInput(model, inside[0], present)
    if (name === "struct" && inside) return structInput(model, inside, present, isSecret)
    if (name === "bytes" && !Array.isArray(present))
        return areaInput(hexOf(atob(present?.$bytes ?? "")), bytesOf, "hexadecimal")
    const asJson = () => areaInput(toJson(present, 1) ?? "", jsonOf, "as JSON")
    if (typeof present === "object") return asJson() // also a string that is not UTF-8
    if (target) return picker(model, target, present)
    if (choices) return choiceInput(present, choices, isOptional)
    switch (name) {
    case "bool":
        if (present !== undefined && !isOptional) return checkbox(present)
        return choiceInput(present, [["yes", true], ["no", false]], true)
    case "date": return dateInput(present)
    case "time": return timeInput(shown(msOf), nsInMs)
    case "deadline": return timeInput(shown(Number), 1n)
    case "duration": return {...lineInput(shown(durationText), durationOf), hint: "such as 1 d 2 h 30 min"}
    case "int": case "unsigned": return lineInput(present, wholeNumberOf)
    case "digits": return lineInput(present, (text) => String(wholeNumberOf(text)))
    case "double": case "float": return lineInput(present, numberOf)
    case "decimal": return lineInput(shown((value) => scalarText(type, value)), decimalOf)
    case "uuid": return lineInput(present, uuidOf, {size: 38})
    case "json": return areaInput(present ?? "", checkedJson)
    case "string":
        if (isSecret) return secretInput()
        return isOneLine && !/[\r\n]/.test(present) ? lineInput(present, String) : areaInput(present ?? "", String)
    default: return asJson()
    }
}

/**
 * A control may show less than a value has, such as the nanoseconds of a time. So read() gives `present` itself until
 * the user changes the input.
 * @type {(model: Model, type: Logical, present?: unknown, options?: Options) => Input & {isChanged: () => boolean}}
 */
export function valueInput(model, type, present, options = {}) {
    const control = controlFor(model, type, present ?? undefined, options), first = control.text()
    const isChanged = () => control.text() !== first
    function read() {
        if (present !== undefined && !isChanged()) return present
        if (control.text()) return control.read()
        if (type.isOptional) return null
        if (options.isSecret && type.member) throw new Error(`Fill in ${type.member} too: a secret is replaced whole.`)
        if (isProse(type) || ["vector", "bytes"].includes(type.name)) return control.read()
        throw new Error(`${type.member ?? "This"} needs a value.`)
    }
    const limits = Object.keys(type.limits ?? {}).map((word) => limitText(type, word))
    const whole = options.isSecret && type.inside && "your input replaces all its parts"
    return {...control, isChanged, read, hint: [control.hint, whole, ...limits].filter(Boolean).join(", ")}
}

/** @type {(name: string, input: Input) => HTMLElement} A click on a label would press the first button of a list. */
export const labelled = (name, {element, hint}) =>
    el(element.matches(".elements") ? "div" : "label", {class: "labelled"}, hint ? `${name} (${hint})` : name, element)
