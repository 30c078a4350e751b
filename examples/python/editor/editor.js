// ProseMirror with the usual packages of Yjs. Nothing here knows of dunlin.
import {baseKeymap, toggleMark} from "prosemirror-commands"
import {keymap} from "prosemirror-keymap"
import {schema} from "prosemirror-schema-basic"
import {EditorState} from "prosemirror-state"
import {EditorView} from "prosemirror-view"
import {redo, undo, yCursorPlugin, ySyncPlugin, yUndoPlugin} from "y-prosemirror"
import {WebsocketProvider} from "y-websocket"
import * as Y from "yjs"

const doc = new Y.Doc()
const name = location.hash.slice(1) || "welcome"
const provider = new WebsocketProvider(`${location.origin.replace("http", "ws")}/yjs`, name, doc)
provider.awareness.setLocalStateField("user", {name: `Guest ${doc.clientID % 100}`, color: "#3070b0"})
provider.on("status", ({status}) => (document.getElementById("state").textContent = status))

const {strong, em} = schema.marks
const keys = {"Mod-z": undo, "Mod-y": redo, "Mod-b": toggleMark(strong), "Mod-i": toggleMark(em)}
const shared = [ySyncPlugin(doc.getXmlFragment("prosemirror")), yCursorPlugin(provider.awareness), yUndoPlugin()]
const state = EditorState.create({schema, plugins: [...shared, keymap(keys), keymap(baseKeymap)]})
const view = new EditorView(document.getElementById("editor"), {state})

Object.assign(window, {Y, doc, provider, view}) // for the console
