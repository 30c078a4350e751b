// Gateway: sends the requests of a page to one node. All watches share one WebSocket, and restart automatically if the
// connection breaks. The gateway also serves this file as /dunlin.js (see docs/gateway.md).

const tokenName = "dunlin token"

export class TokenNeeded extends Error {}

export function useToken(secret) {
    sessionStorage.setItem(tokenName, secret)
}

/// Returns the URL path of an object, or of a list of objects.
export const pathOf = (...names) => names.map((name) => "/" + encodeURIComponent(name)).join("")

/// The JSON Pointer to a field.
const pointerTo = (names) => names.map((name) => "/" + name.replace(/~/g, "~0").replace(/\//g, "~1")).join("")

/// Returns one edit that turns `before` into `after`. In `after`, the edit ends at `caret` or later. The edit never
/// splits a UTF-16 surrogate pair.
function editBetween(before, after, caret = 0) {
    const isInside = (text, at) => /[\uDC00-\uDFFF]/.test(text[at] ?? "")
    const shortest = Math.min(before.length, after.length)
    let same = 0
    while (same < Math.min(shortest, after.length - caret) && before.at(-1 - same) === after.at(-1 - same)) ++same
    while (same && isInside(after, after.length - same)) --same
    let at = 0
    while (at < shortest - same && before[at] === after[at]) ++at
    while (at && (isInside(before, at) || isInside(after, at))) --at
    return {at, erase: before.length - same - at, insert: after.slice(at, after.length - same)}
}

/// Keeps a <textarea> equal to a text field on a node. Each local edit is sent with the version on which it was made.
/// Remote edits are shown only when the node has answered all local edits.
class TextEditor {
    #edits = [] // local edits that the node has not answered yet
    #news = [] // changes that the watch has reported and that are not shown yet: {since, edits, version}
    #version = "" // the version of `#shown` without the pending `#edits`; empty at first
    #isAsking = false
    #isWatched = false
    #stopped = new AbortController() // aborted by stop(), which is also called when an edit has failed
    #shown

    constructor(gateway, path, area, failed) {
        Object.assign(this, {gateway, path, area, failed})
        this.#shown = area.value
        area.readOnly = true
        area.addEventListener("input", () => this.#typed(), {signal: this.#stopped.signal})
    }

    stop() {
        this.#stopped.abort()
    }

    heard(change, error) {
        if (this.#stopped.signal.aborted) return
        this.#isWatched = !error
        if (error) return this.#fail(new Error(error.detail))
        this.#news = [...this.#news.slice(-100), change]
        this.#catchUp()
    }

    #fail(error) {
        if (!this.#stopped.signal.aborted) this.area.readOnly = true
        this.failed(error)
    }

    #typed() {
        const edit = editBetween(this.#shown, this.area.value, this.area.selectionEnd)
        const last = this.#edits.length > 1 && this.#edits.at(-1) // the first edit was already sent: do not extend it
        if (last && !edit.erase && edit.at === last.at + last.insert.length) last.insert += edit.insert
        else this.#edits.push(edit)
        this.#shown = this.area.value
        if (this.#edits.length > 1) return
        this.#send().catch((why) => {
            this.#fail(why)
            this.stop()
        })
    }

    async #send() {
        while (this.#edits.length) {
            const edit = JSON.stringify({version: this.#version, ...this.#edits[0]})
            this.#version = (await this.gateway.ask("PATCH", this.path, edit)).version
            this.#edits.shift()
        }
        this.#catchUp()
    }

    #isIdle() {
        return !this.#edits.length && !this.#stopped.signal.aborted
    }

    async #catchUp() {
        while (this.#news.length && this.#isIdle() && !this.#isAsking) {
            const from = this.#news.findLastIndex(({since}) => since === this.#version)
            if (this.#news.at(-1).version === this.#version) this.#news = []
            else if (from < 0) await this.#askForEdits()
            else for (const change of this.#news.splice(0).slice(from)) this.#show(change)
        }
        if (this.#isIdle() && this.#isWatched && this.#version && !this.#news.length) this.area.readOnly = false
    }

    /// Requests the edits since this page's version. After local edits, or after the watch has restarted, the page can
    /// have a version that the watch never reported.
    async #askForEdits() {
        const [known, version] = [new Set(this.#news), this.#version]
        const since = (one) => this.gateway.get(`${this.path}&since=${encodeURIComponent(one)}`)
        const ifForgotten = (why) => (why.status === 400 ? since("") : Promise.reject(why))
        const pause = () => new Promise((again) => setTimeout(again, 1000))
        this.#isAsking = true
        const change = await since(version).catch(ifForgotten).catch(pause)
        this.#isAsking = false
        if (!this.#isWatched) this.#news = [] // the watch has already reported the error
        if (!change || !this.#isIdle() || version !== this.#version) return // somebody may have typed here meanwhile
        this.#show(change)
        this.#news = this.#news.filter((one) => !known.has(one))
    }

    #show({since, edits, version}) {
        if (since === "") edits = [editBetween(this.#shown, edits[0]?.insert ?? "")]
        for (const {at, erase, insert} of edits) {
            const now = (place) => (place <= at ? place : Math.max(at, place - erase) + insert.length)
            const selection = [now(this.area.selectionStart), now(this.area.selectionEnd), this.area.selectionDirection]
            this.area.setRangeText(insert, at, at + erase)
            this.area.setSelectionRange(...selection)
        }
        this.#shown = this.area.value
        this.#version = version
    }
}

export class Gateway {
    #watches = new Map() // target -> {callbacks, last}
    #socket = null

    /// All paths of the gateway are resolved relative to the URL `base`.
    constructor(base = new URL("/", location)) {
        this.base = base
    }

    url(path) {
        return new URL(path.replace(/^\//, ""), this.base)
    }

    async get(path) {
        return this.ask("GET", path)
    }

    async ask(method, path, body) {
        const token = sessionStorage.getItem(tokenName)
        const headers = token ? {Authorization: `Bearer ${token}`} : {}
        const signal = AbortSignal.timeout(10000)
        const keepalive = method !== "GET" && (body?.length ?? 0) < 10000 // browsers allow 64 KiB for all such requests
        const answer = await fetch(this.url(path), {method, headers, body, signal, keepalive})
        if (answer.status === 401) throw new TokenNeeded("The gateway wants a token.")
        const text = await answer.text()
        const found = text.startsWith("{") ? JSON.parse(text) : null
        if (answer.ok) return found
        const problem = new Error(found?.detail ?? `The answer has the status ${answer.status}.`)
        throw Object.assign(problem, {status: answer.status})
    }

    /// Applies operations such as ["add", ["votes", "ada"], 1] to an object. Either all of them are applied, or none.
    /// Returns the new state.
    async change(target, ...operations) {
        const made = operations.map(([op, names, value]) => ({op, path: pointerTo(names), value}))
        return this.ask("PATCH", target, JSON.stringify(made))
    }

    /// Calls changed(objects) now and after each change. `objects` is a Map of all objects of a type, by key.
    watchAll(target, changed) {
        let objects = new Map()
        return this.watch(target, (state, error, isFirst) => {
            if (isFirst) objects = new Map() // objects may have been erased while there was no connection
            if (state?.value) objects.set(state.key, state.value)
            else objects.delete(state?.key)
            changed(objects)
        })
    }

    /// Calls changed(state, error) now and after each change. Returns a function that ends the watch.
    watch(target, changed) {
        let watch = this.#watches.get(target)
        if (!watch) {
            this.#watches.set(target, (watch = {callbacks: new Set(), last: null}))
            this.#send({watch: target})
        }
        watch.callbacks.add(changed)
        if (watch.last) changed(...watch.last)
        return () => {
            watch.callbacks.delete(changed)
            if (watch.callbacks.size || !this.#watches.delete(target)) return
            this.#send({unwatch: target})
            if (!this.#watches.size) this.#close()
        }
    }

    /// Lets people edit one text together, each in a <textarea>. After a failure nothing more can be typed. Returns
    /// a function that ends the editing.
    editText(target, field, area, failed) {
        const path = `${target}?text=${encodeURIComponent(field)}`
        const editor = new TextEditor(this, path, area, failed)
        const endWatch = this.watch(`${path}&since=`, (change, error) => editor.heard(change, error))
        return () => {
            editor.stop()
            endWatch()
        }
    }

    #send(message) {
        if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message))
        else if (!this.#socket) this.#connect()
    }

    #watchAgain(target, watch) {
        if (this.#watches.get(target) !== watch) return
        watch.isFirst = true
        this.#send({watch: target})
    }

    #connect() {
        const token = sessionStorage.getItem(tokenName)
        const url = this.url("v1")
        url.protocol = url.protocol.replace("http", "ws")
        const socket = new WebSocket(url, token ? ["dunlin", `token.${encodeURIComponent(token)}`] : [])
        this.#socket = socket
        socket.onopen = () => {
            for (const [target, watch] of this.#watches) this.#watchAgain(target, watch)
        }
        socket.onmessage = (message) => {
            const {watch: target, state, error} = JSON.parse(message.data)
            const watch = this.#watches.get(target)
            if (!watch) return
            watch.last = [state, error]
            for (const changed of watch.callbacks) changed(state, error, watch.isFirst)
            watch.isFirst = false
            if (error?.status >= 429) setTimeout(() => this.#watchAgain(target, watch), 1000) // overloaded: retry
        }
        socket.onclose = () => {
            if (this.#socket !== socket) return
            this.#socket = null
            setTimeout(() => this.#watches.size && !this.#socket && this.#connect(), 1000)
        }
    }

    #close() {
        const socket = this.#socket
        this.#socket = null
        socket?.close()
    }
}
