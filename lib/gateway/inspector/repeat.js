// Repeat: runs a request again and again while the page is visible.
import {TokenNeeded} from "./gateway.js"

const pauseLeastMs = 2000
const pauseMostMs = 30_000
const pauseFactor = 20 // a slow request is repeated less often, so that an open page does not keep the node busy

/**
 * Calls `step` now, and after each pause. It ends with `ended`, or when the gateway asks for a token.
 * @param {() => Promise<void>} step
 * @param {AbortSignal} ended
 * @param {(error: Error) => void} fail
 */
export async function repeat(step, ended, fail) {
    let tookBefore = 0 // one slow step may have met an outage, so only the faster of two counts
    for (let isFirst = true; !ended.aborted; isFirst = false) {
        const start = performance.now()
        let pause = pauseLeastMs
        try {
            if (isFirst || !document.hidden) await step()
            const took = performance.now() - start
            pause = Math.min(Math.max(pause, pauseFactor * Math.min(took, tookBefore)), pauseMostMs)
            tookBefore = took
        } catch (error) {
            if (!ended.aborted) fail(/** @type {Error} */ (error))
            if (error instanceof TokenNeeded) return
        }
        await new Promise((done) => setTimeout(done, pause))
    }
}
