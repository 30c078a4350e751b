// Browser: runs a headless Chromium, and controls it with the DevTools protocol over two pipes.
import assert from "node:assert/strict"
import {spawn} from "node:child_process"
import {once} from "node:events"
import {atEnd, eventually, temporaryFolder} from "./cluster.mjs"

const flags = [
    "--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server",
    "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--ignore-certificate-errors", // the tests make their own certificate
    ...(process.getuid() ? [] : ["--no-sandbox"]), // Chromium needs this flag to run as root
]
const keyCodes = {Backspace: 8, Enter: 13, End: 35, Home: 36, Delete: 46}
export const [ctrl, shift] = [2, 8]

export class Browser {
    #commands
    #waiting = new Map()
    #lastId = 0
    /** What pages have thrown and not caught. */
    uncaught = []

    constructor(t) {
        const stdio = ["ignore", "ignore", "ignore", "pipe", "pipe"]
        const child = spawn("chromium", [...flags, `--user-data-dir=${temporaryFolder(t)}`], {stdio, detached: true})
        atEnd(t, () => process.kill(-child.pid, "SIGKILL") && once(child, "exit"))
        this.#commands = child.stdio[3]
        let rest = ""
        child.stdio[4].setEncoding("utf8").on("error", () => {}).on("data", (text) => {
            const messages = (rest + text).split("\0")
            rest = messages.pop()
            for (const message of messages) this.#receive(JSON.parse(message))
        })
    }

    call(method, params = {}, sessionId = undefined) {
        const id = ++this.#lastId
        this.#commands.write(JSON.stringify({id, method, params, sessionId}) + "\0")
        return new Promise((resolve, reject) => this.#waiting.set(id, {resolve, reject}))
    }

    /** Opens a page that is closed at the end of the test. An uncaught error in it fails the test. */
    async open(t, url) {
        const {targetId} = await this.call("Target.createTarget", {url: "about:blank"})
        const {sessionId} = await this.call("Target.attachToTarget", {targetId, flatten: true})
        const page = new Page((method, params) => this.call(method, params, sessionId))
        atEnd(t, async () => {
            await this.call("Target.closeTarget", {targetId})
            t.after(() => assert.deepEqual(this.uncaught.splice(0), []))
        })
        await page.call("Runtime.enable")
        await page.call("Emulation.setFocusEmulationEnabled", {enabled: true})
        await page.call("Page.navigate", {url})
        await page.shows("location.protocol !== 'about:' && document.readyState", "complete")
        return page
    }

    #receive({id, result, error, method, params}) {
        if (method === "Runtime.exceptionThrown") this.uncaught.push(params.exceptionDetails.exception?.description)
        if (error) this.#waiting.get(id)?.reject(new Error(error.message))
        else this.#waiting.get(id)?.resolve(result)
        this.#waiting.delete(id)
    }
}

class Page {
    constructor(call) {
        this.call = call
    }

    async run(expression) {
        const options = {expression, awaitPromise: true, returnByValue: true}
        const {result, exceptionDetails} = await this.call("Runtime.evaluate", options)
        if (exceptionDetails) throw new Error(`${expression}: ${exceptionDetails.exception?.description}`)
        return result.value
    }

    /** Waits until the expression has this value. */
    shows(expression, expected, seconds) {
        return eventually(async () => assert.deepEqual(await this.run(expression), expected), seconds)
    }

    async reload() {
        await this.run("window.isOld = true")
        await this.call("Page.reload")
        await this.shows("!window.isOld && document.readyState", "complete")
    }

    /** Connects the field `id` to a text. The page then has `gateway`, `errors`, `textStatus` and `stopEditing`. */
    async edit(target, field = "body", id = "area") {
        await this.run(`window.gateway ??= new dunlin.Gateway(), window.errors = []
            window.stopEditing = gateway.editText("${target}", "${field}", ${id},
                {failed: (error) => errors.push(error), status: (status) => (window.textStatus = status)})`)
        await this.shows(`${id}.readOnly`, false)
        await this.run(`${id}.focus()`)
    }

    async type(text) {
        for (const letter of text) await this.call("Input.insertText", {text: letter})
    }

    async press(key, modifiers = 0, code = key.length > 1 ? key : `Key${key.toUpperCase()}`) {
        const event = {key, code, modifiers, windowsVirtualKeyCode: keyCodes[key] ?? code.charCodeAt(3)}
        await this.call("Input.dispatchKeyEvent", {...event, type: "keyDown", text: key === "Enter" ? "\r" : ""})
        await this.call("Input.dispatchKeyEvent", {...event, type: "keyUp"})
    }

    /** Shows a draft of an input method. type() ends the composition, and an empty draft cancels it. */
    compose(text) {
        return this.call("Input.imeSetComposition", {text, selectionStart: text.length, selectionEnd: text.length})
    }

    select(start, end = start) {
        return this.run(`document.activeElement.setSelectionRange(${start}, ${end})`)
    }
}
