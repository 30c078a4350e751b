// Picker: the input for a reference. It offers objects by their labels, and has a search box if there are many.
import {afterTyping, el} from "./dom.js"
import {suggest} from "./search.js"
import {shortKey} from "./values.js"

/** @import {Input} from "./inputs.js" */
/** @import {Model} from "./model.js" */

const choicesMost = 50

/** @type {WeakMap<Model, Promise<any>>} A set of references has many pickers, which all begin with the same choices. */
const firstChoices = new WeakMap()

/** @type {(target: Model, text: string) => Promise<{choices: [string, string][], hasMore: boolean}>} */
function choicesFor(target, text) {
    if (text) return suggest(target, text, choicesMost)
    if (!firstChoices.has(target)) firstChoices.set(target, suggest(target, "", choicesMost))
    return firstChoices.get(target)
}

/** @type {(model: Model, type: string, present?: string) => Input} */
export function picker(model, type, present = "") {
    const none = new Option("–", ""), first = present && new Option(shortKey(present), present, true, true)
    const select = el("select", {}, none, first), found = el("small", {role: "status"})
    const search = el("input", {hidden: true, placeholder: `Search ${type}`, "aria-label": `Search ${type}`})
    async function offer() {
        const text = search.value
        const {choices, hasMore} = await model.related(type).then((target) => choicesFor(target, text))
            .catch(() => ({choices: [], hasMore: true})) // a user who may not list the type can still enter a key
        if (text !== search.value) return
        const isShared = (label) => choices.filter(([other]) => other === label).length > 1
        const named = choices.map(([label, key]) => [isShared(label) ? `${label} (${shortKey(key)})` : label, key])
        if (text && !named.length) named.push([`The key "${text}"`, text])
        for (const option of [...select.options]) if (option !== none && !option.selected) option.remove()
        select.append(...named.filter(([, key]) => key !== select.value).map((choice) => new Option(...choice)))
        search.hidden &&= !hasMore
        found.textContent = text && `${choices.length}${hasMore ? " or more" : ""} found`
    }
    if (first) model.related(type).then((target) => target.labels.of(present)).then((it) => (first.text = it), () => {})
    search.oninput = afterTyping(offer)
    search.onkeydown = (event) => event.key !== "Enter" // which would save the form
    offer()
    const key = () => select.value
    return {element: el("span", {class: "picker"}, select, search, found), text: key, read: key}
}
