// Inputs: the control in which a person types one value, for an edit or a filter. Whole numbers never become a number
// of JavaScript, which would round them.
import {el} from "./dom.js"
import {parseJson, toJson} from "./gateway.js"

/**
 * @typedef {object} ValueType
 * @property {string} letter The kind of the value, as in crdt/bytes/value.hpp. "E" is the deadline of an expiry.
 * @property {boolean} [time]
 * @property {[string, unknown][]} [choices] Names and values.
 * @property {"JSON" | "UUID"} [format] Of a string.
 * @property {boolean} [isOneLine]
 */
/** @typedef {{element: HTMLElement & {value: string}, read: () => unknown, hint?: string}} Input */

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
    return Number(text)
}

/** @param {string} text */
function jsonOf(text) {
    try {
        return parseJson(text, {exact: true})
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

/** @type {(present: unknown, parse: (text: string) => unknown) => Input} */
function lineInput(present, parse) {
    const element = el("input", {value: String(present ?? ""), autocomplete: "off", spellcheck: "false"})
    return {element, read: () => parse(element.value)}
}

/** @type {(text: string, parse: (text: string) => unknown) => Input} */
function areaInput(text, parse) {
    const rows = Math.min(rowsMost, text.split("\n").length + Math.floor(text.length / 60))
    const element = el("textarea", {rows, spellcheck: "false"}, text)
    const keepsReturns = text.includes("\r\n") && !/(?<!\r)\n/.test(text) // a textarea drops them
    return {element, read: () => parse(keepsReturns ? element.value.replaceAll("\n", "\r\n") : element.value)}
}

/** @type {(present: unknown, choices: [string, unknown][]) => Input} */
function choiceInput(present, choices) {
    const isKnown = present === undefined || choices.some(([, value]) => value === present)
    const all = isKnown ? choices : [[String(present), present], ...choices]
    const element = el("select", {}, all.map(([name, value]) => el("option", {selected: value === present}, name)))
    return {element, read: () => all[element.selectedIndex][1]}
}

/** @type {(present: any, unitsInMs: bigint) => Input} */
function timeInput(present, unitsInMs) {
    const element = el("input", {type: "datetime-local", step: "any", required: true})
    if (present !== undefined) element.valueAsNumber = Number(BigInt(present) / unitsInMs)
    return {element, read: () => BigInt(element.valueAsNumber) * unitsInMs, hint: "UTC"}
}

/**
 * Its read() throws an error for the user if the input is no such value.
 * @param {ValueType} type
 * @param {unknown} [present] What the input shows at first.
 * @returns {Input}
 */
export function valueInput({letter, time, choices, format, isOneLine}, present) {
    if (choices) return choiceInput(present, choices)
    if (letter === "b") return choiceInput(present, [["true", true], ["false", false]])
    if (letter === "E") return timeInput(present, 1n)
    if (letter === "i" && time) return timeInput(present, 1_000_000n)
    if (letter === "i" || letter === "u") return lineInput(present, wholeNumberOf)
    if (letter === "d") return lineInput(present, numberOf)
    if (letter === "n") return lineInput(present, (text) => text.trim())
    const isText = letter === "s" && typeof present !== "object" // bytes that are not UTF-8 come as an object
    if (isText && format === "UUID") return lineInput(present, uuidOf)
    if (isText && format && !isOneLine)
        return {...areaInput(String(present ?? ""), checkedJson), hint: format}
    if (isText) return isOneLine ? lineInput(present, String) : areaInput(String(present ?? ""), String)
    return {...areaInput(present === undefined ? "" : toJson(present, 1), jsonOf), hint: "JSON"}
}

/**
 * Returns the type of the one value of a field, or of its elements.
 * @param {import("./values.js").Field} field
 * @returns {ValueType}
 */
export function valueTypeOf({kind, inner, time, choices, format, linkOf}) {
    const letter = {C: "i", B: "i", F: "b", D: "b", A: "s", E: "E"}[kind[0]] ?? (kind[1] === "a" ? inner : kind[1])
    return {letter: letter ?? "a", time, choices, format, isOneLine: Boolean(linkOf)}
}

/** @type {(name: string, input: Input) => HTMLElement} */
export const labelled = (name, {element, hint}) => el("label", {}, hint ? `${name} (${hint})` : name, element)
