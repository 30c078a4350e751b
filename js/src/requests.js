// Requests: sends HTTP requests to the gateway, and repeats them where that is safe.
import {GatewayError, clientError, errorOf, isBadToken, isTemporary, isTimedOut} from "./errors.js"
import {parseJson} from "./json.js"
import {parameterOf, refuseDotNames, spaceOf} from "./paths.js"
import {pauseAfter, sleep} from "./pauses.js"
import {randomKey} from "./secret.js"

/** @import {Settings} from "./gateway.js" */
/** @import {OwnWrites} from "./own_writes.js" */

/**
 * @typedef {object} RequestOptions
 * @property {HeadersInit} [headers] More header fields, such as If-Match.
 * @property {AbortSignal} [signal] Ends the waiting. A change may have been made nevertheless.
 */
/** @typedef {RequestOptions & {method: string, path: string, body?: BodyInit}} Request */

const requestsAtOnce = 16 // each change leaves a token, and a request can carry only 64
const requestsWaitingMax = 10_000
const readAttemptsMax = 3
const answerMargin = 5000 // milliseconds that an answer may take beyond the node's deadline

// A request with `keepalive` outlives its page. Browsers allow 64 KiB for all of them; half is left to the page.
let keepaliveRoom = 32 * 1024

export class Requests {
    #settings
    #writes
    #running = 0
    /** @type {(() => void)[]} */
    #waiting = []

    /**
     * @param {Settings} settings
     * @param {OwnWrites} writes
     */
    constructor(settings, writes) {
        this.#settings = settings
        this.#writes = writes
    }

    /**
     * Sends a request, and repeats it after a temporary failure. A change of an object gets an Idempotency-Key for
     * that. Other requests that are not reads go to pages of the program, and are sent only once.
     * @param {Request} request
     * @returns {Promise<any>}
     */
    async send(request) {
        const {method, path, signal} = request
        const headers = new Headers(request.headers)
        const isChange = ["PATCH", "DELETE"].includes(method) && spaceOf(path) !== undefined
        if (isChange && !headers.has("Idempotency-Key")) headers.set("Idempotency-Key", randomKey())
        if (isChange && !headers.has("Prefer")) headers.set("Prefer", "repeat=current")
        const attemptsMax = isChange ? Infinity : ["GET", "HEAD"].includes(method) ? readAttemptsMax : 1
        const end = Date.now() + this.#settings.patience
        for (let attempts = 1; ; ++attempts) {
            try {
                return await this.sendOnce({...request, headers}, attempts === 1)
            } catch (error) {
                if (!mayRepeat(path, error) || attempts >= attemptsMax || Date.now() >= end) throw error
                if (isChange) markRetry(headers, /** @type {GatewayError} */ (error))
            }
            await sleep(pauseAfter(attempts), signal)
        }
    }

