// Fields: reads what the schema says of a field. crdt/type/description_reader.hpp has the grammar of a description.
import {parseJson} from "./gateway.js"

/**
 * @typedef {object} Logical What a value means, as in crdt/type/logical_type.hpp. An expiry holds a "deadline".
 * @property {string} name
 * @property {boolean} [isOptional]
 * @property {Logical[]} [inside] The element of a vector, or the members of a struct.
 * @property {string} [member] Its name in a struct.
 * @property {[string, unknown][]} [choices] Names and values.
 * @property {Record<string, any>} [limits] Such as `min` and `places`.
 * @property {string} [target] The type whose key it is.
 */
/**
 * @typedef {object} Field
 * @property {string} name
 * @property {string} kind As in lib/space/core/schema/shapes.hpp.
 * @property {Logical} value The type of its one value, or of its elements.
 * @property {Logical[]} keys Of its maps, from the outside.
 * @property {string[]} rules Such as "required" and "secret".
 * @property {unknown} [default]
 * @property {string} [key] The logical type of the keys of its objects.
 */
/** @typedef {Map<string, Field[]>} Structs The fields of a type and of the structs inside it, by their names. */

const limitWords = ["min", "max", "above", "below", "min_length", "max_length", "places"]
const namesOfKinds = {
    i: "int", u: "unsigned", b: "bool", d: "double", n: "decimal", s: "string", y: "bytes", v: "struct",
    C: "int", B: "int", F: "bool", D: "bool", A: "string", E: "deadline",
}

class DescriptionReader {
    #tokens

    /** @param {string} text */
    constructor(text) {
        this.#tokens = (text.match(/"(?:[^"\\]|\\.)*"|[<>(){}[\],:]|[^\s"<>(){}[\],:]+/g) ?? []).reverse()
    }

    /** @returns {Partial<Field>} */
    field() {
        const keys = [], rules = []
        for (; this.#take("key"); this.#take(",")) keys.push(this.#logical())
        const value = this.#logical()
        while (this.#tokens.length && !this.#take("=")) rules.push(this.#tokens.pop())
        return {keys, value, rules, default: this.#tokens.length ? this.#json() : undefined}
    }

    /** @param {string} token */
    #take(token) {
        return this.#tokens.at(-1) === token && Boolean(this.#tokens.pop())
    }

    #json() {
        let text = "", depth = 0
        do {
            const token = this.#tokens.pop()
            depth += Number("[{".includes(token)) - Number("]}".includes(token))
            text += token
        } while (depth && this.#tokens.length)
        return parseJson(text)
    }

    /** @type {<T>(end: string, read: () => T) => T[]} */
    #list(end, read) {
        const all = [read()]
        while (this.#take(",")) all.push(read())
        this.#take(end)
        return all
    }

    #choice() {
        const first = this.#json()
        return [String(first), this.#take(":") ? this.#json() : first]
    }

    /** @returns {Logical} */
    #logical() {
        const type = {name: this.#tokens.pop(), limits: {}}
        const inner = () =>
            (type.name === "struct" ? {member: this.#tokens.pop(), ...this.#logical()} : this.#logical())
        if (this.#take("<")) type.inside = this.#list(">", inner)
        if (this.#take("choices") && this.#take("(")) type.choices = this.#list(")", () => this.#choice())
        while (limitWords.includes(this.#tokens.at(-1))) type.limits[this.#tokens.pop()] = this.#json()
        if (this.#take("target")) type.target = this.#json()
        if (this.#take("model")) this.#json()
        return type.name === "variant" ? {name: "any", ...type.inside?.[0], isOptional: true} : type
    }
}

/** @param {string} kind Gives the kind of the elements of a map or of a list of fields, and otherwise nothing. */
const childKind = (kind) => kind.match(/^[ML][a-z]?(?:<[^>]*>)?(.*)/s)?.[1]

/** @type {(told: any) => Logical} For a field without a description. */
function logicalOfKind({kind, inner, time, times}) {
    while (childKind(kind)) kind = childKind(kind)
    const of = (letter) => ({name: letter === "i" && (time || times) ? "time" : (namesOfKinds[letter] ?? "any")})
    if (kind[0] in namesOfKinds || kind[0] === "{") return of(kind[0])
    if (kind[1] === "a") return {...of(inner === "y" ? "" : inner), isOptional: true}
    return kind[1] === "y" && inner ? {name: "vector", inside: [of(inner === "y" ? "" : inner)]} : of(kind[1])
}

/** @type {(told: any) => Field} Takes one field of the response to `?fields`. */
export function readField(told) {
    const {name, kind, key, unique, description} = told
    const said = description ? new DescriptionReader(description).field() : {}
    const value = said.value && said.value.name !== "any" ? said.value : logicalOfKind(told)
    return {name, kind, key, keys: [], rules: unique ? ["unique"] : [], ...said, value}
}

/** @type {(field: Field) => Field | undefined} An element of a map, or of a list of fields. */
export const elementOf = (field) => (childKind(field.kind)
    ? {...field, kind: childKind(field.kind), keys: field.keys.slice(Number(field.kind[0] === "M"))} : undefined)

/** @type {(map: Field) => Logical} */
export const keyTypeOf = (map) => map.keys[0] ?? {name: namesOfKinds[map.kind[1]] ?? "any"}

/** @type {(structs: Structs, field: Field) => Field[] | undefined} Nothing, unless it is a struct of fields. */
export const membersOf = (structs, {kind}) => (kind[0] === "{" ? (structs.get(kind.slice(1, -1)) ?? []) : undefined)

/** @param {Field} field */
export const isSecret = (field) => field.rules.includes("secret")

/** @param {Field} field */
export const isSet = (field) => "SGW".includes(field.kind[0])

/** @param {Logical} type */
export const isScalar = (type) => !["any", "bytes", "json", "struct", "vector"].includes(type.name)

/** @param {Logical} type */
export const isProse = (type) => type.name === "string" && !type.target && !type.choices

/** @param {Field} field */
export const hasOrder = (field) => "CBFDRXN".includes(field.kind[0]) && isScalar(field.value) && !isSecret(field)

/** @param {Field} field */
export const canFilter = (field) => hasOrder(field) || (isSet(field) && isScalar(field.value) && !isSecret(field))

/** @type {(type: Logical) => string} */
function logicalText({name, isOptional, inside, choices, target}) {
    const words = {
        int: "integer", unsigned: "integer", digits: "integer", double: "number", float: "number", bool: "yes or no",
        uuid: "UUID", json: "JSON", any: "value", vector: inside ? `list of ${logicalText(inside[0])}` : "list",
    }
    return (isOptional ? "optional " : "") + (target ?? (choices ? "choice" : (words[name] ?? name)))
}

/** @type {(field: Field) => string} Such as "optional date" or "set of User". */
export function typeText(field) {
    const {kind} = field, element = elementOf(field), held = element ? typeText(element) : logicalText(field.value)
    if (isSet(field)) return `set of ${held}`
    return {
        "{": kind.slice(1, -1), C: "counter", B: "bounded counter", A: "text", E: "expiry", L: `list of ${held}`,
        M: `map from ${logicalText(keyTypeOf(field))} to ${held}`, X: `greatest ${held}`, N: `least ${held}`,
        V: `siblings of ${held}`, P: `present ${held}`, T: `ephemeral ${held}`,
    }[kind[0]] ?? held
}
