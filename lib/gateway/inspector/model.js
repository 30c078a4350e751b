// Model: one type in one space, with all that the schema and the program say of it. The models of a view share a
// catalog, so each type is read once.
import {el} from "./dom.js"
import {isProse, isSecret, readField} from "./fields.js"
import {pathOf, toJson} from "./gateway.js"
import {batchesOf, Labels} from "./labels.js"
import {isOutage} from "./outage.js"
import {objectLink, Setup} from "./setup.js"
import {shortKey, valueText} from "./values.js"

/** @import {Field, Structs} from "./fields.js" */
/** @import {PatientGateway as Gateway} from "./outage.js" */
/** @typedef {Record<string, any>} State The JSON of an object. */
/** @typedef {{gateway: Gateway, setup: Setup, ended: AbortSignal, models: Map<string, Promise<Model>>}} Catalog */

export const readUnaskedMost = 10_000 // objects
const usualLabels = ["name", "title", "label", "username", "subject", "email", "slug"]
const zeros = {int: 0, unsigned: 0, double: 0, float: 0, duration: 0, time: 0, date: 0, decimal: "0", bool: false}

/** @param {Field} field JSON has null both for "no value" and for "never written", which reads as the default. */
const isAmbiguous = (field) => field.value.isOptional && (field.default ?? null) !== null && !isSecret(field)

export class Model {
    /** @type {Structs} */
    structs = new Map()
    /** @type {Field[]} */
    fields = []
    /** @type {Field[]} Also the earlier types of fields, with names such as "age:Rs". */
    stored = []
    /** @type {Field | undefined} */
    label
    /** @type {Field[]} */
    columns = []
    showsKey = false
    labels = new Labels(this)
    #catalog
    /** @type {Promise<number> | undefined} */
    #size
    /** @type {Map<string, Set<string>>} For each ambiguous field, the keys of the objects that read a value. */
    #withValue = new Map()

    /**
     * @param {Catalog} catalog
     * @param {string} space
     * @param {string} type
     */
    constructor(catalog, space, type) {
        this.#catalog = catalog
        this.gateway = catalog.gateway
        this.setup = catalog.setup
        this.ended = catalog.ended
        this.space = space
        this.type = type
        this.path = `/v1${pathOf(space, type)}`
    }

    /** @type {(view: {gateway: Gateway, ended: AbortSignal, setup?: Setup}, ...names: string[]) => Promise<Model>} */
    static async read({gateway, ended, setup}, space, type) {
        const catalog = {gateway, ended, setup: setup ?? await Setup.read(gateway), models: new Map()}
        return new Model(catalog, space, type).describe()
    }

    /** @type {(type: string) => Promise<Model>} The type at the other end of a reference. */
    related(type) {
        const {models} = this.#catalog, space = this.setup.spaceOf(type, this.space), path = pathOf(space, type)
        if (!models.has(path)) models.set(path, new Model(this.#catalog, space, type).describe())
        return models.get(path)
    }

    /** A model remembers the defaults of one list of objects, so each table needs its own. */
    copy() {
        return Object.assign(new Model(this.#catalog, this.space, this.type), this)
    }

    /** A copy whose reads fail in an outage. A change that waited for them could come long after its click. */
    hasty() {
        const gateway = this.gateway.hasty, catalog = {...this.#catalog, gateway, models: new Map()}
        return Object.assign(new Model(catalog, this.space, this.type), this, {gateway})
    }

    /** Reads the fields. Another node can add one at any time. */
    async describe() {
        const {fields} = await this.get("?fields"), view = this.setup.viewOf(this.type)
        const fieldOf = (type) => (told) => readField({description: this.setup.descriptionOf(type, told.name), ...told})
        this.structs = new Map(Object.entries(fields).map(([name, all]) => [name, all.map(fieldOf(name))]))
        this.stored = this.structs.get(this.type) ?? []
        this.fields = this.stored.filter(({name}) => !this.stored.some((other) => name.startsWith(`${other.name}:`)))
        for (const {name, value} of this.fields) value.target = this.setup.targetOf(this.type, name) ?? value.target
        const open = this.fields.filter((field) => !isSecret(field))
        const texts = open.filter((field) => "RA".includes(field.kind[0]) && isProse(field.value))
        const named = (names, among) => names.flatMap((name) => among.filter((field) => field.name === name))
        this.label = named([view.label], open)[0] ?? named(usualLabels, texts)[0] ??
            texts.find((field) => field.rules.includes("unique"))
        this.columns = (view.columns.length ? named(view.columns, open) : open).filter((field) => field !== this.label)
        this.showsKey = Boolean(this.label) && !view.columns.length
        return this
    }

    /** @param {string} rest What follows the path of the type. */
    get(rest) {
        return this.gateway.get(this.path + rest, {signal: this.ended})
    }

    /** @type {(filter: object, parameters: string) => Promise<any>} */
    query(filter, parameters) {
        return this.get(`?filter=${encodeURIComponent(toJson(filter))}&${parameters}`)
    }

    /** Whether the page may read all objects without asking the user. */
    async isSmall() {
        const unknown = (error) => (isOutage(error) ? Promise.reject(error) : Infinity)
        return await (this.#size ??= this.get("?count").then(({count}) => count, unknown)) <= readUnaskedMost
    }

    /** @param {string} name */
    field(name) {
        return this.stored.find((field) => field.name === name)
    }

    /** @param {string} name */
    isIndexed(name) {
        return this.setup.indexesOf(this.type).some((names) => names.length === 1 && names[0] === name)
    }

    /** @param {string[]} keys Prepares reading() for these objects. Unlike JSON, a query sees defaults. */
    async readDefaults(keys) {
        for (const {name} of this.fields.filter(isAmbiguous)) {
            const ask = (some) => this.query({$key__in: some, [`${name}__isnull`]: false}, "total=false")
            await Promise.all(batchesOf(keys).map(ask)).then(
                (pages) => this.#withValue.set(name, new Set(pages.flatMap(({rows}) => rows.map((row) => row.key)))),
                () => this.#withValue.delete(name))
        }
    }

    /** @type {(key: string, state: State, field: Field) => {value: any, note?: string}} What the program reads. */
    reading(key, state, field) {
        const value = Object.hasOwn(state, field.name) ? state[field.name] : null
        if (value !== null || isSecret(field) || !"RXN".includes(field.kind[0])) return {value}
        if (isAmbiguous(field)) {
            const known = this.#withValue.get(field.name)
            if (!known) return {value: field.default, note: "default, or no value"}
            if (!known.has(key)) return {value}
        }
        const usual = field.default ?? (field.value.isOptional ? undefined : zeros[field.value.name])
        return usual === undefined ? {value} : {value: usual, note: "default"}
    }

    /** @type {(key: string, state?: State | null) => string} */
    labelOf(key, state) {
        const value = this.label && state ? this.reading(key, state, this.label).value : null
        return (value !== null && valueText(this, this.label, value).trim()) || shortKey(key)
    }

    /** @type {(type: string, key: string) => HTMLElement} It shows the key until the label has arrived. */
    linkTo(type, key) {
        const href = objectLink(this.setup.spaceOf(type, this.space), type, key)
        const link = el("a", {href, title: key}, shortKey(key))
        this.related(type).then((target) => target.labels.of(key)).then((label) => (link.textContent = label), () => {})
        return link
    }
}
