// Search: turns the text of a search box into the parameters of a query.
import {isProse, isSecret} from "./fields.js"

/** @import {Model} from "./model.js" */
/**
 * @typedef {object} Search
 * @property {string} text
 * @property {object} [filter] Without it, only keys are searched.
 * @property {boolean} [scans]
 * @property {boolean} [isPartial] A scan may find more.
 */

const wordsMost = 5
const testsMost = 24 // keeps the URL short

/** @type {(model: Model, text: string, mayScan?: boolean) => Promise<Search>} */
export async function planSearch(model, text, mayScan = false) {
    const words = text.match(/\S+/g), byKey = {$key__startswith: text}
    const names = [...new Set([model.label, ...model.columns, ...model.fields])]
        .filter((field) => field && "RASGW".includes(field.kind[0]) && isProse(field.value) && !isSecret(field))
        .map((field) => field.name).slice(0, testsMost)
    if (!words || !names.length) return {text}
    if (mayScan || await model.isSmall()) {
        const terms = words.length <= Math.min(wordsMost, testsMost / names.length) ? words : [text.trim()]
        const anywhere = (term) => ({or: names.map((name) => ({[`${name}__icontains`]: term}))})
        return {text, filter: {or: [byKey, {and: terms.map(anywhere)}]}, scans: true}
    }
    const withWords = model.setup.searchableOf(model.type)
    const lookupOf = (name) => (withWords.includes(name) ? "search" : model.isIndexed(name) && "startswith")
    const tests = names.filter(lookupOf).map((name) => ({[`${name}__${lookupOf(name)}`]: text}))
    return {text, filter: tests.length ? {or: [byKey, ...tests]} : undefined, isPartial: true}
}

/** @param {any} error True if the node's program lacks the type, or the user may not scan it. */
export const isQueryRefused = (error) => error.status === 400 || error.status === 403

/** @type {(page: any) => {keys: string[], objects: any[], next: string | null}} For a listing or a query. */
export const asListing = ({rows, ...page}) =>
    (rows ? {...page, keys: rows.map((row) => row.key), objects: rows.map((row) => row.object)} : page)

/**
 * Returns the labels and keys of the first objects that match.
 * @type {(model: Model, text: string, limit: number) => Promise<{choices: [string, string][], hasMore: boolean}>}
 */
export async function suggest(model, text, limit) {
    const {filter, scans} = await planSearch(model, text), page = `objects&limit=${limit}`
    const byKey = () => model.get(`?prefix=${encodeURIComponent(text)}&${page}`)
    const found = filter ? model.query(filter, `${page}&total=false${scans ? "&scan" : ""}`).catch(byKey) : byKey()
    const {keys, objects, next} = asListing(await found)
    const choices = keys.map((key, n) => [model.labelOf(key, objects[n]), key])
    return {choices: choices.sort(([a], [b]) => a.localeCompare(b)), hasMore: next !== null}
}
