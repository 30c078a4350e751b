// Node: shows the health of the cluster, and this node's alarms, peers, decisions and spaces. The view polls the
// gateway every second while the page is visible.
import {bytesText, el, numberText, setText, showAll, spanText, table, timeText} from "./dom.js"
import {drawing} from "./drawing.js"
import {TokenNeeded} from "./gateway.js"
import {graph, graphFigure} from "./graph.js"
import {healthBox} from "./health.js"
import {gapMs, NodeHistory} from "./history.js"
import {byName, healthOf, nameOf} from "./links.js"
import {shardSection} from "./shards.js"

const linkText = (peer) => (!peer.linked ? "not linked" : peer.suspected ? "linked, but silent" : "linked")

function lagText(peer) {
    if (!peer.lag_changes) return "nothing"
    const changes = peer.lag_changes === 1 ? "1 change" : `${numberText(peer.lag_changes)} changes`
    return `${changes}, ${spanText(Math.max(0, peer.lag_seconds))}`
}

const lagScaleLeast = 0.1 // seconds
const rateText = (rate) => `${rate.toLocaleString(undefined, {maximumFractionDigits: rate < 10 ? 1 : 0})}/s`

function lagGraph(history) {
    const picture = graph(spanText, lagScaleLeast), cell = el("span", {}, picture)
    cell.show = (peer) => {
        cell.className = healthOf(peer) === "ok" ? "" : healthOf(peer)
        picture.show(history.lags.get(peer.node))
    }
    return cell
}

function graphs() {
    const made = graphFigure("Changes made here", rateText, 1), received = graphFigure("Changes received", rateText, 1)
    const lag = graphFigure("Largest lag of a linked node", spanText, lagScaleLeast)
    const all = el("dl", {class: "figures graphs"}, made, received, lag)
    all.show = (history) => {
        made.show(history.made)
        received.show(history.received)
        lag.show(history.lag)
    }
    return all
}

const peerTable = (history) => table("Other nodes", [
    {title: "Node", text: nameOf},
    {title: "Address", text: (p) => p.address},
    {title: "Link", text: linkText, mark: (p) => (p.linked && !p.suspected ? "" : "away")},
    {title: "Still lacks", text: lagText, mark: (p) => (healthOf(p) === "ok" ? "" : healthOf(p))},
    {title: "Lag", create: () => lagGraph(history)},
    {title: "In its queue", text: (p) => bytesText(p.unsent_bytes), number: true},
], (p) => p.node)

const spaceTable = () => table("Spaces", [
    {title: "Space", text: (s) => s.name, link: (s) => `#/objects/${encodeURIComponent(s.name)}`},
    {title: "Objects in memory", text: (s) => numberText(s.objects_in_memory), number: true},
    {title: "Memory", text: (s) => bytesText(s.memory_bytes), number: true},
    {title: "Changes made here", text: (s) => numberText(s.changes_made), number: true},
    {title: "Received", text: (s) => numberText(s.changes_received), number: true},
    {title: "Stranded rights", text: (s) => numberText(s.rights_stranded + s.rights_withheld), number: true},
], (s) => s.name)

function figure(label, valueOf, meterOf, markOf) {
    const value = el("dd"), meter = meterOf && el("meter", {min: 0, max: 1, high: 0.9, optimum: 0, "aria-label": label})
    const all = el("div", {}, el("dt", {}, label), value, meter)
    all.show = (node) => {
        setText(value, valueOf(node))
        value.className = markOf?.(node) || ""
        if (meter) meter.value = meterOf(node)
    }
    return all
}

const memoryOf = (node) => node.spaces.map((s) => s.memory_bytes)
const share = (part, whole) => (whole ? part / whole : 0)

const openAlarms = (node) => node.alarms.filter((a) => !a.ended)

const figures = () => [
    figure("Memory of the objects", (n) => bytesText(memoryOf(n).reduce((a, b) => a + b, 0)),
        (n) => share(Math.max(0, ...memoryOf(n)), n.memory_limit_bytes)),
    figure("Data file", (n) => (n.has_file ? bytesText(n.file_bytes) : "none")),
    figure("Log of past changes", (n) => bytesText(n.log_bytes), (n) => share(n.log_bytes, n.log_budget_bytes)),
    figure("Waiting for the disk", (n) => bytesText(n.save_queue_bytes)),
    figure("Open alarms", (n) => numberText(openAlarms(n).length), null, (n) => openAlarms(n).length && "warning"),
]

function alarmItem() {
    const when = el("small"), text = el("span"), badge = el("b")
    const item = el("li", {}, badge, " ", text, " ", when)
    item.show = (a) => {
        item.className = a.ended ? "ended" : a.severity
        setText(badge, a.ended ? "ended" : a.severity)
        setText(text, a.text)
        const raised = a.times > 1 ? `${numberText(a.times)} times, last ${timeText(a.last)}` : timeText(a.last)
        setText(when, a.ended ? `${raised}; ended ${timeText(a.ended)}` : raised)
    }
    return item
}

/// The node writes what it owns as KIND/NAME.
const ownedKinds = {owner: "name", queue: "queue", every: "periodic work"}

