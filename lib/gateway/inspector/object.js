// Object: the fields of one object as they change, who has written them, and which concurrent writes lost.
import {el, seldom, setText, showAll, spanText, timeText} from "./dom.js"
import {pathOf, toJson} from "./gateway.js"
import {nameOf} from "./links.js"
import {readStructs, shapeBelow, withDates} from "./values.js"

/// Returns a string unchanged, and any other value as JSON. Long JSON is split into several lines.
function valueText(value) {
    if (typeof value === "string") return value
    const text = toJson(value)
    return text.length <= 60 ? text : toJson(value, 1)
}

/// Returns the writer and the time of a write, such as "node2, 5 s ago".
function writerText(write, names) {
    const name = names.get(write.node) ?? `node ${write.node.slice(0, 8)}`
    if (write.time == null) return name
    const age = (Date.now() - write.time) / 1000
    return `${name}, ${age < 3600 ? `${spanText(Math.max(0, age))} ago` : timeText(write.time)}`
}

/// Names the nodes that have changed a field. Used if the field shows no single write, as with a counter.
function writersText(field, names) {
    const all = [...new Set(field.writers.map((w) => names.get(w.node) ?? `node ${w.node.slice(0, 8)}`))]
    return all.length ? `changed by ${all.sort().join(", ")}` : ""
}

function writeItem() {
    const what = el("span", {class: "what"}), value = el("code"), who = el("small")
    const item = el("li", {}, what, " ", value, " ", who)
    item.show = ({write, label, names, structs, shape}) => {
        setText(what, label)
        const written = write.path.reduce((above, name) => shapeBelow(structs, above, name), shape)
        setText(value, valueText(withDates(structs, written, write.value)))
        setText(who, writerText(write, names))
        item.className = write.shown ? "" : "lost"
    }
    return item
}

/// Returns the writes to list below the value. Writes that lost are always listed. Visible writes are listed only if
/// there are several, as in a map or with siblings.
function notedWrites(field, names) {
    const several = field.writes.filter((w) => w.shown).length > 1
    return field.writes.filter((w) => !w.shown || several)
        .map((write) => ({write, names, label: [write.path.join(" / "), write.shown ? "" : "lost:"].join(" ").trim()}))
}

function fieldRow() {
    const name = el("span"), kind = el("small"), value = el("pre"), who = el("small"), writes = el("ul")
    const row = el("tr", {}, el("th", {scope: "row"}, name, " ", kind), el("td", {}, value, writes), el("td", {}, who))
    row.show = ({field, key, state, names, structs, shape}) => {
        const shown = field.writes.filter((w) => w.shown)
        const isSingle = shown.length === 1 && !shown[0].path.length
        setText(name, key)
        setText(kind, field.kind.match(/^<([^>]*)>/)?.[1] ?? shape?.type ?? "")
        setText(value, valueText(withDates(structs, shape, state)))
        value.title = shape?.time ? toJson(state) : "" // a date leaves out the parts of a second
        setText(who, isSingle ? `written by ${writerText(shown[0], names)}` : writersText(field, names))
        const noted = notedWrites(field, names).map((item) => ({...item, structs, shape}))
        showAll(writes, noted, ({write}) => [write.node, write.run, ...write.path], writeItem)
    }
    return row
}

export async function objectView({gateway, content, ended, fail}, space, type, key) {
    const title = el("h1", {tabindex: -1}, key), state = el("p", {role: "status"}, "Loading")
    const head = el("tr", {}, ["Field", "Value", "Writers"].map((t) => el("th", {scope: "col"}, t))), body = el("tbody")
    const fields = el("table", {class: "fields", "aria-label": "Fields"}, el("thead", {}, head), body)
    const note = el("p", {}, "When two nodes write a field at the same time, one write wins. ",
        "The other one is shown as lost until the field is written again.")
    const list = el("a", {href: `#/objects${pathOf(space, type)}`}, `${space} / ${type}`)
    content.append(el("p", {}, list), title, state, fields, note)
    document.title = `${key} – dunlin`

    const names = new Map()
    const node = await gateway.get("inspector/node")
    for (const one of [node, ...node.peers]) names.set(one.node, nameOf(one))
    let structs = await readStructs(gateway, space, type, ended)
    if (ended.aborted) return

    const shapeOf = (name) => structs.get(type)?.find((field) => field.name === name)
    const asked = new Set()
    /// Another node can add a field at any time. Each new name is asked for once.
    async function describeNewFields() {
        const unknown = Object.keys(last.fields).filter((name) => !shapeOf(name) && !asked.has(name))
        for (const name of unknown) asked.add(name)
        if (unknown.length) structs = await readStructs(gateway, space, type, ended)
    }

    let last = null
    function show() {
        const {value, fields: all} = last
        fields.hidden = note.hidden = value === null
        setText(state, value === null ? "This object does not exist. If somebody creates it, it appears here." : "Live")
        const inOrder = Object.keys(value ?? {}).filter((name) => all[name])
        const shown = inOrder.map((name) =>
            ({key: name, field: all[name], state: value[name], names, structs, shape: shapeOf(name)}))
        showAll(body, shown, (f) => f.key, fieldRow)
    }
    const showSoon = seldom(show)
    const stop = gateway.watch("/inspector" + pathOf(space, type, key), (now, error) => {
        if (error) return setText(state, error.detail)
        last = now
        describeNewFields().catch(fail)
        showSoon()
    }, {exact: true})
    const clock = setInterval(() => last && show(), 1000) // updates the ages, such as "5 s ago"
    ended.addEventListener("abort", () => {
        stop()
        clearInterval(clock)
    })
}
