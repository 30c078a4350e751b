// Shards: shows where the shards of each sharded space are, which have too few copies, and what each move waits for.
import {el, numberText, setText, showAll, table} from "./dom.js"
import {nameOf} from "./links.js"

/** @typedef {{holders: string[], serving: string[], answering: number, here: boolean, waits_for: string}} Shard */
/** @typedef {{copies: number, draining: boolean, shards: Shard[], problem: string}} Sharded */
/** @typedef {{node: string, name: string, address: string}} Named */
/** @typedef {Named & {peers: Named[], sharded: Record<string, Sharded>}} Report */
/** @typedef {{name: string, space: Sharded, nameOfNode: (id: string) => string}} Item */
/** @typedef {{number: number, holders: string, copies: string, isShort: boolean, waitsFor: string}} Trouble */

const troublesMax = 100

/**
 * @param {Sharded} space
 * @returns {string}
 */
function summaryOf({copies, draining, shards, problem}) {
    if (problem) return `This node cannot use it: ${problem}.`
    const short = shards.filter((s) => s.answering < copies).length, lost = shards.filter((s) => !s.answering).length
    const parts = [`${numberText(shards.length)} shards with ${copies} copies each.`]
    parts.push(`This node has ${numberText(shards.filter((s) => s.here).length)}${draining ? ", and is drained" : ""}.`)
    if (short) parts.push(`Too few copies: ${numberText(short)}.`)
    if (lost) parts.push(`No holder answers: ${numberText(lost)}.`)
    return parts.join(" ")
}

/**
 * The shards with too few copies and those that move, the worst first.
 * @param {Item} item
 * @returns {Trouble[]}
 */
const troublesOf = ({space, nameOfNode}) => space.shards
    .map((shard, number) => ({...shard, number}))
    .filter((s) => s.answering < space.copies || s.waits_for)
    .sort((a, b) => a.answering - b.answering)
    .map((s) => ({
        number: s.number,
        holders: s.holders.map(nameOfNode).join(", "),
        copies: `${s.answering} of ${space.copies}`,
        isShort: s.answering < space.copies,
        waitsFor: s.waits_for,
    }))

/** @param {Item} first */
function shardedItem({name}) {
    const summary = el("p", {role: "status"}), more = el("p")
    const nodes = table(`Holders of ${name}`, [
        {title: "Node", text: (/** @type {[string, number, string]} */ row) => row[2]},
        {title: "Shards", text: (/** @type {[string, number]} */ row) => numberText(row[1]), number: true},
        {title: "Serving", text: (/** @type {number[]} */ row) => numberText(row[3]), number: true},
    ], (/** @type {[string]} */ row) => row[0])
    const troubles = table(`Shards of ${name} that move or have too few copies`, [
        {title: "Shard", text: (/** @type {Trouble} */ t) => t.number, number: true},
        {title: "Holders", text: (/** @type {Trouble} */ t) => t.holders},
        {
            title: "Answering",
            text: (/** @type {Trouble} */ t) => t.copies,
            mark: (/** @type {Trouble} */ t) => (t.isShort ? "away" : ""),
        },
        {title: "This node waits for", text: (/** @type {Trouble} */ t) => t.waitsFor},
    ], (/** @type {Trouble} */ t) => t.number)
    const title = el("h3", {}, el("a", {href: `#/objects/${encodeURIComponent(name)}`}, name))
    const all = el("div", {}, title, summary, nodes, troubles, more)
    all.show = (/** @type {Item} */ item) => {
        /** @type {Map<string, number>} */
        const counts = new Map()
        for (const id of item.space.shards.flatMap((s) => s.holders)) counts.set(id, (counts.get(id) ?? 0) + 1)
        const found = troublesOf(item)
        setText(summary, summaryOf(item.space))
        const served = (/** @type {string} */ id) => item.space.shards.filter((s) => s.serving.includes(id)).length
        nodes.show([...counts].sort().map(([id, count]) => [id, count, item.nameOfNode(id), served(id)]))
        troubles.show(found.slice(0, troublesMax))
        troubles.hidden = !found.length
        setText(more, found.length > troublesMax ? `And ${numberText(found.length - troublesMax)} more.` : "")
    }
    return all
}

/** Returns a section that is hidden while the program names no sharded space. */
export function shardSection() {
    const items = el("div"), all = el("section", {class: "shards"}, el("h2", {}, "Sharded spaces"), items)
    all.show = (/** @type {Report} */ node) => {
        const known = [node, ...node.peers]
        const nameOfNode = (/** @type {string} */ id) =>
            nameOf(known.find((n) => n.node.startsWith(id)) ?? {node: id, name: "", address: ""})
        const spaces = Object.entries(node.sharded).map(([name, space]) => ({name, space, nameOfNode}))
        all.hidden = !spaces.length
        showAll(items, spaces, (/** @type {Item} */ item) => item.name, shardedItem)
    }
    return all
}