const ownedTable = () => table("Owned by this node", [
    {title: "Owned by this node", text: ([key]) => key.slice(key.indexOf("/") + 1)},
    {title: "Kind", text: ([key]) => ownedKinds[key.split("/")[0]] ?? ""},
    {title: "Token", text: ([, token]) => String(token), number: true},
], ([key]) => key)

/// Only the node that runs a queue counts its jobs.
const jobsText = (queue, count) => (queue.runs_here ? numberText(count) : "–")

const queueTable = () => table("Queues", [
    {title: "Queue", text: (q) => q.name},
    {title: "Runs here", text: (q) => (q.runs_here ? "yes" : "no")},
    {title: "Waiting", text: (q) => jobsText(q, q.waiting), number: true},
    {title: "Running", text: (q) => jobsText(q, q.running), number: true},
    {title: "Failed", text: (q) => jobsText(q, q.set_aside), mark: (q) => (q.set_aside ? "away" : ""), number: true},
    {title: "Done here", text: (q) => numberText(q.done), number: true},
    {title: "Failures here", text: (q) => numberText(q.failures), number: true},
], (q) => q.name)

/// Returns a section that is hidden while no node of the cluster uses decisions.
function decisionSection() {
    const voters = el("p"), trouble = el("p", {class: "error", role: "status"}), more = el("p")
    const owned = ownedTable(), queues = queueTable()
    const all = el("section", {class: "decisions"}, el("h2", {}, "Decisions"), voters, trouble, queues, owned, more)
    all.show = (node) => {
        const d = node.decisions
        all.hidden = !d
        if (!d) return
        const named = (id) => nameOf([node, ...node.peers].find((n) => n.node === id) ?? {node: id})
        const names = d.voters.map(named).sort((a, b) => a.localeCompare(b, undefined, {numeric: true}))
        const tokens = Object.entries(d.tokens)
        setText(voters,
            `Voters: ${names.join(", ") || "none yet"}. Leader: ${d.decider ? named(d.decider) : "none yet"}.`)
        setText(trouble, d.trouble && `Trouble: ${d.trouble}`)
        queues.show(d.queues)
        queues.hidden = !d.queues.length
        owned.show(tokens)
        owned.hidden = !tokens.length
        setText(more, d.owned > tokens.length ? `And ${numberText(d.owned - tokens.length)} more.` : "")
    }
    return all
}

/// Behind one URL there may be several workers, and each is a node. The view stays with one of them while that answers
/// now and then. The returned function gives null if only others have answered.
function nodeReader(gateway) {
    let id, heard = -Infinity
    return async () => {
        for (let tries = 0; tries < 3; ++tries) {
            const node = await gateway.get("inspector/node")
            if (node.node !== id && performance.now() - heard < gapMs) continue
            id = node.node
            heard = performance.now()
            return node
        }
        return null
    }
}

export async function nodeView({gateway, content, ended, fail}) {
    const title = el("h1", {tabindex: -1}, "Node"), address = el("p"), health = healthBox()
    const history = new NodeHistory(), trends = graphs()
    const list = figures(), peers = peerTable(history), spaces = spaceTable(), links = drawing()
    const decisions = decisionSection(), shards = shardSection()
    const alarms = el("ul", {class: "alarms"}), noAlarms = el("p", {}, "None since the node has started.")
    const section = (name, ...inside) => el("section", {}, el("h2", {}, name), inside)
    const scrolls = el("div", {class: "scrolls", tabindex: 0}, peers)
    const nodes = section("Nodes", el("div", {class: "nodes"}, links, scrolls))

    function show(node) {
        const others = node.peers.sort(byName)
        history.add(node)
        trends.show(history)
        setText(title, nameOf(node))
        const at = node.name && node.address && `, at ${node.address}`
        setText(address, `The cluster as seen from this node${at}`)
        document.title = `${nameOf(node)} – dunlin`
        health.show(node)
        for (const one of list) one.show(node)
        links.show(node, others)
        peers.show([...others.filter((p) => !p.linked), ...others.filter((p) => p.linked)])
        scrolls.hidden = !others.length
        decisions.show(node)
        shards.show(node)
        spaces.show(node.spaces.filter((s) => !s.is_shard))
        const openFirst = [...openAlarms(node), ...node.alarms.filter((a) => a.ended)]
        showAll(alarms, openFirst, (a) => a.kind + a.first + a.text, alarmItem)
        noAlarms.hidden = node.alarms.length > 0
    }

    const all = el("div", {hidden: true}, address, health, el("dl", {class: "figures"}, list), trends,
        nodes, section("Alarms", noAlarms, alarms), decisions, shards, section("Spaces", spaces))
    content.append(title, all)
    const readNode = nodeReader(gateway.hasty) // an outage is what this view reports
    for (; !ended.aborted; await new Promise((done) => setTimeout(done, 1000))) {
        if (document.hidden) continue
        try {
            const node = await readNode()
            if (!node || ended.aborted) continue
            show(node)
            all.hidden = false
            content.querySelector(".problem")?.remove()
        } catch (error) {
            if (error instanceof TokenNeeded) return fail(error)
            health.show(null)
            fail(new Error(`What you see may be old. (${error.message})`))
        }
    }
}
