// Shared value: one element of a map of ephemerals or of a presence, which lasts as long as this client is connected.
import {callSafely} from "./errors.js"
import {toRequestJson} from "./json.js"
import {sleep} from "./pauses.js"

/** @import {GatewayError} from "./errors.js" */
/** @import {Requests} from "./requests.js" */
/** @import {Watches} from "./watches.js" */

const sharePauseMs = 30 // between two requests

/** @param {unknown} error */
const isBadValue = (error) => error instanceof TypeError || error instanceof RangeError

export class SharedValue {
    #requests
    #path
    #pointer
    #failed
    #unsubscribe
    /** @type {unknown} */
    #value
    /** @type {string | undefined} The node names it when it has begun to hold the element. */
    #operation
    #isDue = false
    #isSending = false
    #hasLeft = false

    /**
     * @param {{requests: Requests, watches: Watches}} links
     * @param {string} path
     * @param {string} pointer
     * @param {unknown} value
     * @param {(error: GatewayError) => void} failed
     */
    constructor({requests, watches}, path, pointer, value, failed) {
        this.#requests = requests
        this.#path = path
        this.#pointer = pointer
        this.#value = value
        this.#failed = failed
        // The end of an earlier connection may remove the element long after this one has set it.
        /** @type {import("./watches.js").Changed} */
        const changed = (state, error, isFirst) => {
            if (this.#hasLeft) return
            this.#operation = state?.op
            if (error) failed(error)
            else if (isFirst || !state.exists) this.set(this.#value)
        }
        this.#unsubscribe = watches.subscribe(`${path}?holds=${encodeURIComponent(pointer)}`, changed)
    }

    /**
     * Call it as often as you like. Only the latest value is sent.
     * @param {unknown} value
     */
    set(value) {
        this.#value = value
        this.#isDue = true
        if (!this.#isSending) this.#send()
    }

    /** Removes the element. */
    async leave() {
        this.#hasLeft = true
        this.#operation = undefined
        while (this.#isSending) await sleep(sharePauseMs) // a late request would bring the element back
        this.#unsubscribe()
    }

    /** Without an Idempotency-Key, the node stores nothing. */
    async #send() {
        this.#isSending = true
        while (this.#isDue && this.#operation) {
            this.#isDue = false
            let pause = sharePauseMs
            try {
                const body = toRequestJson([{op: this.#operation, path: this.#pointer, value: this.#value}])
                const request = {method: "PATCH", path: this.#path, body, headers: {Prefer: "return=minimal"}}
                await this.#requests.sendOnce(request, false)
            } catch (/** @type {any} */ error) {
                const isRefused = isBadValue(error) || (error.status >= 400 && error.status < 429)
                if (isRefused) callSafely(this.#failed, error)
                else [this.#isDue, pause] = [true, 1000]
            }
            await sleep(pause)
        }
        this.#isSending = false
    }
}
