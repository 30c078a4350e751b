// Object: the fields of one object as they change, who has written them, and which concurrent writes lost. A user who
// may write can change the fields, and erase the object.
import {childrenSection} from "./children.js"
import {button, el, seldom, setText, showAll, spanText, timeText} from "./dom.js"
import {editor} from "./editor.js"
import {askToErase} from "./erase.js"
import {typeText} from "./fields.js"
import {formFields, rightsFor} from "./form.js"
import {pathOf, toJson} from "./gateway.js"
import {nameOf} from "./links.js"
import {Model} from "./model.js"
import {isMounted} from "./mount.js"
import {repeat} from "./repeat.js"
import {tableLink} from "./setup.js"
import {fieldBelow, fieldHolding, showValue} from "./values.js"

const unknownWriters = {kind: "", writers: [], writes: []}

/// Returns the writer and the time of a write, such as "node2, 5 s ago".
function writerText(write, names) {
    const name = names.get(write.node) ?? `node ${write.node.slice(0, 8)}`
    if (write.time === null) return name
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
    item.show = ({write, label, names, model, shape}) => {
        setText(what, label)
        const written = write.path.reduce((above, name) => fieldBelow(model, above, name), shape)
        showValue(value, model, fieldHolding(written.value), write, false)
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
function fieldRow(key, save) {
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
        form.querySelector(".labelled :is(input, select, textarea)")?.focus()
    })
    const control = el("td", {class: "number"})
    const row = el("tr", {}, el("th", {scope: "row"}, name, " ", kind), el("td", {}, value, writes), el("td", {}, who),
        control)
    row.show = ({field, reading, names, model, shape, mayChange}) => {
        const shown = field.writes.filter((w) => w.shown)
        const isSingle = shown.length === 1 && !shown[0].path.length
        setText(name, shape.name)
        setText(kind, field.kind.match(/^<([^>]*)>/)?.[1] ?? typeText(shape))
        showValue(value, model, shape, reading, false)
        value.title = shape.value.name === "time" ? toJson(reading.value) : "" // with the parts of a second
        setText(who, isSingle ? `written by ${writerText(shown[0], names)}` : writersText(field, names))
        const noted = notedWrites(field, names).map((item) => ({...item, model, shape}))
        showAll(writes, noted, ({write}) => [write.node, write.run, ...write.path], writeItem)
        if (!mayChange) return
        editable = {model, key, field: shape, present: reading.value}
        edit.setAttribute("aria-label", `Edit ${shape.name}`)
        if (!edit.parentNode) control.append(edit)
        form?.show(reading.value)
    }
    return row
}

function controls(model, key, rights) {
    const {space, type} = model
    const erase = () => askToErase(model, [key], {erased: () => (location.hash = tableLink(space, type))})
    const change = el("a", {class: "button main", href: `#/change${pathOf(space, type, key)}`}, "Change")
    return el("div", {class: "bar", hidden: true}, formFields(model, rights).length > 0 && change,
        rights.has("erase") && el("button", {type: "button", class: "danger", onclick: erase}, "Erase"))
}

/// Reports each state of the object. Returns a function that makes a change.
function follow({gateway, ended}, path, changed, failed) {
    let last, changes = 0
    async function poll() {
        const before = changes, now = await gateway.get("/inspector" + path, {signal: ended})
        if (before === changes) changed((last = now))
    }
    if (isMounted) repeat(poll, ended, failed)
    else gateway.watch("/inspector" + path, (now, error) => (error ? failed(error) : changed(now)), {signal: ended})
    return async (operation) => {
        // Without the condition, a change would bring back an object that somebody has just erased.
        const value = await gateway.change("/v1" + path, operation, {headers: {"If-Match": "*"}})
        ++changes
        if (isMounted) changed({...last, value})
    }
}

export async function objectView({gateway, content, ended, fail}, space, type, key) {
    const title = el("h1", {tabindex: -1}, key), body = el("tbody")
    const state = el("p", {class: "loading", role: "status"}, "Loading")
    const head = el("tr", {}, ["Field", "Value", "Writers"].map((t) => el("th", {scope: "col"}, t)), el("td"))
    const table = el("table", {class: "fields", "aria-label": "Fields"}, el("thead", {}, head), body)
    const note = el("p", {class: "about-lost"}, "When two nodes write a field at the same time, one write wins. ",
        "The other one is shown as lost until the field is written again.")
    const existing = el("div", {hidden: true}, table, note), heading = el("div", {class: "heading"}, title)
    const list = el("a", {href: tableLink(space, type)}, `${space} / ${type}`)
    content.append(el("p", {class: "quiet"}, list, ` / ${key}`), heading, state, existing)

    const [node, model] = await Promise.all([gateway.get("inspector/node"), Model.read({gateway, ended}, space, type)])
    const names = new Map([node, ...node.peers].map((one) => [one.node, nameOf(one)]))
    let rights = await rightsFor(model, key), last = null, newest
    if (ended.aborted) return
    const bar = heading.appendChild(controls(model, key, rights))
    existing.append(...model.setup.referrersOf(type).map((by) => childrenSection(model, key, by)))

    function show() {
        if (!last || ended.aborted) return
        const {value} = last, writers = new Map(Object.entries(last.fields))
        bar.hidden = value === null
        existing.hidden = value === null && !body.querySelector("form")
        if (value === null) return
        setText(title, model.label ? model.labelOf(key, value) : key)
        document.title = `${title.textContent} – dunlin`
        const shown = model.stored.filter((shape) => Object.hasOwn(value, shape.name))
            .map((shape) => ({shape, model, names, field: writers.get(shape.name) ?? unknownWriters,
                reading: model.reading(key, value, shape), mayChange: rights.has(`change.${shape.name}`)}))
        showAll(body, shown, ({shape}) => shape.name, () => fieldRow(key, save))
    }
    const showSoon = seldom(() => model.readDefaults([key]).then(() => ((last = newest), show()))), asked = new Set()
    const save = follow({gateway, ended}, pathOf(space, type, key), (now) => {
        newest = now
        setText(state, now.value ? "" : "This object does not exist. If somebody creates it, it appears here.")
        // Another node can add a field at any time. Each new name is asked for once.
        const unknown = Object.keys(now.value ?? {}).filter((name) => !model.field(name) && !asked.has(name))
        for (const name of unknown) asked.add(name)
        if (unknown.length) model.describe().then(async () => (rights = await rightsFor(model, key))).catch(fail)
        showSoon()
    }, (error) => setText(state, error.message))
    const clock = setInterval(show, 1000) // updates the ages, such as "5 s ago"
    ended.addEventListener("abort", () => clearInterval(clock))
}
