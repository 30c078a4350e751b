// The example editor, with the unchanged y-websocket and y-prosemirror, in Chromium at two nodes.
// tests/python/hosts/test_editor.py runs it, and names its Python in DUNLIN_PYTHON.
import assert from "node:assert/strict"
import {execFileSync, spawn} from "node:child_process"
import {once} from "node:events"
import fs from "node:fs"
import {createRequire} from "node:module"
import path from "node:path"
import {test} from "node:test"
import {setTimeout as sleep} from "node:timers/promises"
import {Browser, ctrl} from "./browser.mjs"
import {Relay, atEnd, eventually, temporaryFolder, top} from "./cluster.mjs"

const example = path.join(top, "build/editor")
fs.cpSync(path.join(top, "examples/python/editor"), example, {recursive: true})
execFileSync("npm", ["install", "--no-package-lock", "--no-audit", "--no-fund", "--loglevel=error"], {cwd: example})
execFileSync("npm", ["run", "--silent", "build"], {cwd: example})
const require = createRequire(`${example}/`)
const Y = require("yjs"), {WebsocketProvider} = require("y-websocket")
const WebSocketPolyfill = createRequire(`${top}build/js/`)("ws")
const ports = process.env.DUNLIN_PORTS.split(" ").map(Number)

/** Its peers reach it only through `relay`. */
async function serverOf(t, first) {
    const [port, peerPort] = ports.splice(0, 2), data = temporaryFolder(t)
    const relay = await Relay.start(t, {host: "127.0.0.1", port: peerPort})
    const links = {DUNLIN_ANNOUNCE: relay.address, DUNLIN_JOIN: first?.relay.address ?? ""}
    const env = {DUNLIN_DATA: data, DUNLIN_LISTEN: `127.0.0.1:${peerPort}`, ...links}
    const server = {
        relay,
        url: `http://127.0.0.1:${port}/`,
        async start() {
            const words = ["-m", "uvicorn", "editor:app", "--port", String(port), "--log-level", "warning"]
            this.process = spawn(process.env.DUNLIN_PYTHON, words, {cwd: example, env, stdio: "inherit"})
            await eventually(() => fetch(this.url))
        },
        async kill() {
            if (this.process.kill("SIGKILL")) await once(this.process, "exit")
        },
    }
    await server.start()
    atEnd(t, () => server.kill())
    return server
}

function typistAt(t, server, name) {
    const doc = new Y.Doc(), options = {WebSocketPolyfill, disableBc: true}
    const provider = new WebsocketProvider(`${server.url.replace("http", "ws")}yjs`, name, doc, options)
    atEnd(t, () => [provider, doc].forEach((one) => one.destroy()))
    return {doc, provider}
}

test("two pages end with the same formatted text through a partition and a kill", async (t) => {
    const first = await serverOf(t), servers = [first, await serverOf(t, first)], browser = new Browser(t), pages = []
    const record = "window.updates = [], doc.on('update', (u, from) => from === provider || updates.push([...u]))"
    for (const server of servers) {
        const page = await browser.open(t, server.url)
        await page.shows("provider.synced", true)
        await page.run(`${record}, view.focus()`)
        pages.push(page)
    }
    const [ada, bob] = pages, xml = "doc.getXmlFragment('prosemirror').toString()"
    const cut = (isDown) => servers.forEach(({relay}) => Object.assign(relay, {isDown}).cut())
    const typeMarked = async (page, key, text) => {
        await page.press(key, ctrl)
        await page.type(text)
        await page.press(key, ctrl)
    }

    await ada.type("Hello ")
    await bob.shows("view.state.doc.textContent", "Hello ")
    await bob.shows("document.querySelectorAll('.ProseMirror-yjs-cursor').length", 1)
    cut(true)
    await typeMarked(ada, "b", "bold")
    await bob.press("End")
    await bob.press("Enter")
    await typeMarked(bob, "i", "apart")
    await sleep(500)
    assert.doesNotMatch(await ada.run(xml), /apart/)
    await servers[1].kill()
    await bob.type(" offline")
    await servers[1].start()
    cut(false)

    const oracle = new Y.Doc()
    for (const page of pages)
        for (const update of await page.run("updates")) Y.applyUpdate(oracle, Uint8Array.from(update))
    const wanted = oracle.getXmlFragment("prosemirror").toString()
    for (const part of ["<strong>bold</strong>", "<em>apart</em>", " offline"]) assert.ok(wanted.includes(part), wanted)
    for (const page of pages) await page.shows(xml, wanted, 90)
    assert.equal(await ada.run("JSON.stringify(view.state.doc)"), await bob.run("JSON.stringify(view.state.doc)"))
    for (const server of servers) {
        const {doc} = typistAt(t, server, "welcome")
        await eventually(() => assert.equal(doc.getXmlFragment("prosemirror").toString(), wanted))
    }
})

