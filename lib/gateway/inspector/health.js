// Health: says in plain words how the cluster is, as far as one node knows.
import {el, numberText, setText, showAll} from "./dom.js"
import {healthOf, nameOf} from "./links.js"

/** @import {Peer} from "./links.js" */
/** @typedef {{level: "ok" | "warning" | "error", text: string, link?: string}} Finding */

const namesMost = 5

const states = {
    starting: "is starting",
    awaiting_cluster: "is waiting for the cluster",
    file_failed: "has lost its data file, and tries to open it again",
    removed: "was removed from the cluster",
    needs_restart: "must be restarted",
    repairing: "is being repaired",
    wrong_key: "is refused by the other nodes, because it has another cluster key",
    refused: "is refused by the other nodes, because they belong to another cluster",
    cannot_save: "cannot save, because its disk is full or hangs",
    catching_up: "is catching up with its peers",
    no_decisions: "gets no decisions, although a peer does",
    wrong_shards: "has other options for a sharded space than the cluster",
    other_protocol: "runs another protocol than its cluster",
    stopping: "stops when its running jobs have ended",
    stopped: "has stopped",
}
const passingStates = ["starting", "catching_up", "repairing", "stopping"]

const verdicts = {
    error: "Something is broken.",
    warning: "The cluster needs attention.",
    ok: "The cluster is healthy.",
}

/** @type {(count: number, one: string, many: string) => string} */
const counted = (count, one, many) => `${numberText(count)} ${count === 1 ? one : many}`

/** @type {(level: Finding["level"], isSo: unknown, text: string, link?: string) => Finding[]} */
const finding = (level, isSo, text, link) => (isSo ? [{level, text, link}] : [])

/** @param {Peer[]} peers */
const listed = (peers) => peers.slice(0, namesMost).map(nameOf).join(", ") +
    (peers.length > namesMost ? ` and ${peers.length - namesMost} more` : "")

/** @param {Peer[]} peers */
function peerFindings(peers) {
    if (!peers.length) return finding("ok", true, "This node knows no other node.")
    const away = peers.filter((p) => !p.linked), silent = peers.filter((p) => p.linked && p.suspected)
    const behind = peers.filter((p) => healthOf(p) === "behind" && !p.suspected)
    const all = [
        ...finding("warning", away.length, `Linked to ${peers.length - away.length} of ${peers.length} other nodes. ` +
            `Not linked: ${listed(away)}. They catch up when they are back.`),
        ...finding("warning", silent.length, `Silent, and suspected to have failed: ${listed(silent)}.`),
        ...finding("warning", behind.length, `Behind for 2 seconds or more: ${listed(behind)}.`),
    ]
    const nodes = peers.length === 1 ? "Both nodes" : `All ${peers.length + 1} nodes`
    return all.length ? all : finding("ok", true, `${nodes} are connected and up to date.`)
}

/** @param {[string, import("./shards.js").Sharded]} named */
function shardFindings([name, {copies, shards, problem}]) {
    if (problem) return finding("error", true, `This node cannot use the sharded space ${name}: ${problem}.`)
    const lost = shards.filter((s) => !s.answering).length
    const short = shards.filter((s) => s.answering && s.answering < copies).length
    return [
        ...finding("error", lost, `No node answers for ${counted(lost, "shard", "shards")} of ${name}. ` +
            "Their objects cannot be read or changed."),
        ...finding("warning", short, `${counted(short, "shard", "shards")} of ${name} ` +
            `${short === 1 ? "has" : "have"} fewer than ${copies} copies.`),
    ]
}

/**
 * @param {any} node The answer to /inspector/node.
 * @returns {Finding[]}
 */
function findingsOf(node) {
    const open = node.alarms.filter((alarm) => !alarm.ended && alarm.severity !== "note")
    const trouble = node.decisions?.trouble, failed = node.decisions?.queues.filter((q) => q.set_aside) ?? []
    return [
        ...finding(passingStates.includes(node.state) ? "warning" : "error", node.state !== "ready",
            `This node ${states[node.state] ?? node.state}.`),
        ...peerFindings(node.peers),
        ...finding("error", trouble, `Unique fields, jobs and other decisions may fail: ${trouble}`),
        ...Object.entries(node.sharded).flatMap(shardFindings),
        ...finding(open.some((alarm) => alarm.severity === "error") ? "warning" : "ok", open.length,
            `${counted(open.length, "alarm is", "alarms are")} open. See the list below.`),
        ...failed.flatMap((q) =>
            finding("ok", true, `${counted(q.set_aside, "job has", "jobs have")} failed in ${q.name}.`, "#/jobs")),
        ...finding("ok", !node.has_file, "This node has no data file. It keeps its objects only in memory."),
    ]
}

/** Returns an element whose show() takes the answer to /inspector/node, or null if the node does not answer. */
export function healthBox() {
    const verdict = el("h2"), list = el("ul"), all = el("section", {role: "status"}, verdict, list)
    const item = ({text, link}) => el("li", {}, link ? el("a", {href: link}, text) : text)
    all.show = (node) => {
        const found = node ? findingsOf(node) : finding("error", true, "This node does not answer.")
        const level = Object.keys(verdicts).find((one) => found.some((f) => f.level === one)) ?? "ok"
        all.className = `health ${level}`
        setText(verdict, verdicts[level])
        showAll(list, found, ({text}) => text, item)
    }
    return all
}
