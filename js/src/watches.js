// Watches: runs all watches of a Gateway on one connection. Subscribers of the same target share one watch.
import {Connection} from "./connection.js"
import {TokenNeeded, callSafely, clientError, errorOf, isBadToken, isTemporary} from "./errors.js"
import {parseJson, toJson} from "./json.js"
import {patched} from "./patches.js"
import {parameterOf} from "./paths.js"
import {pauseAfter} from "./pauses.js"

/** @import {GatewayError} from "./errors.js" */
/** @import {Settings} from "./gateway.js" */
/** @import {OwnWrites} from "./own_writes.js" */
/** @import {Requests} from "./requests.js" */

/** @typedef {(state: any, error: GatewayError | undefined, isFirst: boolean) => void} Changed */
/** @typedef {{changed: Changed, isTold: boolean}} Subscriber */
/**
 * @typedef {object} Watch
 * @property {string} target
 * @property {Set<Subscriber>} subscribers
 * @property {string[]} tokens The own writes that the node was asked to wait for.
 * @property {number} failures In a row.
 * @property {string} [last] The latest message since the watch was started, if it has a state.
 * @property {GatewayError} [error] Why the watch has ended.
 * @property {ReturnType<typeof setTimeout>} [timer] Starts the watch again.
 */

/**
 * Whether each message has the whole state. The watch of a type, or of edits, sends it in parts.
 * @param {string} target
 */
const isSentWhole = (target) => target.split("?")[0].split("/").length > 4 && parameterOf(target, "since") === null

export class Watches {
    /** @type {Map<string, Watch>} */
    #all = new Map()
    #writes
    #requests
    #isProbing = false

    /**
     * @param {Settings} settings
     * @param {OwnWrites} writes
     * @param {Requests} requests
     */
    constructor(settings, writes, requests) {
        this.#writes = writes
        this.#requests = requests
        this.connection = new Connection(settings, {
            opened: () => this.#all.forEach((watch) => this.#start(watch)),
            refused: () => this.#explainRefusal(),
            received: (message, json) => this.#receive(message, json),
        })
    }

    /**
     * Returns a function that ends the subscription.
     * @param {string} target
     * @param {Changed} changed
     */
    subscribe(target, changed) {
        if (this.connection.state === "idle") this.connection.open()
        const subscriber = {changed, isTold: false}
        const known = this.#all.get(target)
        /** @type {Watch} */
        const watch = known ?? {target, subscribers: new Set(), tokens: [], failures: 0}
        this.#all.set(target, watch)
        watch.subscribers.add(subscriber)
        if (!known || watch.error) {
            this.#start(watch)
        } else if (watch.last && isSentWhole(target)) {
            tellState(subscriber, watch.last, true)
        } else if (watch.last) {
            this.connection.unwatch(target)
            this.#start(watch)
        }
        return () => this.#unsubscribe(watch, subscriber)
    }

    /**
     * Calls `changed` with all objects of a type, as soon as they are listed and after each change.
     * @param {string} target
     * @param {(objects: Map<string, any>, error?: GatewayError) => void} changed
     */
    subscribeToAll(target, changed) {
        let objects = new Map(), shown = objects
        /** @type {Changed} */
        const collect = (state, error, isFirst) => {
            if (error) return changed(shown, error)
            if (isFirst) objects = new Map() // objects may have been erased while there was no connection
            if (state.value) objects.set(state.key, state.value)
            else objects.delete(state.key)
            if (state.listed) shown = objects
            if (shown === objects) changed(shown)
        }
        return this.subscribe(`${target}${target.includes("?") ? "&" : "?"}listed`, collect)
    }

    /** Moves all watches to a new socket, also those that were refused. */
    reconnect() {
        for (const watch of this.#all.values()) watch.last = undefined // it may be meant for another user
        if (this.#all.size) this.connection.open()
    }

    /**
     * @param {Watch} watch
     * @param {Subscriber} subscriber
     */
    #unsubscribe(watch, subscriber) {
        if (!watch.subscribers.delete(subscriber) || watch.subscribers.size) return
        clearTimeout(watch.timer)
        this.#all.delete(watch.target)
        if (this.#all.size) this.connection.unwatch(watch.target)
        else this.connection.close()
    }

    /** @param {Watch} watch */
    #start(watch) {
        clearTimeout(watch.timer)
        watch.last = watch.error = undefined
        watch.tokens = this.#writes.tokensFor(watch.target)
        this.connection.send({watch: watch.target, reach: watch.tokens.join(",") || undefined})
    }

    /**
     * @param {any} message
     * @param {string} json
     */
    #receive(message, json) {
        const watch = this.#all.get(message.watch)
        if (!watch) return
        if (message.error) return this.#fail(watch, message.error)
        if (message.patch) {
            if (!watch.last) return this.reconnect()
            const [{state}, {patch}] = [watch.last, json].map(parseJson)
            json = toJson({state: patched(state, patch)})
        }
        const isFirst = !watch.last
        watch.last = json
        watch.failures = 0
        forEachSubscriber(watch, (subscriber) => tellState(subscriber, json, isFirst))
    }

    /**
     * @param {Watch} watch
     * @param {import("./errors.js").Problem} problem
     */
    #fail(watch, problem) {
        const error = errorOf(problem)
        if (this.#writes.forget(watch.target, watch.tokens, error) && isBadToken(error)) return this.#start(watch)
        watch.last = undefined
        watch.error = error
        if (error.status >= 429) watch.timer = setTimeout(() => this.#start(watch), pauseAfter(++watch.failures))
        forEachSubscriber(watch, (subscriber) => tellError(subscriber, errorOf(problem)))
    }

    /**
     * A browser does not say why a socket could not be opened, so this asks over HTTP. All subscribers learn that a
     * token is needed. Only those that have heard nothing yet learn of other causes; the rest keep their state.
     */
    async #explainRefusal() {
        if (this.#isProbing) return
        this.#isProbing = true
        const cause = await this.#requests.sendOnce({method: "GET", path: "/v1"}, false).then(() => {}, (why) => why)
        this.#isProbing = false
        if (this.connection.state !== "offline") return
        const needsToken = cause instanceof TokenNeeded
        const reason = cause && (isTemporary(cause) || cause.status === 421) ? ` ${cause.message}` : ""
        const detail = `Cannot open a WebSocket.${reason} Retrying.`
        const error = needsToken ? cause : clientError("no_answer", detail, cause)
        for (const watch of [...this.#all.values()]) {
            const isNews = needsToken && !(watch.error instanceof TokenNeeded)
            if (needsToken) watch.error = error
            forEachSubscriber(watch, (subscriber) => (isNews || !subscriber.isTold) && tellError(subscriber, error))
        }
    }
}

/**
 * A callback may add and remove subscribers. Neither kind is visited.
 * @param {Watch} watch
 * @param {(subscriber: Subscriber) => unknown} visit
 */
function forEachSubscriber({subscribers}, visit) {
    for (const subscriber of [...subscribers]) if (subscribers.has(subscriber)) visit(subscriber)
}

/**
 * Each subscriber gets a state of its own, which it may modify.
 * @param {Subscriber} subscriber
 * @param {string} json
 * @param {boolean} isFirst
 */
function tellState(subscriber, json, isFirst) {
    subscriber.isTold = true
    callSafely(subscriber.changed, parseJson(json).state, undefined, isFirst)
}

/**
 * @param {Subscriber} subscriber
 * @param {GatewayError} error
 */
function tellError(subscriber, error) {
    subscriber.isTold = true
    callSafely(subscriber.changed, undefined, error, false)
}
