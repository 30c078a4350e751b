// Outage: lets the reads of a view wait until the node is back, and says so meanwhile. So no view has to retry
// by itself, and none mistakes an outage for a refusal or for an empty result.

/** @import {Gateway} from "./gateway.js" */
/** @typedef {Pick<Gateway, "get" | "ask" | "change" | "erase" | "watch">} Calls */
/** @typedef {Calls & {hasty: Calls}} PatientGateway A read of `hasty` fails in an outage. */

const lateAfterMs = 5000
const retryAfterMs = 2000
const scanPatienceMs = 120_000
const passingCodes = /\.(no_answer|logged_out|stopped|overloaded|shard_busy|no_holder|no_majority|\w*timed_out)$/

/** @param {any} error Without a code, it comes from a proxy or from the application around the page. */
export const isOutage = ({status, code}) =>
    (code ? passingCodes.test(code) : status === 408 || status === 429 || status >= 500)

/**
 * Gives {answer}, or an {outage} after which the read is worth repeating. A scan that has used up its time is not.
 * @type {(gateway: Gateway, path: string, signal: AbortSignal) => Promise<{answer?: any, outage?: Error}>}
 */
async function tryToRead(gateway, path, signal) {
    const isScan = /[?&]scan(&|$)/.test(path), end = performance.now() + scanPatienceMs
    try {
        return {answer: await gateway.get(isScan ? `${path}&deadline=${scanPatienceMs}` : path, {signal})}
    } catch (error) {
        if (!isOutage(error) || (isScan && (error.status === 504 || performance.now() >= end))) throw error
        return {outage: error}
    }
}

/**
 * @param {Gateway} gateway
 * @param {AbortSignal} ended Ends all reads.
 * @param {(text: string) => void} warn Gets "" when all is well again.
 * @returns {PatientGateway}
 */
export function patientGateway(gateway, ended, warn) {
    /** @type {Map<unknown, string>} */
    const troubles = new Map()
    function tell(source, trouble = "") {
        if (trouble) troubles.set(source, trouble)
        else troubles.delete(source)
        const [first] = troubles.values()
        if (!ended.aborted) warn(first ? `${first} What you see may be old. The page keeps trying.` : "")
    }
    async function read(path, signal, waits) {
        const own = Symbol(), late = setTimeout(tell, lateAfterMs, own, "The node has not answered yet.")
        try {
            for (; ; await new Promise((done) => setTimeout(done, retryAfterMs))) {
                const {answer, outage} = await tryToRead(gateway, path, signal)
                if (!outage) return answer
                if (!waits) throw outage
                clearTimeout(late)
                tell(own, outage.message.replace(/\.?$/, "."))
            }
        } finally {
            clearTimeout(late)
            tell(own)
        }
    }
    const callsThat = (waits) => ({
        ...Object.fromEntries(["ask", "change", "erase", "watch"].map((name) => [name, gateway[name].bind(gateway)])),
        get: (path, {signal = ended} = {}) => read(path, signal, waits),
    })
    ended.addEventListener("abort",
        gateway.watchConnection((state) => tell(gateway, state === "offline" ? "The connection is broken." : "")))
    return {...callsThat(true), hasty: callsThat(false)}
}
