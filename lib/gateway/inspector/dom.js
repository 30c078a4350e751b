// DOM: helpers that create elements, and tables that can be updated with new data. All texts are inserted as text
// nodes, so no value can become markup.

function make(element, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (name.startsWith("on")) element.addEventListener(name.slice(2), value)
        else if ((value ?? false) !== false) element.setAttribute(name, value === true ? "" : value)
    }
    element.append(...children.flat().filter((child) => (child ?? false) !== false))
    return element
}

export const el = (name, attributes = {}, ...children) => make(document.createElement(name), attributes, children)
export const svg = (name, attributes = {}, ...children) =>
    make(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children)

export const button = (text, onclick) => el("button", {type: "button", onclick}, text)

/// Sets the text only if it differs from the current text, so that the user's selection is kept.
export function setText(element, text) {
    if (element.textContent !== text) element.textContent = text
}

/// Sets only the attributes that differ, because the browser draws an element again after each change.
export function setAttributes(element, attributes) {
    for (const [name, value] of Object.entries(attributes))
        if (element.getAttribute(name) !== String(value)) element.setAttribute(name, value)
}

/// Returns a throttled version of f. A call schedules f to run after 100 ms, unless f is already scheduled.
export function seldom(f) {
    let waits = false
    return () => {
        if (!waits) setTimeout(() => ((waits = false), f()), 100)
        waits = true
    }
}

/// Returns a function that calls f once the user has stopped typing for 200 ms.
export function afterTyping(f) {
    let timer
    return () => {
        clearTimeout(timer)
        timer = setTimeout(f, 200)
    }
}

/// Shows `items` in `parent`. The element for each key is reused, so that it keeps the focus.
export function showAll(parent, items, keyOf, create) {
    const before = new Map([...parent.children].map((child) => [child.dataset.key, child]))
    items.forEach((item, n) => {
        const key = String(keyOf(item))
        const child = before.get(key) ?? create(item)
        before.delete(key)
        child.dataset.key = key
        child.show?.(item)
        if (parent.children[n] !== child) parent.insertBefore(child, parent.children[n] ?? null)
    })
    for (const gone of before.values()) gone.remove()
}

/// Returns a table. Call its show(items) to fill it. Each column is {title, text(item), link(item), mark(item),
/// number: true}, where mark() returns a CSS class. A column with create() holds that element, which has show(item).
export function table(label, columns, keyOf) {
    const body = el("tbody")
    const createRow = () => {
        const cells = columns.map((c) => {
            const inner = c.create?.() ?? el(c.link ? "a" : "span")
            return el("td", {"data-title": c.title, class: c.number && "number"}, inner)
        })
        const row = el("tr", {}, cells)
        row.show = (item) => columns.forEach((c, n) => {
            const inner = cells[n].firstChild
            if (c.create) return inner.show(item)
            setText(inner, String(c.text(item)))
            if (c.link) inner.href = c.link(item)
            if (c.mark) inner.className = c.mark(item) ?? ""
        })
        return row
    }
    const head = el("tr", {}, columns.map((c) => el("th", {scope: "col", class: c.number && "number"}, c.title)))
    const all = el("table", {"aria-label": label}, el("thead", {}, head), body)
    all.show = (items) => showAll(body, items, keyOf, createRow)
    return all
}

export function bytesText(n) {
    const units = ["B", "KiB", "MiB", "GiB", "TiB"]
    let unit = 0
    for (; n >= 1024 && unit < units.length - 1; ++unit) n /= 1024
    return `${unit && n < 10 ? n.toFixed(1) : Math.round(n)} ${units[unit]}`
}

export function spanText(seconds) {
    if (seconds < 1) return `${Math.round(seconds * 1000)} ms`
    if (seconds < 120) return `${Math.round(seconds)} s`
    if (seconds < 7200) return `${Math.round(seconds / 60)} min`
    if (seconds < 172800) return `${Math.round(seconds / 3600)} h`
    return `${Math.round(seconds / 86400)} days`
}

export const timeText = (ms) => new Date(ms).toLocaleString(undefined, {dateStyle: "medium", timeStyle: "medium"})
export const numberText = (n) => (typeof n === "bigint" ? n : Number(n)).toLocaleString()
