// Cluster: real nodes, relays whose connections a test can break, and nginx. Everything ends with its test.
import {execFileSync, spawn} from "node:child_process"
import {once} from "node:events"
import fs from "node:fs"
import net from "node:net"
import os from "node:os"
import path from "node:path"
import {createInterface} from "node:readline"
import {setTimeout as sleep} from "node:timers/promises"
import {fileURLToPath} from "node:url"

export const top = fileURLToPath(new URL("../..", import.meta.url))

const cleanups = new WeakMap()

/** Like t.after(), but what was added last runs first. */
export function atEnd(t, cleanup) {
    if (!cleanups.has(t)) {
        cleanups.set(t, [])
        t.after(async () => {
            for (const one of cleanups.get(t)) await one()
        })
    }
    cleanups.get(t).unshift(cleanup)
}

export function temporaryFolder(t) {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "dunlin-web-"))
    atEnd(t, () => fs.rmSync(folder, {recursive: true, force: true, maxRetries: 5}))
    return folder
}

/** Waits until `check` does not throw. After the deadline, its error fails the test. */
export async function eventually(check, seconds = 30) {
    for (const end = Date.now() + seconds * 1000; ; await sleep(20)) {
        try {
            return await check()
        } catch (error) {
            if (Date.now() > end) throw error
        }
    }
}

async function endProcess(child, signal) {
    if (child.kill(signal)) await once(child, "exit")
}

/** Passes TCP connections on to `target`. Its own address stays the same when a node gets a new one. */
export class Relay {
    isDown = false
    answersToLose = 0 // of the next changes; this needs plain HTTP
    #pairs = new Set()
    /** @type {(() => void)[] | null} */
    #held = null

    static async start(t, target) {
        const relay = Object.assign(new Relay(), {target})
        const server = net.createServer({noDelay: true}, (client) => relay.#accept(client)).listen(0, "127.0.0.1")
        await once(server, "listening")
        relay.address = `127.0.0.1:${server.address().port}`
        atEnd(t, () => {
            server.close()
            relay.cut()
        })
        return relay
    }

    cut() {
        for (const pair of this.#pairs) pair.end()
    }

    /** The present connections stay open, but carry nothing any more. */
    freeze() {
        for (const pair of this.#pairs) pair.isFrozen = true
    }

    /** Like a stopped process: connections are accepted, and their bytes wait until resume(). */
    pause() {
        this.#held = []
    }

    resume() {
        const held = this.#held
        this.#held = null
        for (const step of held) step()
    }

    #accept(client) {
        if (this.isDown) return client.destroy()
        const server = net.connect({...this.target, noDelay: true})
        const pair = {end: () => [client, server].forEach((socket) => socket.destroy())}
        this.#pairs.add(pair)
        const inTurn = (step) => (bytes) => (this.#held ? this.#held.push(() => step(bytes)) : step(bytes))
        client.on("data", inTurn((bytes) => {
            if (this.answersToLose && bytes.includes("PATCH /")) pair.losesAnswer = this.answersToLose-- > 0
            if (!pair.isFrozen) server.write(bytes)
        }))
        server.on("data", inTurn((bytes) => (pair.losesAnswer ? pair.end() : pair.isFrozen || client.write(bytes))))
        server.on("error", () => {}).on("close", inTurn(() => pair.isFrozen || client.end()))
        client.on("error", () => {}).on("close", () => {
            this.#pairs.delete(pair)
            server.destroy()
        })
    }
}

class Node {
    constructor(relay, file, words, all) {
        Object.assign(this, {relay, file, words, all, url: `http://${relay.address}/`})
    }

    async start() {
        const others = this.all.filter((node) => node !== this && node.address).map((node) => node.address)
        const env = {DUNLIN_DATA: this.file, DUNLIN_LISTEN: "127.0.0.1:0", DUNLIN_JOIN: others.join()}
        this.process = spawn(process.env.DUNLIN_WEB_SERVICE, this.words, {env, stdio: ["ignore", "pipe", "inherit"]})
        const {value: line} = await createInterface(this.process.stdout)[Symbol.asyncIterator]().next()
        if (!line) throw new Error("The node has not started.")
        const [gateway, address] = line.split(" ")
        this.address = address
        Object.assign(this.relay, {target: {host: "127.0.0.1", port: gateway.split(":")[1]}, isDown: false})
    }

    async stop(signal = "SIGTERM") {
        if (this.process) await endProcess(this.process, signal)
        this.address = undefined
        this.relay.isDown = true
    }
}

/** `words` are the arguments of service.cpp. */
export async function startNodes(t, count, ...words) {
    const folder = temporaryFolder(t), nodes = []
    for (let n = 0; n < count; ++n) {
        const node = new Node(await Relay.start(t), path.join(folder, `${n}.db`), words, nodes)
        nodes.push(node)
        atEnd(t, () => node.stop("SIGKILL"))
        await node.start()
    }
    return nodes
}

/** Returns deploy/nginx.conf with the addresses and paths of the test. */
function siteFor(folder, nodes) {
    const replacements = [
        ["listen 443", `listen unix:${folder}/socket`],
        ["/etc/ssl/dunlin", folder],
        ...nodes.map(({relay}, n) => [`10.0.0.${n + 1}:8080`, relay.address]),
    ]
    return replacements.reduce((site, [from, to]) => {
        if (!site.includes(from)) throw new Error(`deploy/nginx.conf has no "${from}".`)
        return site.replaceAll(from, to)
    }, fs.readFileSync(path.join(top, "deploy/nginx.conf"), "utf8"))
}

/** Starts nginx in front of three nodes. Clients reach it through `relay`, at `url`. */
export async function startNginx(t, nodes) {
    const folder = temporaryFolder(t), inFolder = (name) => path.join(folder, name)
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -days 1"
    const rest = "-addext subjectAltName=IP:127.0.0.1 -keyout privkey.pem -out fullchain.pem"
    execFileSync("openssl", `${request} ${rest}`.split(" "), {cwd: folder, stdio: "pipe"})
    fs.writeFileSync(inFolder("site.conf"), siteFor(folder, nodes))
    const folders = ["client_body", "proxy", "fastcgi", "scgi", "uwsgi"].map((name) => `${name}_temp_path ${name};`)
    fs.writeFileSync(inFolder("nginx.conf"), `daemon off; master_process off; pid nginx.pid; error_log errors.log;
        ${process.getuid() ? "" : "user root;"} events {}
        http { ${folders.join(" ")} log_format short "$request_method $upstream_addr $status";
               access_log access.log short; include site.conf; }`)
    const nginx = spawn("nginx", ["-p", folder, "-c", "nginx.conf"], {stdio: "inherit"})
    atEnd(t, () => endProcess(nginx, "SIGKILL"))
    await eventually(() => fs.accessSync(inFolder("nginx.pid")), 10)
    const relay = await Relay.start(t, {path: inFolder("socket")})
    const log = () => fs.readFileSync(inFolder("access.log"), "utf8")
    return {relay, url: `https://${relay.address}/`, certificate: fs.readFileSync(inFolder("fullchain.pem")), log}
}
