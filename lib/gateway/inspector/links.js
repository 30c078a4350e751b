// Links: finds out which pairs of nodes are linked, from this node's own links and from what its peers have told it.

/**
 * @typedef {object} Peer
 * @property {string} node
 * @property {string} name
 * @property {string} address
 * @property {boolean} linked
 * @property {boolean} suspected
 * @property {number} lag_seconds
 * @property {string[] | null} links The short ids of the nodes to which it is linked, or null if that is unknown.
 */
/** @typedef {{node: string, name: string, address: string}} Named */
/** @typedef {"ok" | "behind" | "away"} Health */
/** @typedef {{from: string, to: string, health: Health}} Link */

/** @param {Named} node */
const shortId = (node) => node.node.slice(0, 8)

/** @param {Named} node */
export const nameOf = (node) => node.name || node.address || shortId(node)

/** @type {(a: Named, b: Named) => number} */
export const byName = (a, b) => nameOf(a).localeCompare(nameOf(b), undefined, {numeric: true})

/**
 * A lag of less than 2 seconds is "ok", because every write causes a short lag.
 * @param {Peer} peer
 * @returns {Health}
 */
export const healthOf = (peer) => (!peer.linked ? "away" : peer.suspected || peer.lag_seconds >= 2 ? "behind" : "ok")

/**
 * Returns one item for each pair of nodes about which something is known. A link that one end denies is "away".
 * @param {Named} own
 * @param {Peer[]} peers
 * @returns {Link[]}
 */
export function linksOf(own, peers) {
    const all = peers.map((peer) => ({from: own.node, to: peer.node, health: healthOf(peer)}))
    // The last answer of a silent peer may be old.
    const told = peers.map((peer) => (peer.links && !peer.suspected ? new Set(peer.links) : null))
    for (let a = 0; a < peers.length; ++a) {
        for (let b = a + 1; b < peers.length; ++b) {
            if (!told[a] && !told[b]) continue
            const isDenied = told[a]?.has(shortId(peers[b])) === false || told[b]?.has(shortId(peers[a])) === false
            all.push({from: peers[a].node, to: peers[b].node, health: isDenied ? "away" : "ok"})
        }
    }
    return all
}
