// Values: turns the value of a field into text. The description of the type says which numbers are times.
import {el, setText, timeText} from "./dom.js"
import {pathOf} from "./gateway.js"

/** @import {Gateway} from "./gateway.js" */
/** @typedef {{kind: string, time: boolean}} Shape The kinds are those of lib/space/core/schema/shapes.hpp. */
/**
 * @typedef {object} Details
 * @property {string} name
 * @property {string} type
 * @property {string} [inner] The kind of the value in an optional.
 * @property {boolean} [isIndexed] This and what follows comes from setup.js.
 * @property {[string, unknown][]} [choices]
 * @property {"JSON" | "UUID"} [format] Of a string.
 * @property {(key: string) => string} [linkOf] Set for a reference.
 */
/** @typedef {Shape & Details} Field */
/** @typedef {Map<string, Field[]>} Structs The fields of a type and of the structs inside it, by their names. */

const briefMost = 200 // characters
const linksMost = 100

/**
 * @param {Gateway} gateway
 * @param {string} space
 * @param {string} type
 * @param {AbortSignal} signal
 * @returns {Promise<Structs>}
 */
export async function readStructs(gateway, space, type, signal) {
    const {fields} = await gateway.get(`v1${pathOf(space, type)}?fields`, {signal})
    const withTime = (/** @type {any} */ field) => ({...field, time: field.time || Boolean(field.times)})
    return new Map(Object.entries(fields).map(([name, all]) => [name, all.map(withTime)]))
}

/**
 * Returns the shape of a member of a struct, or of an element of a collection.
 * @param {Structs} structs
 * @param {Shape | undefined} shape
 * @param {string} name
 * @returns {Shape | undefined}
 */
export function shapeBelow(structs, shape, name) {
    if (!shape) return undefined
    const struct = shape.kind.match(/^\{(.*)\}$/)?.[1]
    if (struct) return structs.get(struct)?.find((field) => field.name === name)
    return {kind: shape.kind.replace(/^[ML][a-z]?(<[^>]*>)?/, ""), time: shape.time}
}

/**
 * Returns the value with a date in place of each time.
 * @param {Structs} structs
 * @param {Shape | undefined} shape
 * @param {unknown} value
 * @returns {unknown}
 */
export function withDates(structs, shape, value) {
    if (!shape || value === null) return value
    if (typeof value === "object") {
        /** @type {(name: string, inner: unknown) => unknown} */
        const below = (name, inner) => withDates(structs, shapeBelow(structs, shape, name), inner)
        if (Array.isArray(value)) return value.map((inner) => below("", inner))
        return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, below(name, inner)]))
    }
    if (typeof value !== "number" && typeof value !== "bigint") return value
    // A deadline counts milliseconds, and a time point counts nanoseconds.
    const ms = shape.kind.startsWith("E") ? Number(value) : shape.time ? Number(BigInt(value) / 1_000_000n) : NaN
    return Number.isNaN(new Date(ms).getTime()) ? value : timeText(ms)
}

/**
 * @param {unknown} value
 * @param {boolean} isInner
 * @returns {string}
 */
function lineOf(value, isInner) {
    if (value === null || typeof value !== "object") return String(value)
    const text = Array.isArray(value)
        ? value.slice(0, briefMost).map((inner) => lineOf(inner, true)).join(", ")
        : Object.entries(value).slice(0, briefMost).map(([name, inner]) => `${name}: ${lineOf(inner, true)}`).join(", ")
    return !isInner ? text : Array.isArray(value) ? `[${text}]` : `{${text}}`
}

/**
 * Returns a short line without quotes, for a cell of a table.
 * @param {unknown} value
 */
export function briefText(value) {
    const text = lineOf(value ?? "", false)
    return text.length > briefMost ? `${text.slice(0, briefMost)}…` : text
}

/**
 * Shows the text of a value. The keys in a reference become links, and a member of an enum shows its name.
 * @param {HTMLElement} element
 * @param {Field | undefined} field
 * @param {unknown} value
 * @param {string} text
 */
export function showValue(element, field, value, text) {
    const keys = [value].flat(), linkOf = field?.linkOf, chosen = field?.choices?.find(([, one]) => one === value)
    if (chosen) return setText(element, chosen[0])
    if (!linkOf || !keys.every((key) => key && typeof key === "string")) return setText(element, text)
    const shown = keys.slice(0, linksMost), rest = keys.length > linksMost ? ` and ${keys.length - linksMost} more` : ""
    if (element.children.length === shown.length && element.textContent === shown.join(", ") + rest) return
    element.replaceChildren(...shown.flatMap((key) => [", ", el("a", {href: linkOf(key)}, key)]).slice(1), rest)
}
