// Gateway: what a page or a program calls. It checks the arguments, and passes the work on to the other files.
import {callSafely} from "./errors.js"
import {toRequestJson} from "./json.js"
import {OwnWrites} from "./own_writes.js"
import {operationOf, pointerTo} from "./paths.js"
import {Requests} from "./requests.js"
import {storedSecret} from "./secret.js"
import {SharedText} from "./shared_text.js"
import {SharedValue} from "./shared_value.js"
import {TextField} from "./text_field.js"
import {Watches} from "./watches.js"

/** @import {ConnectionState} from "./connection.js" */
/** @import {GatewayError} from "./errors.js" */
/** @import {Field, Operation} from "./paths.js" */
/** @import {RequestOptions} from "./requests.js" */
/** @import {TextEvents} from "./shared_text.js" */

/**
 * @typedef {object} GatewayOptions
 * @property {string} [token] The gateway's token. Default: the one from useToken().
 * @property {number} [patience] For how many milliseconds a request is repeated. Default: 30,000.
 * @property {RequestCredentials} [credentials] "include" sends cookies to a gateway of another origin.
 * @property {(url: URL, init: RequestInit) => Promise<Response>} [fetch] Default: the global one.
 * @property {new (url: string, protocols: string[]) => any} [WebSocket] Default: the global one.
 */
/**
 * @typedef {GatewayOptions & {patience: number, url(path: string): URL, secret(): string}} Settings
 */
/** @typedef {string | URL} Target A path such as "/v1/main/page/home", or its URL. */
/** @typedef {{signal?: AbortSignal}} WatchOptions */

export class Gateway {
    #settings
    #requests
    #watches

    /**
     * @param {string | URL | GatewayOptions} [base] All paths are relative to it. Default: the root of the page's site.
     * @param {GatewayOptions} [options]
     */
    constructor(base, options = {}) {
        if (isPlainObject(base)) [base, options] = [undefined, /** @type {GatewayOptions} */ (base)]
        if (!base && !globalThis.location) throw new TypeError("Outside of a page, a Gateway needs the gateway's URL.")
        this.base = /** @type {string | URL} */ (base ?? new URL("/", location.href))
        if (!/^https?:$/.test(this.url("").protocol)) throw new TypeError("Begin the URL with http: or https:.")
        const {patience = 30_000, token} = options
        const secret = () => token ?? storedSecret()
        /** @type {Settings} */
        const settings = {...options, patience, secret, url: (path) => this.url(path)}
        const writes = new OwnWrites()
        this.#settings = settings
        this.#requests = new Requests(settings, writes)
        this.#watches = new Watches(settings, writes, this.#requests)
    }

