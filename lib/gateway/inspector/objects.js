// Objects: lets the user choose a space and a type, and search its keys by their prefix, or filter it.
import {button, el, numberText} from "./dom.js"
import {pathOf} from "./gateway.js"
import {ObjectPages} from "./object_pages.js"
import {Selection} from "./selection.js"
import {Setup} from "./setup.js"
import {readUnaskedMost, Totals} from "./totals.js"
import {readStructs} from "./values.js"

const typingPause = 200 // milliseconds after the last letter until the search starts

const isOurs = (name) => name.startsWith("dunlin")
const sorted = (names) => names.sort((a, b) => isOurs(a) - isOurs(b) || a.localeCompare(b))
const linkTo = (view, ...names) => `#/${view}${pathOf(...names)}`

function choice(label, names, chosen, linkOf) {
    const linkFor = (name) => el("a", {href: linkOf(name), "aria-current": name === chosen && "true"}, name)
    const folded = isOurs(chosen) ? [] : names.filter(isOurs)
    const more = button("dunlin's own…", () => more.replaceWith(...folded.map(linkFor)))
    return el("nav", {class: "choice", "aria-label": label}, el("span", {}, label),
        names.filter((name) => !folded.includes(name)).map(linkFor), folded.length > 0 && more)
}

/// Searches while the user types. Enter opens the object if the text is a whole key.
function searchForm({space, type, ended}, pages, prefix, fail) {
    const input = el("input", {type: "search", id: "key", value: prefix, autocomplete: "off", spellcheck: "false"})
    const open = () => input.value && (location.hash = linkTo("object", space, type, input.value))
    let timer
    async function search(opensKey) {
        clearTimeout(timer)
        if (ended.aborted) return
        const text = input.value
        // With the prefix in the address, the browser's Back button returns to this search.
        history.replaceState(null, "", linkTo("objects", space, type, ...(text ? [text] : [])))
        const keys = await pages.search(text)
        document.querySelector("main .problem")?.remove()
        if (opensKey && keys[0] === text) open()
    }
    input.oninput = () => {
        clearTimeout(timer)
        timer = setTimeout(() => search(false).catch(fail), typingPause)
    }
    const submit = (event) => {
        event.preventDefault()
        search(true).catch(fail)
    }
    return el("form", {onsubmit: submit, role: "search"}, el("label", {for: "key"}, "Key begins with "), input, " ",
        button("Open this key", open))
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

export async function listView({gateway, content, ended, fail, query}, space, type, prefix = "") {
    content.append(el("h1", {tabindex: -1}, "Objects"))
    const {spaces} = await gateway.get("v1")
    space ||= spaces.includes("main") ? "main" : spaces[0]
    content.append(choice("Space", sorted(spaces), space, (name) => linkTo("objects", name)))
    const {types} = await gateway.get("v1" + pathOf(space))
    if (!types.length) {
        content.append(el("p", {}, "This space has no types yet. A program declares them when it opens an object."))
        return
    }
    type ||= sorted(types)[0]
    content.append(choice("Type", sorted(types), type, (name) => linkTo("objects", space, name)))

    const structs = await readStructs(gateway, space, type, ended), setup = await Setup.read(gateway)
    const source = {gateway, setup, space, type, ended}
    const totals = new Totals(source, fail), selection = new Selection(source, query)
    const pages = new ObjectPages(source, selection, totals, fail)
    const search = selection.isEmpty && searchForm(source, pages, prefix, fail)
    const filters = selection.element(setup.fieldsOf(structs, space, type))
    content.append(totals.element, el("div", {class: "finding"}, search, filters), pages.element)
    if (selection.scans) await agreeToScan(content, await totals.readCount())
    await pages.start(structs, selection.isEmpty ? prefix : "")
    totals.start() // only now, because counting a large type would delay its first page
}
