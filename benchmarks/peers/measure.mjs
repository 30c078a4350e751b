// Measures one library, and prints the figures as JSON:
//   node --expose-gc measure.mjs edits|memory LIBRARY FILE [MEASURES THAT ARE TOO SLOW]
//
// `edits` leaves the saved document in FILE, and `memory` opens it: in a process of its own, because WebAssembly never
// gives memory back. Times are CPU time of the whole process in ms.
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"

const [what, library, file, ...skipped] = process.argv.slice(2)
const { Document } = await import(`./${library}.mjs`)

const limitMs = 1000 * process.env.DUNLIN_PEERS_LIMIT
const elements = 1_000_000
const inserts = 10_000
const copies = 20

class TooSlow extends Error {}
class Wrong extends Error {}

function cpuMs() {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1000
}

let deadline = Infinity
/// Throws TooSlow if `work` goes through more items with each() than it has time for.
function timed(work) {
    gc()
    const start = cpuMs()
    deadline = start + limitMs
    work()
    deadline = Infinity
    return cpuMs() - start
}
function each(items, visit) {
    items.forEach((item, n) => {
        if ((n % 10 === 0 || items.length <= 100) && cpuMs() > deadline) throw new TooSlow()
        visit(item, n)
    })
}

function readTrace(name) {
    const trace = JSON.parse(gunzipSync(readFileSync(join(process.env.DUNLIN_CONFORMANCE, "text", name))))
    // The libraries count units of UTF-16, the trace counts code points. Below U+10000 they are the same.
    if (/[\u{10000}-\u{10ffff}]/u.test(JSON.stringify(trace.txns))) throw new Error(`${name} has long characters`)
    return trace
}
function check(document, trace, measure) {
    if (document.read() !== trace.endContent) throw new Wrong(`the text is not the recorded one: ${measure}`)
}
function edit(document, transaction) {
    for (const [at, erased, inserted] of transaction.patches) document.replace(at, erased, inserted)
}

/// Each agent has a replica, which receives what the agent had seen before each of its changes, delta by delta.
function replayConcurrent(trace) {
    const replicas = Array.from({ length: trace.numAgents }, (_, agent) => new Document(agent + 1))
    const sent = replicas.map(() => [])
    const seen = replicas.map(() => replicas.map(() => 0))
    const counts = [] // after each transaction: how many its agent had made
    const take = (to, from, count) => {
        for (; seen[to][from] < count; ++seen[to][from]) replicas[to].take(sent[from][seen[to][from]])
    }
    each(trace.txns, (transaction, n) => {
        const { agent, parents } = transaction
        for (const parent of parents) {
            const from = trace.txns[parent].agent
            if (from !== agent) take(agent, from, counts[parent])
        }
        sent[agent].push(replicas[agent].change(() => edit(replicas[agent], transaction)))
        counts[n] = sent[agent].length
    })
    replicas.forEach((_, to) => replicas.forEach((_, from) => to !== from && take(to, from, sent[from].length)))
    return replicas
}

const figures = {}
/// Leaves the figure out if the library needs too long.
function measure(name, work) {
    try {
        if (skipped.includes(name)) throw new TooSlow()
        figures[name] = work()
    } catch (problem) {
        if (!(problem instanceof TooSlow)) throw problem
        figures[name] = "too slow"
    }
}

function measureText() {
    const paper = readTrace("sequential-automerge-paper.json.gz")
    const friends = readTrace("concurrent-friendsforever.json.gz")
    replayConcurrent({ ...friends, txns: friends.txns.slice(0, 3000) }) // so that the code is compiled

    measure("concurrent", () => {
        let replicas
        const ms = timed(() => (replicas = replayConcurrent(friends)))
        for (const replica of replicas) check(replica, friends, "concurrent")
        return ms
    })
    let finished
    measure("batch", () => {
        const document = new Document(1)
        const ms = timed(() => document.change(() => each(paper.txns, (one) => edit(document, one))))
        check(document, paper, "batch")
        finished = document
        return ms
    })
    const deltas = []
    measure("typed", () => {
        const document = new Document(1)
        const ms = timed(() => each(paper.txns, (one) => deltas.push(document.change(() => edit(document, one)))))
        check(document, paper, "typed")
        finished = document
        return ms
    })
    if (deltas.length) figures.delta = deltas.reduce((sum, delta) => sum + delta.length, 0) / deltas.length
    if (deltas.length === paper.txns.length) {
        measure("remote", () => {
            const document = new Document(2)
            const ms = timed(() => each(deltas, (delta) => document.take(delta)))
            check(document, paper, "remote")
            return ms
        })
    }
    if (finished) measureFile(finished, paper)
}

function measureFile(document, trace) {
    const saved = document.save()
    writeFileSync(file, saved)
    figures.file = saved.length
    if (document.collect) figures.collected = document.collect().length
    measure("load", () => {
        const times = []
        while (times.length < (Math.min(...times) > 500 ? 3 : 11)) { // long times vary little
            let opened
            times.push(timed(() => (opened = new Document(2, saved)).read()))
            check(opened, trace, "load")
        }
        return times.sort((x, y) => x - y)[times.length >> 1]
    })
}

function measureList() {
    const list = new Document(1)
    if (!list.insert) return
    measure("list", () => {
        const pieces = Array.from({ length: elements / 10_000 }, () => Array(10_000).fill("a stop"))
        timed(() => each(pieces, (piece, n) => list.change(() => list.insert(n * piece.length, piece))))
        const places = Array.from({ length: inserts }, () => Math.floor(Math.random() * elements))
        const ms = timed(() => each(places, (at) => list.change(() => list.insert(at, ["another"]))))
        if (list.count() !== elements + inserts) throw new Wrong("elements are missing in the list")
        return ms / inserts
    })
}

function measureMemory() {
    const saved = new Uint8Array(readFileSync(file))
    const used = () => {
        gc()
        const { heapUsed, external } = process.memoryUsage()
        return heapUsed + external
    }
    new Document(2, saved).read()
    const before = used()
    const all = Array.from({ length: copies }, (_, n) => new Document(n + 2, saved))
    for (const one of all) one.change(() => one.replace(one.read().length, 0, "."))
    figures.memory = (used() - before) / all.length
}

try {
    if (what === "memory") measureMemory()
    else {
        measureText()
        measureList()
    }
    console.log(JSON.stringify(figures))
} catch (problem) {
    if (!(problem instanceof Wrong)) throw problem
    console.error(problem.message)
    process.exitCode = 1
}
