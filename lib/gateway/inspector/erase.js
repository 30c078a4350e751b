// Erase: says what goes with some objects, asks, and erases them. The node enforces the rules; this is a preview.
import {confirmThen} from "./confirm.js"
import {el, numberText} from "./dom.js"
import {pathOf} from "./gateway.js"
import {batchesOf} from "./labels.js"
import {childModel, queryReferrers} from "./referrers.js"

/** @import {Model} from "./model.js" */
/** @import {Referrer} from "./referrers.js" */
/** @typedef {Referrer & {keys: Set<string>, isPartial?: boolean, problem?: string}} Effect */

const keysMost = 1000 // for each field that refers
const queriesMost = 200
const namedMost = 5
const headings = {
    protect: "Prevent the erase", cascade: "Erased too", set_none: "Kept, with the reference cleared",
    nothing: "Kept, with a reference that leads nowhere",
}

/** @type {(model: Model, keys: string[]) => Promise<Effect[]>} Follows the cascades, also in circles. */
async function effectsOf(model, keys) {
    const effects = new Map(), erased = new Set(keys.map((key) => pathOf(model.type, key)))
    const isSpared = (type) => (key) => !erased.has(pathOf(type, key))
    const todo = [{parent: model, gone: keys, isPartial: false}]
    let queries = 0
    async function follow(effect, {parent, gone, isPartial}) {
        const child = await childModel(parent, effect), found = [], wasPartial = effect.isPartial
        if (!child) return
        effect.isPartial ||= isPartial || model.setup.shardedSpacesOf(child.type).length > 1 // only one is searched
        for (const some of batchesOf(gone)) {
            const room = keysMost - effect.keys.size
            const page = room > 0 && ++queries <= queriesMost &&
                await queryReferrers(child, effect.field, some, `total=false&limit=${room}`).catch((error) => {
                    effect.problem = error.message
                    return {} // the cascade goes on below the objects that cannot be listed
                })
            effect.isPartial ||= page.next !== null
            for (const key of (page.rows ?? []).map((row) => row.key).filter(isSpared(child.type))) {
                effect.keys.add(key)
                found.push(key)
            }
        }
        if (effect.onErase !== "cascade") return
        for (const key of found) erased.add(pathOf(child.type, key))
        if (found.length || effect.isPartial !== wasPartial) todo.push({...effect, parent: child, gone: found})
    }
    for (const step of todo)
        for (const by of model.setup.referrersOf(step.parent.type)) {
            const name = pathOf(by.type, by.field)
            const effect = effects.get(name) ?? {...by, keys: new Set(), isPartial: false}
            effects.set(name, effect)
            await follow(effect, step).catch((error) => (effect.problem = error.message))
        }
    for (const effect of effects.values())
        if (effect.onErase !== "cascade") effect.keys = new Set([...effect.keys].filter(isSpared(effect.type)))
    return [...effects.values()].filter((effect) => effect.keys.size || effect.isPartial || effect.problem)
}

/** @type {(model: Model, type: string, keys: string[]) => HTMLElement} */
const someLinks = (model, type, keys) => el("ul", {class: "named"},
    keys.slice(0, namedMost).map((key) => el("li", {}, model.linkTo(type, key))),
    keys.length > namedMost && el("li", {}, `and ${numberText(keys.length - namedMost)} more`))

/** @type {(model: Model, effect: Effect) => HTMLElement} */
function effectElement(model, {type, field, onErase, keys, isPartial, problem}) {
    const count = !keys.size ? "an unknown number of"
        : (isPartial || problem ? "at least " : "") + numberText(keys.size)
    const text = `${headings[onErase]}: ${count} ${type} (by ${field})`
    return el("div", {}, el("h3", {class: onErase === "protect" && "error"}, text),
        problem && el("small", {}, problem), someLinks(model, type, [...keys]))
}

/** @type {(model: Model, left: Set<string>, isWanted: () => boolean) => Promise<void>} Removes the erased keys. */
async function eraseAll(model, left, isWanted) {
    const wanted = left.size
    let before, refusal
    do { // one of them may protect another
        before = left.size
        for (const key of left) {
            if (!isWanted()) return
            const error = await model.gateway.erase(model.path + pathOf(key)).catch((thrown) => thrown)
            if (!error || error.status === 404) left.delete(key) // a cascade may have been faster
            else if (error.status === 403 || error.status === 409) refusal = `"${key}" was not erased: ${error.message}`
            else throw new Error(`Erased ${wanted - left.size} of ${wanted}, and perhaps "${key}": ${error.message}`)
        }
    } while (left.size && left.size < before)
    if (left.size) throw new Error(`Erased ${wanted - left.size} of ${wanted}. ${refusal}`)
}

/**
 * @param {Model} model
 * @param {string[]} keys
 * @param {{erased: () => void, tried?: () => void}} events `tried` also follows an erase that was refused or cancelled.
 */
export function askToErase(model, keys, {erased, tried}) {
    const preview = el("div", {role: "status"}, "Looking for related objects…"), order = Object.keys(headings)
    const isAllowed = effectsOf(model.hasty(), keys).then((effects) => {
        effects.sort((a, b) => order.indexOf(a.onErase) - order.indexOf(b.onErase))
        const isProtected = effects.some((effect) => effect.onErase === "protect" && effect.keys.size)
        const advice = isProtected ? "First change or erase the objects that prevent it." : "You cannot undo this."
        preview.replaceChildren(...effects.map((effect) => effectElement(model, effect)), el("p", {}, advice))
        return !isProtected
    })
    const [question, verb] = keys.length === 1 ? [`Erase this ${model.type}?`, "Yes, erase it"]
        : [`Erase ${keys.length} objects of the type ${model.type}?`, "Yes, erase them"]
    const left = new Set(keys), details = [someLinks(model, model.type, keys), preview]
    confirmThen({question, verb, details, isAllowed},
        (isWanted) => eraseAll(model, left, isWanted).then(erased).finally(tried))
}
