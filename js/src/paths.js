// Paths: how objects, fields and operations are named in a request.
import {refuseRounded} from "./json.js"

/** @typedef {string | number | bigint | boolean} Name */
/** @typedef {string | readonly Name[]} Field A list of names, or a JSON Pointer whose first slash may be left out. */
/** @typedef {readonly [string, Field, unknown?] | {op: string, path: Field, value?: unknown}} Operation */

/** @param {Name} name */
function textOfName(name) {
    refuseRounded(name)
    if (["string", "number", "bigint", "boolean"].includes(typeof name)) return String(name)
    throw new TypeError(`A name in a path is a string or a number, not ${String(name)}.`)
}

/**
 * Returns the URL path that consists of these names.
 * @param {Name[]} names
 */
export const pathOf = (...names) => names.map((name) => "/" + encodeURIComponent(textOfName(name))).join("")

/** @param {Field} field */
export function pointerTo(field) {
    if (typeof field === "string") return field.startsWith("/") ? field : `/${field}`
    if (!Array.isArray(field)) throw new TypeError('Name a field as ["votes", "ada"] or as "votes/ada".')
    return field.map((name) => "/" + textOfName(name).replaceAll("~", "~0").replaceAll("/", "~1")).join("")
}

/**
 * Returns the operation as the gateway reads it.
 * @param {any} given an Operation
 */
export function operationOf(given) {
    const [op, field, value] = Array.isArray(given) ? given : [given?.op, given?.path, given?.value]
    if (typeof op !== "string" || given.length > 3) throw new TypeError('An operation is like ["add", ["visits"], 1].')
    return {op, path: pointerTo(field), value}
}

/**
 * Returns the name of the space, or undefined if the path does not lead into one.
 * @param {string} path
 */
export const spaceOf = (path) => path.match(/^\/v1\/([^/?]+)/)?.[1]

/**
 * @param {string} path
 * @param {string} name
 */
export const parameterOf = (path, name) => new URLSearchParams(path.replace(/^[^?]*/, "")).get(name)

/**
 * A URL resolves the names "." and "..", even if they are percent-encoded. The request would reach another object.
 * @param {string} path
 */
export function refuseDotNames(path) {
    if (/^\/v1(\/[^?]*)?\/(\.|%2e){1,2}([/?]|$)/i.test(path))
        throw new TypeError('A URL cannot have the key "." or "..".')
}
