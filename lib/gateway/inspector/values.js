// Values: shows the value of a field as its logical type asks: a date as a date, and a reference as a link.
import {el, numberText, timeText} from "./dom.js"
import {elementOf, isSecret, isSet, keyTypeOf, membersOf} from "./fields.js"
import {toJson} from "./gateway.js"
import {dateText, durationText, msOf, msOfDate, second} from "./times.js"

/** @import {Field, Logical} from "./fields.js" */
/** @import {Model} from "./model.js" */
/** @typedef {string | {target: string, key: string}} Part A piece of text, or a reference. */

const briefMost = 200 // characters
const elementsMost = {brief: 5, whole: 1000}
const nothing = "–"

/** @param {unknown} value Gives a short text, for a cell of a table. */
export function briefText(value) {
    const text = typeof value === "string" ? value : toJson(value)
    return text.length > briefMost ? `${text.slice(0, briefMost)}…` : text
}

/** @param {string} key Keeps only the end of a UUID, because those that dunlin makes begin with the time. */
export const shortKey = (key) => key.replace(/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{4}(?=[\da-f]{8}$)/, "…")

/** @type {(type: Logical, value: any) => string} For a value without parts. */
export function scalarText({name, choices, limits}, value) {
    if (value === null || value === undefined) return nothing
    if (typeof value === "object") return value.$bytes === undefined ? toJson(value) : bytesLine(atob(value.$bytes))
    const text = String(value), chosen = choices?.find(([, one]) => String(one) === text) // the key of a map is text
    if (chosen) return chosen[0]
    if (name === "bool") return text === "true" ? "yes" : "no"
    if (name === "decimal" && limits?.places)
        return text.replace(/^(-?\d+)\.?(\d*)$/, (_, whole, rest) => `${whole}.${rest.padEnd(limits.places, "0")}`)
    if (!/^-?\d+$/.test(text)) return text
    if (name === "duration") return durationText(BigInt(text))
    if (name === "date") return dateText(msOfDate(value))
    return name === "time" ? timeText(msOf(value)) : name === "deadline" ? timeText(Number(value)) : text
}

/** @param {string} bytes One character for each byte. */
export const hexOf = (bytes) => Array.from(bytes, (one) => one.charCodeAt(0).toString(16).padStart(2, "0")).join(" ")

/** @param {string} bytes */
const bytesLine = (bytes) =>
    `${hexOf(bytes.slice(0, briefMost))}${bytes.length > briefMost ? " …" : ""} (${numberText(bytes.length)} B)`

/** @type {(value?: Logical) => Field} */
export const fieldHolding = (value = {name: "any"}) => ({name: "", kind: "R", value, keys: [], rules: []})

/** @type {(model: Model, field: Field, name: string) => Field} A member or an element. */
export function fieldBelow(model, field, name) {
    const members = membersOf(model.structs, field), {inside} = field.value
    if (members) return members.find((one) => one.name === name) ?? fieldHolding()
    if ("MLSGWV".includes(field.kind[0])) return elementOf(field) ?? fieldHolding(field.value)
    return fieldHolding(inside?.find((one) => (one.member ?? name) === name))
}

/** @type {(ns: number | bigint) => string[]} A filter on a set compares exactly, so its times hide no fraction. */
function fractionOf(ns) {
    const fraction = (BigInt(ns) % second + second) % second
    return fraction ? [` + ${durationText(fraction)}`] : []
}

/** @type {(model: Model, field: Field, value: any, isBrief: boolean, isInner?: boolean) => Part[]} */
function partsOf(model, field, value, isBrief, isInner = false) {
    if (isSecret(field)) return [value === null ? nothing : "(secret)"]
    if (value === null && !field.value.isOptional) value = field.default ?? null
    if (field.value.target && typeof value === "string")
        return [value ? {target: field.value.target, key: value} : nothing]
    if (value === null || typeof value !== "object" || typeof value.$bytes === "string")
        return [(isBrief ? briefText : String)(scalarText(field.value, value))]
    const isList = Array.isArray(value), all = Object.keys(value), most = elementsMost[isBrief ? "brief" : "whole"]
    const nameOf = (name) =>
        (field.kind[0] === "M" ? partsOf(model, fieldHolding(keyTypeOf(field)), name, true) : [name])
    const between = isBrief || isInner || (isList && typeof value[0] !== "object") ? ", " : "\n"
    const parts = all.slice(0, most).flatMap((name) => [
        between, ...(isList ? [] : [...nameOf(name), ": "]),
        ...partsOf(model, fieldBelow(model, field, name), value[name], isBrief, true),
        ...(isSet(field) && field.value.name === "time" ? fractionOf(value[name]) : []),
    ]).slice(1)
    if (all.length > most) parts.push(` and ${numberText(all.length - most)} more`)
    return !isInner ? parts : isList ? ["[", ...parts, "]"] : ["{", ...parts, "}"]
}

/** @type {(model: Model, field: Field, value: unknown) => string} One short line, with keys for references. */
export const valueText = (model, field, value) =>
    briefText(partsOf(model, field, value, true).map((part) => part.key ?? part).join(""))

/** @type {WeakMap<HTMLElement, string>} */
const lastShown = new WeakMap()

/**
 * Leaves the element alone if it would show the same, so that the user's selection is kept.
 * @param {HTMLElement} element
 * @param {Model} model
 * @param {Field} field
 * @param {{value: unknown, note?: string}} reading
 */
export function showValue(element, model, field, {value, note}, isBrief = true) {
    const parts = partsOf(model, field, value, isBrief), shown = JSON.stringify([parts, note])
    if (lastShown.get(element) === shown) return
    lastShown.set(element, shown)
    const nodes = parts.map((part) => (part.target ? model.linkTo(part.target, part.key) : part))
    element.replaceChildren(...nodes, note ? el("small", {}, ` (${note})`) : "")
    element.classList.toggle("quiet", Boolean(note) || value === null || isSecret(field))
}
