// Repeat: runs a request again and again while the page is visible.
import {TokenNeeded} from "./gateway.js"

const pauseLeastMs = 2000
const pauseFactor = 20 // a slow request is repeated less often, so that an open page does not keep the node busy

/**
 * Calls `step` now, and after each pause. It ends with `ended`, or when the gateway asks for a token.
 * @param {() => Promise<void>} step
 * @param {AbortSignal} ended
 * @param {(error: Error) => void} fail
 */
export async function repeat(step, ended, fail) {
    for (let isFirst = true; !ended.aborted; isFirst = false) {
        const start = performance.now()
        let pause = pauseLeastMs
        try {
            if (isFirst || !document.hidden) await step()
            pause = Math.max(pause, pauseFactor * (performance.now() - start))
        } catch (error) {
            if (!ended.aborted) fail(/** @type {Error} */ (error))
            if (error instanceof TokenNeeded) return
        }
        await new Promise((done) => setTimeout(done, pause))
    }
}
