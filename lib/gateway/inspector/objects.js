// Objects: lets the user choose a space and a type, and search its keys by their prefix.
import {el} from "./dom.js"
import {pathOf} from "./gateway.js"
import {ObjectPages} from "./object_pages.js"
import {Totals} from "./totals.js"

const typingPause = 200 // milliseconds after the last letter until the search starts

const isOurs = (name) => name.startsWith("dunlin")
const sorted = (names) => names.sort((a, b) => isOurs(a) - isOurs(b) || a.localeCompare(b))
const linkTo = (view, ...names) => `#/${view}${pathOf(...names)}`

function choice(label, names, chosen, linkOf) {
    const links = names.map((name) => el("a", {href: linkOf(name), "aria-current": name === chosen && "true"}, name))
    return el("nav", {class: "choice", "aria-label": label}, el("span", {}, label), links)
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
        el("button", {type: "button", onclick: open}, "Open this key"))
}

export async function listView({gateway, content, ended, fail}, space, type, prefix = "") {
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

    const source = {gateway, space, type, ended}
    const totals = new Totals(source, fail)
    const pages = new ObjectPages(source, totals, fail)
    content.append(totals.element, searchForm(source, pages, prefix, fail), pages.element)
    await pages.start(prefix)
    totals.start() // only now, because counting a large type would delay its first page
}