    /**
     * @param {Request} request
     * @param {boolean} mayOutlivePage
     * @returns {Promise<any>}
     */
    async sendOnce(request, mayOutlivePage) {
        refuseDotNames(request.path)
        if (this.#running < requestsAtOnce) ++this.#running
        else await this.#turn()
        const bytes = mayOutlivePage && request.method !== "GET" ? mostBytesOf(request.body) : Infinity
        const keepalive = bytes <= keepaliveRoom
        if (keepalive) keepaliveRoom -= bytes
        try {
            return await this.#exchange(request, keepalive)
        } finally {
            if (keepalive) keepaliveRoom += bytes
            const next = this.#waiting.shift()
            if (next) next()
            else --this.#running
        }
    }

    /** @returns {Promise<void>} */
    #turn() {
        if (this.#waiting.length < requestsWaitingMax) return new Promise((begin) => this.#waiting.push(begin))
        throw clientError("too_many", `${requestsWaitingMax} requests are waiting. Wait for their answers first.`)
    }

    /**
     * @param {Request} request
     * @param {boolean} keepalive
     * @returns {Promise<any>}
     */
    async #exchange(request, keepalive) {
        const {path} = request
        const headers = new Headers(request.headers)
        const secret = this.#settings.secret()
        if (secret && !headers.has("Authorization")) headers.set("Authorization", `Bearer ${secret}`)
        const tokens = this.#writes.tokensFor(path)
        if (tokens.length) headers.append("Dunlin-Token", tokens.join(","))

        const {answer, text} = await this.#fetch({...request, headers}, keepalive)
        this.#writes.replace(path, answer.ok ? tokens : [], answer.headers.get("Dunlin-Token"))
        if (answer.ok) return contentOf(answer, text)
        const error = errorOf({...problemIn(text), status: answer.status})
        if (!this.#writes.forget(path, tokens, error)) throw error
        if (isBadToken(error)) return this.#exchange(request, keepalive)
        let detail = "An earlier change of this client has not reached the node. Later requests do not wait for it."
        if (headers.has("Idempotency-Key"))
            detail += " This change may have been applied, so check before you repeat it."
        throw new GatewayError(detail, {status: error.status, code: "dunlin.client.write_timed_out"}, error)
    }

    /**
     * @param {Request} request
     * @param {boolean} keepalive
     */
    async #fetch({method, path, headers, body, signal}, keepalive) {
        signal?.throwIfAborted()
        const {fetch = globalThis.fetch, credentials} = this.#settings
        const url = this.#settings.url(path)
        const ending = new AbortController()
        const abort = () => ending.abort()
        const timer = setTimeout(abort, (Number(parameterOf(path, "deadline")) || 10_000) + answerMargin)
        signal?.addEventListener("abort", abort)
        try {
            const answer = await fetch(url, {method, headers, body, credentials, keepalive, signal: ending.signal})
            return {answer, text: await answer.text()}
        } catch (cause) {
            signal?.throwIfAborted()
            throw clientError("no_answer", `${url.host} has not answered.`, cause)
        } finally {
            clearTimeout(timer)
            signal?.removeEventListener("abort", abort)
        }
    }
}

/**
 * Marks the next attempts of a change as retries, unless the failed one has surely changed nothing. A retry waits for
 * all nodes, so it fails while one of them is down.
 * @param {Headers} headers
 * @param {GatewayError} error
 */
export function markRetry(headers, {status, code}) {
    const isRefused = status === 429 || (status === 503 && code.startsWith("dunlin.")) || code.endsWith(".too_many")
    if (!isRefused) headers.set("Dunlin-Retry", "1")
}

/**
 * @param {string} path
 * @param {unknown} error
 */
function mayRepeat(path, error) {
    if (!(error instanceof GatewayError) || error.code === "dunlin.client.write_timed_out") return false
    const hasOwnDeadline = parameterOf(path, "copies") !== null || parameterOf(path, "deadline") !== null
    return isTemporary(error) && !(isTimedOut(error) && hasOwnDeadline)
}

/**
 * A unit of UTF-16 takes up to three bytes in UTF-8.
 * @param {BodyInit} body
 */
const mostBytesOf = (body = "") =>
    typeof body === "string" || body instanceof URLSearchParams ? 3 * String(body).length : Infinity

/**
 * Returns the JSON of an answer, or null if it has none.
 * @param {Response} answer
 * @param {string} text
 */
function contentOf(answer, text) {
    const isJson = text.startsWith("{") || (text !== "" && /[/+]json\b/.test(answer.headers.get("Content-Type") ?? ""))
    try {
        return isJson ? parseJson(text) : null
    } catch (cause) {
        throw clientError("no_answer", "The answer is not complete JSON.", cause)
    }
}

/** @param {string} text */
function problemIn(text) {
    try {
        const {detail, code, title, type} = JSON.parse(text)
        return {detail, code: typeof code === "string" ? code : "", title, type}
    } catch {
        return {} // the error page of a proxy
    }
}
