// Connection: keeps one WebSocket to the gateway open. It notices when the socket breaks or falls silent, and opens
// another one.
import {callSafely} from "./errors.js"
import {pauseAfter} from "./pauses.js"

/** @import {Settings} from "./gateway.js" */

/** @typedef {"idle" | "connecting" | "online" | "offline"} ConnectionState */
/**
 * @typedef {object} ConnectionEvents
 * @property {() => void} opened
 * @property {() => void} refused A socket could not be opened.
 * @property {(message: any, json: string) => void} received
 */

const beatEvery = 5000 // milliseconds
const beatsUntilPing = 2
const beatsUntilBroken = 5

export class Connection {
    /** @type {ConnectionState} */
    state = "idle"
    /** @type {Set<(state: ConnectionState) => void>} */
    observers = new Set()

    #settings
    #events
    /** @type {WebSocket | undefined} */
    #socket
    /** @type {ReturnType<typeof setTimeout> | undefined} the next beat, or the next attempt to connect */
    #timer
    #silentBeats = 0
    #failures = 0
    #pings = 0
    /** @type {Map<string, number>} targets whose messages are dropped, each until the pong with this number */
    #ended = new Map()

    /**
     * @param {Settings} settings
     * @param {ConnectionEvents} events
     */
    constructor(settings, events) {
        this.#settings = settings
        this.#events = events
    }

    /** Opens a socket, in place of the present one. */
    open() {
        const {WebSocket = globalThis.WebSocket} = this.#settings
        if (!WebSocket) throw new TypeError("There is no WebSocket here. Pass one: new Gateway(base, {WebSocket}).")
        const url = this.#settings.url("/v1")
        url.protocol = url.protocol.replace("http", "ws")
        const socket = new WebSocket(url.href, protocolsFor(this.#settings.secret()))
        this.#dropSocket()
        this.#socket = socket
        socket.onopen = () => {
            this.#silentBeats = 0
            this.#events.opened()
            this.#become("online")
        }
        socket.onmessage = (/** @type {MessageEvent} */ {data}) => this.#receive(data)
        socket.onclose = socket.onerror = () => this.#broken()
        this.#timer = setTimeout(() => this.#beat(), beatEvery)
        if (this.state !== "offline") this.#become("connecting")
    }

    close() {
        this.#dropSocket()
        this.#failures = 0
        this.#become("idle")
    }

    /**
     * Does nothing unless the socket is open.
     * @param {object} message
     */
    send(message) {
        if (this.#socket?.readyState === 1) this.#socket.send(JSON.stringify(message))
    }

    /**
     * Ends a watch. Messages of it may be on their way, and a new watch of the same target must not get them. They
     * arrive before the answer to the ping.
     * @param {string} target
     */
    unwatch(target) {
        if (this.#socket?.readyState !== 1) return
        this.send({unwatch: target})
        this.send({ping: ++this.#pings})
        this.#ended.set(target, this.#pings)
    }

    /** @param {string} json */
    #receive(json) {
        let message
        try {
            message = JSON.parse(json)
        } catch {
            return this.#broken()
        }
        this.#silentBeats = this.#failures = 0
        if (message.watch) return this.#ended.has(message.watch) ? undefined : this.#events.received(message, json)
        for (const [target, ping] of this.#ended) if (ping <= message.pong) this.#ended.delete(target)
    }

    /** Counts beats, not time. So a page whose timers were suspended does not give up a healthy socket. */
    #beat() {
        if (++this.#silentBeats >= beatsUntilBroken) return this.#broken()
        if (this.#silentBeats === beatsUntilPing && this.state === "online") this.send({ping: ++this.#pings})
        this.#timer = setTimeout(() => this.#beat(), beatEvery)
    }

    #broken() {
        const wasOpen = this.state === "online"
        this.#dropSocket()
        this.#timer = setTimeout(() => this.open(), pauseAfter(++this.#failures))
        this.#become("offline")
        if (!wasOpen) this.#events.refused()
    }

    #dropSocket() {
        const socket = this.#socket
        clearTimeout(this.#timer)
        this.#socket = undefined
        this.#silentBeats = this.#pings = 0
        this.#ended.clear()
        if (!socket) return
        socket.onopen = socket.onmessage = socket.onclose = socket.onerror = () => {}
        socket.close()
    }

    /** @param {ConnectionState} state */
    #become(state) {
        if (state === this.state) return
        this.state = state
        for (const observer of [...this.observers]) callSafely(observer, this.state)
    }
}

/**
 * A page cannot set headers for a WebSocket, so the token travels as a subprotocol. That allows no parentheses.
 * @param {string} secret
 */
function protocolsFor(secret) {
    const encoded = encodeURIComponent(secret).replaceAll("(", "%28").replaceAll(")", "%29")
    return ["dunlin", "patches", ...(secret ? [`token.${encoded}`] : [])]
}
