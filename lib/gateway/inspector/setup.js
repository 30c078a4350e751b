// Setup: what the node's program says of its types, and what this user may do (lib/gateway/inspector_setup.hpp).
import {pathOf} from "./gateway.js"

/** @import {Gateway} from "./gateway.js" */
/** @import {Referrer} from "./referrers.js" */

const wishesMost = 100 // in one request, so that its URL stays short

/** @type {(object: any, name: string) => any} A type may have the name "constructor". */
const memberOf = (object, name) => (object && Object.hasOwn(object, name) ? object[name] : undefined)

/** @param {any} error */
function nothingIfForbidden(error) {
    if (error.status !== 403) throw error
    return {}
}

/** @type {(space: string, type: string, key: string) => string} */
export const objectLink = (space, type, key) => `#/object${pathOf(space, type, key)}`

/** @param {string[][]} parameters */
const queryOf = (parameters) => (parameters.length ? `?${new URLSearchParams(parameters)}` : "")

/** @type {(space: string, type: string, parameters?: string[][], search?: string) => string} */
export const tableLink = (space, type, parameters = [], search = "") =>
    `#/objects${pathOf(space, type)}${search && pathOf(search)}${queryOf(parameters)}`

/** @type {(space: string, type: string, references?: string[][]) => string} */
export const createLink = (space, type, references = []) => `#/add${pathOf(space, type)}${queryOf(references)}`

export class Setup {
    #told

    /** @param {any} told */
    constructor(told) {
        this.#told = told
        this.servesJobs = Boolean(told.jobs)
    }

    /** @param {Gateway} gateway */
    static async read(gateway) {
        return new Setup(await gateway.get("inspector/setup").catch(nothingIfForbidden))
    }

    /**
     * @param {string} type
     * @returns {string[][]} The fields of each index that clients may use.
     */
    indexesOf(type) {
        return memberOf(this.#told.indexes, type) ?? []
    }

    /** @type {(type: string) => string[]} The fields whose words have an index. */
    searchableOf(type) {
        return memberOf(this.#told.searchable, type) ?? []
    }

    /** @type {(type: string, field: string) => {ignores_case: boolean, partners: string[]} | undefined} */
    uniquenessOf(type, field) {
        return memberOf(memberOf(this.#told.unique, type), field)
    }

    /** @type {(type: string) => {label: string, columns: string[]}} */
    viewOf(type) {
        return memberOf(this.#told.views, type) ?? {label: "", columns: []}
    }

    /** @type {(space: string) => string[]} Types that the program has for the space, perhaps without any object yet. */
    typesOf(space) {
        return (space === "main" && this.#told.classes) || []
    }

    /** @type {(type: string, field: string) => string | undefined} */
    targetOf(type, field) {
        return memberOf(memberOf(this.#told.references, type), field)?.type
    }

    /** @type {(type: string, field: string) => string | undefined} For a field that has none in `?fields`. */
    descriptionOf(type, field) {
        return memberOf(memberOf(this.#told.descriptions, type), field)
    }

    /** @type {(target: string) => Referrer[]} The fields that may refer to an object of this type. */
    referrersOf(target) {
        return Object.entries(this.#told.references ?? {}).flatMap(([type, fields]) => Object.entries(fields)
            .filter(([, to]) => to.type === target).map(([field, to]) => ({type, field, onErase: to.on_erase})))
            .sort((a, b) => a.type.localeCompare(b.type) || a.field.localeCompare(b.field))
    }

    /** @type {(type: string) => string[]} */
    shardedSpacesOf(type) {
        return Object.entries(this.#told.sharded ?? {}).flatMap(([name, types]) => (types.includes(type) ? [name] : []))
    }

    /**
     * Where the objects of a type are, seen from another object. lib/service/rules/places.hpp has the rule.
     * @param {string} type
     * @param {string} from
     */
    spaceOf(type, from) {
        const own = memberOf(this.#told.sharded, from)
        if (own?.includes(type)) return from
        return this.shardedSpacesOf(type)[0] ?? (own ? "main" : from)
    }
}

/**
 * Returns the names of the wishes that this user may have.
 * @param {Gateway} gateway
 * @param {Record<string, string>} about An object, or a queue.
 * @param {[string, string][]} wishes
 * @returns {Promise<Set<string>>}
 */
export async function readRights(gateway, about, wishes) {
    const all = []
    for (let first = 0; first < wishes.length; first += wishesMost) {
        const query = new URLSearchParams([...Object.entries(about), ...wishes.slice(first, first + wishesMost)])
        const {allowed = []} = await gateway.get(`inspector/rights?${query}`).catch(nothingIfForbidden)
        all.push(...allowed)
    }
    return new Set(all)
}
