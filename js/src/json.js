// JSON: reads and writes the gateway's values. A number of JavaScript holds 53 bits, but a field may hold 64.
//
// JSON.parse() and JSON.stringify() cannot handle such numbers. So these pass through them as strings that begin with a
// random mark, which no text of a user can imitate.
import {randomKey} from "./secret.js"

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g

/**
 * Like JSON.parse(), but a whole number beyond Number.MAX_SAFE_INTEGER becomes a BigInt.
 * @param {string} json
 * @returns {any}
 */
export function parseJson(json) {
    if (!/\d{16}/.test(json)) return JSON.parse(json)
    const mark = randomKey()
    const isLarge = (/** @type {string} */ token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token))
    const marked = json.replace(stringOrNumber, (token) => (isLarge(token) ? `"${mark}${token}"` : token))
    return JSON.parse(marked, (_, value) =>
        typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value)
}

/**
 * True for a Number that is too large to hold each integer, but would fit into a field of 64 bits.
 * @param {unknown} value
 */
export const mayBeRounded = (value) =>
    typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) <= 2 ** 64

/** @param {unknown} value */
export function refuseRounded(value) {
    if (mayBeRounded(value)) throw new RangeError(`The Number ${value} may have lost digits. Pass it as a BigInt.`)
}

/** @param {ArrayBuffer | Uint8Array} bytes */
const base64Of = (bytes) => btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(""))

/**
 * Like JSON.stringify(), but it also writes a BigInt, NaN, Infinity, a Set, a Map and bytes as the gateway reads them.
 * @param {unknown} value
 * @param {number} [indent]
 * @returns {string}
 */
export const toJson = (value, indent) => writeJson(value, () => {}, indent)

/**
 * Like toJson(), for a value that is to be stored.
 * @param {unknown} value
 */
export const toRequestJson = (value) => writeJson(value, refuseRounded)

/**
 * @param {unknown} value
 * @param {(part: unknown) => void} check
 * @param {number} [indent]
 * @returns {string}
 */
function writeJson(value, check, indent) {
    let mark = ""
    /** @type {(this: any, key: string, usual: unknown) => unknown} */
    function replace(key, usual) {
        const given = this[key] // `usual` is the result of toJSON(), if there is one
        check(usual)
        if (typeof given === "bigint") return (mark ||= randomKey()) + given
        if (typeof given === "number" && !Number.isFinite(given)) return String(given)
        if (given instanceof Date) return given.toISOString() // throws if the date is invalid
        if (given instanceof Set) return [...given]
        if (given instanceof Map) return Object.fromEntries(given)
        if (given instanceof Uint8Array || given instanceof ArrayBuffer) return {$bytes: base64Of(given)}
        if (["function", "symbol"].includes(typeof usual)) throw new TypeError(`JSON has no ${typeof usual}.`)
        return usual
    }
    const json = JSON.stringify(value, replace, indent)
    return mark ? json.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1") : json
}
