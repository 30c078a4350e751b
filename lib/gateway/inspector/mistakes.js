// Mistakes: says what is wrong at each field of a form that was not saved. The node names only the first mistake, so
// the page looks for the others. It never refuses a value for that: the node alone enforces the rules.
import {canFilter} from "./fields.js"
import {scalarText} from "./values.js"

/** @import {Field, Logical} from "./fields.js" */
/** @import {Model} from "./model.js" */

/** @param {any} value */
const lengthOf = (value) => [...value].length

/** @param {any} value A decimal and an infinity are strings. */
const amountOf = (value) => (typeof value === "string" ? Number(value) : value)

/** @type {Record<string, [string, (value: any, limit: any) => boolean]>} */
const limits = {
    min: ["at least", (value, limit) => amountOf(value) >= amountOf(limit)],
    max: ["at most", (value, limit) => amountOf(value) <= amountOf(limit)],
    above: ["above", (value, limit) => amountOf(value) > amountOf(limit)],
    below: ["below", (value, limit) => amountOf(value) < amountOf(limit)],
    min_length: ["length at least", (value, limit) => lengthOf(value) >= limit],
    max_length: ["length at most", (value, limit) => lengthOf(value) <= limit],
    places: ["decimal places:", (value, limit) => (value.match(/\.(\d*?)0*$/)?.[1].length ?? 0) <= limit],
}

/** @type {(type: Logical, word: string) => string} Such as "at least 18". */
export const limitText = (type, word) =>
    `${limits[word][0]} ${/length|places/.test(word) ? type.limits[word] : scalarText(type, type.limits[word])}`

/** @type {(type: Logical, value: any) => string[]} Also those of its elements and members. */
function brokenLimits(type, value) {
    if (value === null || value === undefined || value.$bytes !== undefined) return []
    const own = Object.keys(type.limits ?? {}).filter((word) => !limits[word][1](value, type.limits[word]))
    const inner = (type.inside ?? []).flatMap((part) => (part.member
        ? brokenLimits(part, value[part.member]).map((text) => `${part.member} ${text}`)
        : [...value].flatMap((element) => brokenLimits(part, element))))
    return [...own.map((word) => limitText(type, word)), ...inner]
}

/** @type {(model: Model, key: string, field: Field, values: Record<string, any>) => Promise<boolean>} */
async function isTaken(model, key, field, values) {
    const rule = model.setup.uniquenessOf(model.type, field.name) ?? (field.rules.includes("unique") && {})
    const names = [field.name, ...(rule.partners ?? [])]
    if (!rule || !canFilter(field) || names.some((name) => (values[name] ?? null) === null)) return false
    const tests = names.map((name, n) => [`${name}__${!n && rule.ignores_case ? "iexact" : "exact"}`, values[name]])
    const scans = !model.isIndexed(field.name) && await model.isSmall()
    const {rows} = await model.query(Object.fromEntries(tests), `total=false&limit=2${scans ? "&scan" : ""}`)
    return rows.some((row) => row.key !== key)
}

/**
 * A refusal begins with its field, or with the missing target of a reference. A Python program refuses with one line
 * for each field.
 * @type {(model: Model, values: Record<string, any>, refusal: string) => [string, string][]}
 */
function namedIn(model, values, refusal) {
    const beginningsOf = ({name, value}) => [
        `${model.type}.${name} `, `${model.type}.${name}:`, `"/${name}"`, `"/${name}/`,
        ...(value.target ? [`${value.target} '${values[name]}'`] : []),
    ]
    return model.fields.flatMap((field) => refusal.split("\n")
        .filter((line) => beginningsOf(field).some((one) => line.startsWith(one))).map((line) => [field.name, line]))
}

/**
 * Returns a text for each wrong field, by its name.
 * @param {Model} model
 * @param {{key: string, state: object}} object As it is without the change.
 * @param {any[][]} operations
 * @param {string} refusal What the node has said, if it was asked.
 * @returns {Promise<Map<string, string>>}
 */
export async function findMistakes(model, {key, state}, operations, refusal) {
    const written = operations.filter(([op]) => ["set", "raise", "lower"].includes(op))
    const values = {...state, ...Object.fromEntries(written.map(([, [name], value]) => [name, value]))}
    const found = new Map(namedIn(model, values, refusal)), hasty = model.hasty()
    await Promise.allSettled(written.filter(([, [name]]) => !found.has(name)).map(async ([, [name], value]) => {
        const field = model.field(name), [broken] = brokenLimits(field.value, value)
        if (broken) found.set(name, `This breaks the rule "${broken}".`)
        else if (await isTaken(hasty, key, field, values))
            found.set(name, "Another object has this value. Choose a different one.")
    }))
    return found
}