test("an editor gets the values that another has written, and gives up after a refusal", async (t) => {
    const server = await serverOf(t), {doc} = typistAt(t, server, "values")
    const values = {big: 123n, zero: -0, nested: {list: [1n, undefined]}}, embed = {width: 0.9999999999999999}
    for (const [key, value] of Object.entries(values)) doc.getMap().set(key, value)
    doc.getText("t").insertEmbed(0, embed)
    const other = typistAt(t, server, "values").doc
    await eventually(() => assert.deepEqual(other.getText("t").toDelta(), [{insert: embed}]))
    assert.deepEqual(other.getMap().toJSON(), values)

    const {provider} = typistAt(t, server, "n".repeat(300))
    const {code} = await new Promise((resolve) => provider.on("closed", resolve))
    assert.deepEqual([code, provider.shouldConnect], [4404, false])
})

test("the address chooses the document, and no text is lost in silence", async (t) => {
    const server = await serverOf(t), page = await new Browser(t).open(t, server.url)
    const text = "view.state.doc.textContent"
    const go = (name) => page.run(`new Promise((done) => (onhashchange = () => done(), location.hash = "${name}"))`)
    const asksBeforeClosing = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    async function write(name) {
        await go(name)
        await page.shows(`view.editable && provider.synced && ${text}`, "")
        await page.run("view.focus()")
        await page.type(`in ${name}`)
        await page.shows(text, `in ${name}`)
    }
    const names = ["welcome", "private", "my_notes", "private?2", "a/../private", "café 100%"]
    for (const name of names) await write(name)
    await go("n".repeat(300))
    await page.shows("[view.editable, state.textContent.includes('refuses')]", [false, true])

    await write("offline")
    await page.shows(asksBeforeClosing, false)
    await server.kill()
    await page.shows("state.textContent.startsWith('Not connected')", true)
    await page.type("!")
    await go("private")
    await page.shows(asksBeforeClosing, true)
    await server.start()
    await page.shows(asksBeforeClosing, false)

    await page.reload()
    for (const name of [...names, "offline"]) {
        await go(name)
        await page.shows(text, `in ${name}${name === "offline" ? "!" : ""}`)
    }
})

test("twenty typists at two nodes end equal", async (t) => {
    const first = await serverOf(t), servers = [first, await serverOf(t, first)], delays = []
    const typists = Array.from({length: 20}, (_, k) => typistAt(t, servers[k % 2], "busy")), sent = new Map()
    await eventually(() => assert.ok(typists.every(({provider}) => provider.synced)))
    typists[1].doc.getText().observe(({delta}) => {
        for (const letter of delta.flatMap(({insert = ""}) => [...insert]))
            if (sent.has(letter)) delays.push(performance.now() - sent.get(letter))
    })
    let next = 0x4e00
    await Promise.all(typists.map(async ({doc}, k) => {
        for (let n = 0; n < 50; ++n) {
            await sleep(Math.random() * 400)
            const letter = String.fromCharCode(next++), text = doc.getText()
            if (k % 2 === 0) sent.set(letter, performance.now())
            text.insert(Math.floor(Math.random() * (text.length + 1)), letter)
        }
    }))
    const texts = () => [...new Set(typists.map(({doc}) => doc.getText().toString()))]
    await eventually(() => assert.deepEqual(texts().map((one) => one.length), [1000]))
    delays.sort((a, b) => a - b)
    const [median, p99] = [0.5, 0.99].map((share) => delays[Math.floor(share * delays.length)].toFixed(1))
    t.diagnostic(`an edit reaches a client of the other node in ${median} ms; p99 ${p99} ms`)
})
