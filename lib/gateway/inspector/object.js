// Object: the fields of one object as they change, who has written them, and which concurrent writes lost. A user who
// may write can change the fields, and erase the object.
import {confirmThen} from "./confirm.js"
import {button, el, seldom, setText, showAll, spanText, timeText} from "./dom.js"
import {actionsOf, editor} from "./editor.js"
import {pathOf, toJson} from "./gateway.js"
import {nameOf} from "./links.js"
import {isMounted} from "./mount.js"
import {repeat} from "./repeat.js"
import {readRights, Setup, tableLink} from "./setup.js"
import {readStructs, shapeBelow, showValue, withDates} from "./values.js"

const unknownWriters = {kind: "", writers: [], writes: []}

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

/// A row lasts as long as its field, and show() never touches the inputs. So an edit survives changes of the object.
function fieldRow(save) {
    const name = el("span"), kind = el("small"), value = el("pre"), who = el("small"), writes = el("ul")
    let form = null, editable
    function close() {
        form?.remove()
        form = null
        edit.hidden = false
        edit.focus()
    }
    const edit = button("Edit", () => {
        writes.after((form = editor(editable, save, close)))
        edit.hidden = true
        form.querySelector("label > *")?.focus()
    })
    const control = el("td", {class: "number"})
    const row = el("tr", {}, el("th", {scope: "row"}, name, " ", kind), el("td", {}, value, writes), el("td", {}, who),
        control)
    row.show = ({field, key, state, names, structs, shape, mayChange}) => {
        const shown = field.writes.filter((w) => w.shown)
        const isSingle = shown.length === 1 && !shown[0].path.length
        setText(name, key)
        setText(kind, field.kind.match(/^<([^>]*)>/)?.[1] ?? shape?.type ?? "")
        showValue(value, shape, state, valueText(withDates(structs, shape, state)) ?? "")
        value.title = shape?.time ? toJson(state) : "" // a date leaves out the parts of a second
        setText(who, isSingle ? `written by ${writerText(shown[0], names)}` : writersText(field, names))
        const noted = notedWrites(field, names).map((item) => ({...item, structs, shape}))
        showAll(writes, noted, ({write}) => [write.node, write.run, ...write.path], writeItem)
        if (!mayChange) return
        editable = {name: key, actions: actionsOf(structs, shape), present: state}
        edit.setAttribute("aria-label", `Edit ${key}`)
        if (!edit.parentNode) control.append(edit)
        form?.show(state)
    }
    return row
}

const referrerLink = ({space, type, field}, key) =>
    el("a", {href: tableLink(space, type, new URLSearchParams([[`where.${field}`, key]]))}, `${type}.${field}`)

function eraseButton(gateway, {space, type, key}, referrers) {
    const details = referrers.map(({type: child, field, cascade}) =>
        `Each ${child} that refers to it in the field "${field}" ${cascade ? "is erased too" : "stays, and keeps the key"}.`)
    const texts = {question: `Erase the ${type} ${key}?`, details: [...details, "You cannot undo this."]}
    const erase = button("Erase", () => confirmThen({...texts, verb: "Yes, erase it"}, async () => {
        await gateway.erase("/v1" + pathOf(space, type, key))
        location.hash = tableLink(space, type, new URLSearchParams())
    }))
    erase.className = "danger"
    return erase
}

/// Reports each state of the object. Returns a function that makes a change.
function follow({gateway, ended}, path, changed, failed) {
    let last, changes = 0
    async function poll() {
        const before = changes, now = await gateway.get("/inspector" + path, {exact: true, signal: ended})
        if (before === changes) changed((last = now))
    }
    if (isMounted) repeat(poll, ended, failed)
    else gateway.watch("/inspector" + path, (now, error) => (error ? failed(error) : changed(now)),
        {exact: true, signal: ended})
    return async (operation) => {
        // Without the condition, a change would bring back an object that somebody has just erased.
        const value = await gateway.change("/v1" + path, operation, {exact: true, headers: {"If-Match": "*"}})
        ++changes
        if (isMounted) changed({...last, value})
    }
}

export async function objectView({gateway, content, ended, fail}, space, type, key) {
    const title = el("h1", {tabindex: -1}, key), state = el("p", {role: "status"}, "Loading"), body = el("tbody")
    const head = el("tr", {}, ["Field", "Value", "Writers"].map((t) => el("th", {scope: "col"}, t)), el("td"))
    const table = el("table", {class: "fields", "aria-label": "Fields"}, el("thead", {}, head), body)
    const note = el("p", {}, "When two nodes write a field at the same time, one write wins. ",
        "The other one is shown as lost until the field is written again.")
    const list = el("a", {href: `#/objects${pathOf(space, type)}`}, `${space} / ${type}`)
    const existing = el("div", {hidden: true}, table, note)
    content.append(el("p", {}, list), title, state, existing)
    document.title = `${key} – dunlin`

    const node = await gateway.get("inspector/node")
    const names = new Map([node, ...node.peers].map((one) => [one.node, nameOf(one)]))
    let structs, setup, shapes, rights, last = null
    async function describe() {
        structs = await readStructs(gateway, space, type, ended)
        setup = await Setup.read(gateway)
        shapes = new Map(setup.fieldsOf(structs, space, type).map((field) => [field.name, field]))
        const wishes = [...shapes.values()]
            .flatMap((field) => actionsOf(structs, field).slice(0, 1).map(({op}) => [`change.${field.name}`, op]))
        rights = await readRights(gateway, {space, type, key}, [["erase", ""], ...wishes])
    }
    await describe()
    if (ended.aborted) return
    const referrers = setup.referrersOf(space, type)
    if (referrers.length)
        existing.append(el("section", {}, el("h2", {}, "Objects that refer to it"),
            el("ul", {}, referrers.map((one) => el("li", {}, referrerLink(one, key))))))
    if (rights.has("erase")) existing.append(el("section", {}, eraseButton(gateway, {space, type, key}, referrers)))

    function show() {
        const {value} = last, writers = new Map(Object.entries(last.fields))
        existing.hidden = value === null && !body.querySelector("form")
        if (value === null) return
        const shown = Object.entries(value).filter(([name]) => writers.has(name) || shapes.has(name))
            .map(([name, of]) => ({key: name, field: writers.get(name) ?? unknownWriters, state: of, names, structs,
                shape: shapes.get(name), mayChange: rights.has(`change.${name}`)}))
        showAll(body, shown, (f) => f.key, () => fieldRow(save))
    }
    const showSoon = seldom(show), asked = new Set()
    const save = follow({gateway, ended}, pathOf(space, type, key), (now) => {
        last = now
        setText(state, now.value ? "Live" : "This object does not exist. If somebody creates it, it appears here.")
        // Another node can add a field at any time. Each new name is asked for once.
        const unknown = Object.keys(now.value ?? {}).filter((name) => !shapes.has(name) && !asked.has(name))
        for (const name of unknown) asked.add(name)
        if (unknown.length) describe().catch(fail)
        showSoon()
    }, (error) => setText(state, error.message))
    const clock = setInterval(() => last && show(), 1000) // updates the ages, such as "5 s ago"
    ended.addEventListener("abort", () => clearInterval(clock))
}
