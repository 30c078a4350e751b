// Objects: lets the user choose a space and a type, and search or filter its objects.
import {afterTyping, button, el, numberText} from "./dom.js"
import {formFields, newKey, rightsFor} from "./form.js"
import {pathOf} from "./gateway.js"
import {Model, readUnaskedMost} from "./model.js"
import {ObjectPages} from "./object_pages.js"
import {Selection} from "./selection.js"
import {createLink, objectLink, Setup} from "./setup.js"
import {Totals} from "./totals.js"

const isOurs = (name) => name.startsWith("dunlin")
const sorted = (names) => names.sort((a, b) => isOurs(a) - isOurs(b) || a.localeCompare(b))
const linkTo = (...names) => `#/objects${pathOf(...names)}`

function choice(label, names, chosen, linkOf) {
    const linkFor = (name) => el("a", {href: linkOf(name), "aria-current": name === chosen && "true"}, name)
    const folded = isOurs(chosen) ? [] : names.filter(isOurs)
    const more = button("dunlin's own…", () => more.replaceWith(...folded.map(linkFor)))
    return el("nav", {class: "choice", "aria-label": label}, el("span", {}, label),
        names.filter((name) => !folded.includes(name)).map(linkFor), folded.length > 0 && more)
}

/// Searches while the user types. Enter opens the object if the text is a whole key.
function searchForm(model, selection, pages, fail) {
    const input = el("input", {type: "search", id: "key", value: selection.search, autocomplete: "off",
        spellcheck: "false", placeholder: `Search ${model.type}`, "aria-label": "Search"})
    async function search() {
        if (model.ended.aborted) return
        selection.search = input.value
        history.replaceState(null, "", selection.link()) // so the browser's Back button returns to this search
        await pages.search(input.value)
        document.querySelector("main .problem")?.remove()
    }
    input.oninput = afterTyping(() => search().catch(fail))
    const submit = (event) => {
        event.preventDefault()
        const key = input.value, link = objectLink(model.space, model.type, key)
        const open = () => key === input.value && (location.hash = link) // the answer may have waited for the node
        if (key) model.get(pathOf(key)).then(open, search).catch(fail)
    }
    return el("form", {onsubmit: submit, role: "search"}, input)
}

/// Waits until the user has agreed to a selection for which the node must read a large type.
async function agreeToScan(content, count) {
    if (count <= readUnaskedMost) return
    const question = el("p", {}, "No index covers this filter and order. ")
    await new Promise((agreed) => {
        question.append(button(`Read all ${numberText(count)} objects`, agreed))
        content.append(question)
    })
    question.remove()
}

export async function listView({gateway, content, ended, fail, query}, space, type, search = "") {
    const title = el("h1", {tabindex: -1}, type || "Objects"), heading = el("div", {class: "heading"}, title)
    const side = el("aside"), list = el("div", {}, heading)
    content.append(el("div", {class: "browser"}, side, list))
    const [{spaces}, setup] = await Promise.all([gateway.get("v1"), Setup.read(gateway)])
    space ||= spaces.includes("main") ? "main" : spaces[0]
    side.append(choice("Spaces", sorted(spaces), space, linkTo))
    const types = sorted([...new Set([...(await gateway.get("v1" + pathOf(space))).types, ...setup.typesOf(space)])])
    if (!types.length) {
        list.append(el("p", {}, "This space has no types yet. A program declares them when it opens an object."))
        return
    }
    title.textContent = type ||= types[0]
    side.append(choice("Types", types, type, (name) => linkTo(space, name)))

    const model = await Model.read({gateway, ended, setup}, space, type), rights = await rightsFor(model, newKey(model))
    if (formFields(model, rights).length)
        heading.append(el("a", {class: "button main", href: createLink(space, type)}, `Add ${type}`))
    const totals = new Totals(model, fail), selection = Object.assign(new Selection(model, query), {search})
    const pages = new ObjectPages(model, selection, totals, fail, rights.has("erase"))
    const finding = el("div", {class: "finding"}, searchForm(model, selection, pages, fail), selection.elements())
    list.append(finding, pages.element)
    if (selection.scans) await agreeToScan(list, await totals.readCount())
    await pages.start()
    list.append(totals.element)
    totals.start(() => pages.showPlace()) // only now, because counting a large type would delay its first page
}
