// Setup: what the node's program says of its types, and what this user may do (lib/gateway/inspector_setup.hpp).
import {pathOf} from "./gateway.js"

/** @import {Gateway} from "./gateway.js" */
/** @import {Field, Structs} from "./values.js" */
/** @typedef {{space: string, type: string, field: string, cascade: boolean}} Referrer */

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

/** @type {(space: string, type: string, query: URLSearchParams) => string} */
export const tableLink = (space, type, query) => `#/objects${pathOf(space, type)}${String(query) && `?${query}`}`

export class Setup {
    #told

    /** @param {any} told */
    constructor(told) {
        this.#told = told
        this.servesJobs = Boolean(told.jobs)
    }

    /** @param {Gateway} gateway */
    static async read(gateway) {
        return new Setup(await gateway.get("inspector/setup", {exact: true}).catch(nothingIfForbidden))
    }

    /**
     * @param {string} type
     * @returns {string[][]} The fields of each index that clients may use.
     */
    indexesOf(type) {
        return memberOf(this.#told.indexes, type) ?? []
    }

    /**
     * Returns the fields of a type, with what the program says of them.
     * @param {Structs} structs
     * @param {string} space
     * @param {string} type
     * @returns {Field[]}
     */
    fieldsOf(structs, space, type) {
        return (structs.get(type) ?? []).map((field) => {
            const target = memberOf(memberOf(this.#told.references, type), field.name)?.type
            return {
                ...field,
                isIndexed: this.indexesOf(type).some((names) => names.length === 1 && names[0] === field.name),
                choices: memberOf(memberOf(this.#told.choices, type), field.name),
                format: memberOf(memberOf(this.#told.formats, type), field.name),
                linkOf: target && ((key) => objectLink(this.#spaceOf(target, space), target, key)),
            }
        })
    }

    /**
     * Returns the fields that may refer to an object.
     * @param {string} space
     * @param {string} target
     * @returns {Referrer[]}
     */
    referrersOf(space, target) {
        return Object.entries(this.#told.references ?? {}).flatMap(([type, fields]) => Object.entries(fields)
            .filter(([, to]) => to.type === target)
            .map(([field, {cascade}]) => ({space: this.#spaceOf(type, space), type, field, cascade})))
    }

    /**
     * Where the objects of a type are, seen from another object. lib/rules/places.hpp has the rule.
     * @param {string} type
     * @param {string} from
     */
    #spaceOf(type, from) {
        const own = memberOf(this.#told.sharded, from)
        if (own?.includes(type)) return from
        const other = Object.entries(this.#told.sharded ?? {}).find(([, types]) => types.includes(type))
        return other?.[0] ?? (own ? "main" : from)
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
