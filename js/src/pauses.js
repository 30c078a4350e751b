// Pauses: how long the client waits before it tries again.

/**
 * Returns 0.5 to 5 seconds, in milliseconds. The least pause gives a change the time to reach the other nodes, so that
 * they recognise the repeated request. The random part keeps clients from returning all at once.
 * @param {number} failures how many attempts have failed in a row, at least 1
 */
export const pauseAfter = (failures) => Math.min(500 * 1.5 ** (failures - 1), 4000) * (1 + Math.random() / 4)

/**
 * Ends early if the signal is aborted.
 * @param {number} milliseconds
 * @param {AbortSignal} [signal]
 * @returns {Promise<void>}
 */
export function sleep(milliseconds, signal) {
    return new Promise((resolve) => {
        const wake = () => {
            clearTimeout(timer)
            signal?.removeEventListener("abort", wake)
            resolve()
        }
        const timer = setTimeout(wake, milliseconds)
        signal?.addEventListener("abort", wake)
    })
}
