// History: remembers the rates and lags of the last minute, for the graphs. The node itself keeps no history.

/** @import {Peer} from "./links.js" */
/** @typedef {{changes_made: number, changes_received: number}} Counters */
/** @typedef {{node: string, time: number, peers: Peer[], spaces: Counters[]}} Report */
/** @typedef {{at: number, value: number}} Sample `at` is a time of performance.now(). */

const historyMs = 60_000
export const gapMs = 5000 // reports that are further apart are not connected

/**
 * @param {Sample[]} samples
 * @param {number} value
 * @returns {Sample[]}
 */
function extended(samples, value) {
    const at = performance.now()
    return [...samples.filter((sample) => sample.at >= at - historyMs), {at, value}]
}

/** @param {Peer} peer */
const lagOf = (peer) => Math.max(0, peer.lag_seconds)

export class NodeHistory {
    /** @type {Sample[]} Changes in a second. */
    made = []
    /** @type {Sample[]} */
    received = []
    /** @type {Sample[]} The largest lag of a linked peer, in seconds. A node that is down would hide all others. */
    lag = []
    /** @type {Map<string, Sample[]>} By the id of the peer. */
    lags = new Map()
    /** @type {Report | null} */
    #last = null

    /** @param {Report} report */
    add(report) {
        this.made = this.#withRate(this.made, report, "changes_made")
        this.received = this.#withRate(this.received, report, "changes_received")
        this.lag = extended(this.lag, Math.max(0, ...report.peers.filter((peer) => peer.linked).map(lagOf)))
        this.lags = new Map(report.peers.map((p) => [p.node, extended(this.lags.get(p.node) ?? [], lagOf(p))]))
        this.#last = report
    }

    /**
     * @param {Sample[]} samples
     * @param {Report} report
     * @param {"changes_made" | "changes_received"} counter
     */
    #withRate(samples, report, counter) {
        if (this.#last?.node !== report.node) return []
        const total = (/** @type {Report} */ of) => of.spaces.reduce((sum, space) => sum + space[counter], 0)
        const changes = total(report) - total(this.#last), ms = report.time - this.#last.time
        // The counters fall when the node restarts, and its clock can be set back.
        return changes < 0 || ms <= 0 ? samples : extended(samples, (1000 * changes) / ms)
    }
}
