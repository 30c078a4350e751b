// Objects: lists the spaces, the types in a space, and the objects of a type, one page at a time. A row is updated
// when its object changes.
import {el, setText} from "./dom.js"
import {pathOf, toJson} from "./gateway.js"

const rows = 50 // rows per page, because a type may have millions of objects

const isOurs = (name) => name.startsWith("dunlin")
const sorted = (names) => names.sort((a, b) => isOurs(a) - isOurs(b) || a.localeCompare(b))
const linkTo = (view, ...names) => `#/${view}${pathOf(...names)}`

function choice(label, names, chosen, linkOf) {
    const links = names.map((name) => el("a", {href: linkOf(name), "aria-current": name === chosen && "true"}, name))
    return el("nav", {class: "choice", "aria-label": label}, el("span", {}, label), links)
}

/// One object in the list: its key, and its state as it changes.
function row(gateway, space, type, key, ended) {
    const value = el("code")
    const item = el("li", {}, el("a", {href: linkTo("object", space, type, key)}, key || "(empty key)"), value)
    const stop = gateway.watch("/v1" + pathOf(space, type, key), (state, error) => {
        setText(value, error ? error.detail : state === null ? "erased" : toJson(state).slice(0, 500))
    }, {exact: true})
    ended.addEventListener("abort", stop)
    return item
}

export async function listView({gateway, content, ended, fail}, space, type) {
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

    const key = el("input", {type: "search", id: "key", placeholder: "whole key", autocomplete: "off"})
    const find = (event) => {
        event.preventDefault()
        if (key.value) location.hash = linkTo("object", space, type, key.value)
    }
    const list = el("ul", {class: "objects", "aria-label": `Objects of the type ${type}`})
    const place = el("p", {role: "status"})
    const back = el("button", {type: "button"}, "First page"), next = el("button", {type: "button"}, "Next page")
    const search = el("form", {onsubmit: find, role: "search"}, el("label", {for: "key"}, "Key "), key, " ",
        el("button", {}, "Open"))
    content.append(search, place, list, el("p", {}, back, " ", next))

    const first = `v1${pathOf(space, type)}?limit=${rows}`
    let following = null, seen = 0, page = null
    async function load(target) {
        const found = await gateway.get(target)
        if (ended.aborted) return
        page?.abort()
        page = new AbortController()
        if (target === first) seen = 0
        list.replaceChildren(...found.keys.map((name) => row(gateway, space, type, name, page.signal)))
        const count = found.keys.length
        setText(place, count ? `Objects ${seen + 1} to ${seen + count}` : "There are no objects here.")
        seen += count
        following = found.next
        back.disabled = target === first
        next.disabled = !following
    }
    ended.addEventListener("abort", () => page?.abort())
    next.onclick = () => load(following).catch(fail)
    back.onclick = () => load(first).catch(fail)
    await load(first)
}