    /** @param {Target} path */
    url(path) {
        return new URL(String(path).replace(/^\//, ""), new URL(this.base, globalThis.location?.href))
    }

    /**
     * @param {Target} path
     * @param {RequestOptions} [options]
     * @returns {Promise<any>}
     */
    async get(path, options) {
        return this.ask("GET", path, undefined, options)
    }

    /**
     * Yields each page of a listing, up to the last one. A page may be short or empty although more follow.
     * @param {Target} path
     * @param {RequestOptions} [options]
     * @returns {AsyncGenerator<any, void, void>}
     */
    async *pages(path, options) {
        for (let next = this.#pathTo(path); next; ) {
            const page = await this.get(next, options)
            if (!Array.isArray(page?.keys ?? page?.rows ?? page?.failed) || !isListing(next))
                throw new TypeError(`pages() needs a listing such as "/v1/main/page", not ${next}.`)
            next = page.next
            yield page
        }
    }

    /**
     * Sends any request. Returns the JSON of the answer, or null.
     * @param {string} method
     * @param {Target} path
     * @param {any} [body] A plain object or an array is sent as JSON.
     * @param {RequestOptions} [options]
     * @returns {Promise<any>}
     */
    async ask(method, path, body, options) {
        const sent = isPlainObject(body) || Array.isArray(body) ? toRequestJson(body) : (body ?? undefined)
        return this.#requests.send({...options, method: method.toUpperCase(), path: this.#pathTo(path), body: sent})
    }

    /**
     * Applies operations such as ["add", ["votes", "ada"], 1] to an object: all of them once, or none. Returns the new
     * state, or null if the user may not read it. The last argument may be options.
     * @param {Target} target
     * @param {(Operation | readonly Operation[] | RequestOptions)[]} operations
     * @returns {Promise<any>}
     */
    async change(target, ...operations) {
        const last = /** @type {any} */ (operations.at(-1))
        const options = isPlainObject(last) && !("op" in last || "path" in last) ? operations.pop() : undefined
        const all = operations.flatMap((one) => (Array.isArray(one) && typeof one[0] !== "string" ? one : [one]))
        return this.ask("PATCH", target, all.map(operationOf), /** @type {RequestOptions} */ (options))
    }

    /**
     * @param {Target} target
     * @param {RequestOptions} [options]
     */
    async erase(target, options) {
        await this.ask("DELETE", target, undefined, options)
    }

    /**
     * Calls `changed` with the present state, and after each change. Returns a function that ends the watch.
     * @param {Target} target
     * @param {(state: any, error: GatewayError | undefined, isFirst: boolean) => void} changed
     * @param {WatchOptions} [options]
     * @returns {() => void}
     */
    watch(target, changed, {signal} = {}) {
        const path = this.#pathTo(target)
        return subscribeUntil(signal, () => this.#watches.subscribe(path, callbackOf(changed)))
    }

    /**
     * Calls `changed` with all objects of a type by their keys, and after each change. Returns a function that ends
     * the watch.
     * @param {Target} target
     * @param {(objects: Map<string, any>, error?: GatewayError) => void} changed
     * @param {WatchOptions} [options]
     * @returns {() => void}
     */
    watchAll(target, changed, {signal} = {}) {
        const path = this.#pathTo(target)
        return subscribeUntil(signal, () => this.#watches.subscribeToAll(path, callbackOf(changed)))
    }

    /**
     * The state of the connection that the watches share.
     * @returns {ConnectionState}
     */
    get connectionState() {
        return this.#watches.connection.state
    }

    /**
     * Calls `changed` with the state of the connection, and after each change. Returns a function that ends this.
     * @param {(state: ConnectionState) => void} changed
     * @returns {() => void}
     */
    watchConnection(changed) {
        const {observers} = this.#watches.connection
        const observer = callbackOf(changed).bind(undefined) // the same function may be added twice
        observers.add(observer)
        callSafely(observer, this.connectionState)
        return () => void observers.delete(observer)
    }

    /** Starts all watches again on a new connection. Call it when the user has signed in or out. */
    reconnect() {
        this.#watches.reconnect()
    }

    /**
     * Shows a value, such as a pointer, until leave() or the end of the connection. `field` names an element of a map
     * of ephemerals or of a presence, such as ["pointers", "ada"].
     * @param {Target} target
     * @param {Field} field
     * @param {unknown} value
     * @param {(error: GatewayError) => void} [failed]
     */
    share(target, field, value, failed = console.error) {
        const path = this.#pathTo(target)
        if (path.includes("?")) throw new TypeError("The target of share() is a path without parameters.")
        const links = {requests: this.#requests, watches: this.#watches}
        return new SharedValue(links, path, pointerTo(field), value, callbackOf(failed))
    }

    /**
     * Opens a text for a program, or for an editor of your own.
     * @param {Target} target
     * @param {Field} field
     * @param {TextEvents} [events]
     */
    openText(target, field, events = {}) {
        const path = this.#pathTo(target)
        if (path.includes("?")) throw new TypeError("The target of a text is a path without parameters.")
        const links = {requests: this.#requests, watches: this.#watches, patience: this.#settings.patience}
        return new SharedText(links, path, pointerTo(field), {...events, failed: events.failed ?? console.error})
    }

    /**
     * Lets people edit one text together, each in a field of their own. Returns a function that ends the editing.
     * @param {Target} target
     * @param {Field} field
     * @param {HTMLTextAreaElement | HTMLInputElement} area
     * @param {TextEvents | TextEvents["failed"]} [events] A function stands for `failed`.
     * @returns {() => void}
     */
    editText(target, field, area, events) {
        if (typeof area?.selectionStart !== "number") throw new TypeError("editText needs a <textarea> or an <input>.")
        const {failed = console.error, ...others} = typeof events === "function" ? {failed: events} : (events ?? {})
        const editor = new TextField(area, (own) => this.openText(target, field, own), {...others, failed})
        return () => editor.stop()
    }

    /**
     * Returns the path as the gateway sees it. A URL outside of `base` stays as it is.
     * @param {Target} target
     */
    #pathTo(target) {
        if (typeof target !== "string" && !(target instanceof URL))
            throw new TypeError(`A target is a path such as "/v1/main/page/home", not ${String(target)}.`)
        const [given, root] = [String(target), this.url(".").href]
        if (given.startsWith(root)) return `/${given.slice(root.length)}`
        return /^(\/|https?:)/.test(given) ? given : `/${given}`
    }
}

/**
 * An object may have fields called `keys` and `next` too, and its author must not choose where the token is sent.
 * @param {string} path
 */
const isListing = (path) => /^\/v1\/([^/?]+\/[^/?]+|dunlin\.queues\/[^/?]+\/failed)(\?|$)/.test(path)

/** @param {unknown} value */
const isPlainObject = (value) => Object.prototype.toString.call(value) === "[object Object]"

/**
 * @template {Function} Callback
 * @param {Callback} given
 */
function callbackOf(given) {
    if (typeof given !== "function") throw new TypeError(`A watch needs a function to call, not ${String(given)}.`)
    return given
}

/**
 * @param {AbortSignal | undefined} signal
 * @param {() => () => void} subscribe
 */
function subscribeUntil(signal, subscribe) {
    if (signal?.aborted) return () => {}
    const unsubscribe = subscribe()
    const end = () => {
        signal?.removeEventListener("abort", end)
        unsubscribe()
    }
    if (signal?.aborted) end() // the first callback has aborted it
    else signal?.addEventListener("abort", end)
    return end
}
