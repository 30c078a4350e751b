// ProseMirror with the usual packages of Yjs. Nothing here knows of dunlin.
import {baseKeymap, toggleMark} from "prosemirror-commands"
import {keymap} from "prosemirror-keymap"
import {schema} from "prosemirror-schema-basic"
import {EditorState} from "prosemirror-state"
import {EditorView} from "prosemirror-view"
import {redo, undo, yCursorPlugin, ySyncPlugin, yUndoPlugin} from "y-prosemirror"
import {WebsocketProvider} from "y-websocket"
import * as Y from "yjs"

/**
 * @typedef {object} Opened
 * @property {Y.Doc} doc
 * @property {WebsocketProvider} provider
 * @property {boolean} [isLoaded] The server has accepted it once.
 * @property {boolean} [hasFailed]
 * @property {boolean} [hasUnsent]
 */

const {strong, em} = schema.marks
const keys = {"Mod-z": undo, "Mod-y": redo, "Mod-b": toggleMark(strong), "Mod-i": toggleMark(em)}

/** @type {Map<string, Opened>} A document that the user has left stays connected, so that its edits arrive. */
const opened = new Map()
let shown, view

/** @type {(name: string) => Opened} */
function open(name) {
    const doc = new Y.Doc(), provider = new WebsocketProvider(`${location.origin.replace("http", "ws")}/yjs`, name, doc)
    const one = {doc, provider}
    const note = (news) => showState(Object.assign(one, news))
    provider.awareness.setLocalStateField("user", {name: `Guest ${doc.clientID % 100}`, color: "#3070b0"})
    provider.on("sync", (isSynced) => note(isSynced && {isLoaded: true, hasUnsent: false}))
    provider.on("connection-close", () => note({hasFailed: true}))
    doc.on("update", () => (one.hasUnsent ||= one.isLoaded && !provider.wsconnected))
    return one
}

/** @param {Opened} one */
function showState(one) {
    if (one !== shown) return
    const closed = one.hasFailed ? "Cannot open this document: the server is down, or refuses it." : "Opening…"
    const state = one.provider.synced ? "Connected." : "Not connected. New text is only in this tab."
    document.getElementById("state").textContent = one.isLoaded ? state : closed
    view.setProps({editable: () => Boolean(one.isLoaded)}) // a document that the server refuses takes no text
}

function show() {
    // The name becomes the end of a URL, in which these characters would cut it short.
    const name = location.hash.slice(1).replace(/[?#/\\]/g, encodeURIComponent) || "welcome"
    if (!opened.has(name)) opened.set(name, open(name))
    const {doc, provider} = (shown = opened.get(name))
    const shared = [ySyncPlugin(doc.getXmlFragment("prosemirror")), yCursorPlugin(provider.awareness), yUndoPlugin()]
    const state = EditorState.create({schema, plugins: [...shared, keymap(keys), keymap(baseKeymap)]})
    view?.destroy()
    view = new EditorView(document.getElementById("editor"), {state})
    showState(shown)
    Object.assign(window, {Y, doc, provider, view}) // for the console
}

addEventListener("hashchange", show)
addEventListener("beforeunload", (event) => [...opened.values()].some((one) => one.hasUnsent) && event.preventDefault())
show()
