// Values: turns the value of a field into text. The description of the type says which numbers are times.
import {timeText} from "./dom.js"
import {pathOf} from "./gateway.js"

/** @import {Gateway} from "./gateway.js" */
/** @typedef {{kind: string, time: boolean}} Shape The kinds are those of lib/space/core/schema/shapes.hpp. */
/** @typedef {Shape & {name: string, type: string}} Field */
/** @typedef {Map<string, Field[]>} Structs The fields of a type and of the structs inside it, by their names. */

const briefMost = 200 // characters

/**
 * @param {Gateway} gateway
 * @param {string} space
 * @param {string} type
 * @param {AbortSignal} signal
 * @returns {Promise<Structs>}
 */
export async function readStructs(gateway, space, type, signal) {
    const {fields} = await gateway.get(`v1${pathOf(space, type)}?fields`, {signal})
    return new Map(Object.entries(fields))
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
