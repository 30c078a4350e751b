// Referrers: finds the objects that refer to others.
import {canFilter} from "./fields.js"

/** @import {Model} from "./model.js" */
/** @typedef {{type: string, field: string, onErase: "cascade" | "set_none" | "protect" | "nothing"}} Referrer */

/** @type {(parent: Model, by: Referrer) => Promise<Model | null>} Null if the space has never had the type. */
export const childModel = (parent, {type}) =>
    parent.related(type).catch((error) => (error.status === 404 ? null : Promise.reject(error)))

/**
 * Queries the objects whose field has one of the keys. Throws an error for the user if the page cannot do that.
 * @type {(child: Model, name: string, keys: string[], parameters: string) => Promise<any>}
 */
export async function queryReferrers(child, name, keys, parameters) {
    const field = child.field(name), scans = !child.isIndexed(name)
    if (!field || !canFilter(field)) throw new Error("A query cannot select by this field.")
    if (scans && !await child.isSmall()) throw new Error("The type is large, and this field has no index.")
    return child.query({[`${name}__in`]: keys}, parameters + (scans ? "&scan" : ""))
}
