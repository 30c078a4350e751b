// The client in Node.js, against real nodes.
import assert from "node:assert/strict"
import {createRequire} from "node:module"
import {describe, test} from "node:test"
import {setTimeout as sleep} from "node:timers/promises"
import {Gateway, TokenNeeded, pathOf} from "../../js/src/index.js"
import {chanceOf, randomEdit, seed} from "../../js/test/chance.js"
import {atEnd, eventually, startNodes, top} from "./cluster.mjs"
import {Ledger} from "./typists.mjs"

const WebSocket = createRequire(`${top}build/js/`)("ws")
const home = "/v1/main/page/home", note = "/v1/main/note/a"

const clientOf = (node, options) => new Gateway(node.url, {WebSocket, ...options})

/** Returns a client whose requests go to each node in turn, from the second on. Its watches use the first. */
function balancedClientOf(nodes, losesAnswer = () => false) {
    let turn = 0
    return clientOf(nodes[0], {
        async fetch(url, init) {
            const answer = await fetch(new URL(url.pathname + url.search, nodes[++turn % nodes.length].url), init)
            if (losesAnswer()) throw new TypeError("The answer is lost.")
            return answer
        },
    })
}

async function openText(t, client, target, field = "body") {
    const errors = []
    const text = Object.assign(client.openText(target, field, {failed: (error) => errors.push(error)}), {errors})
    atEnd(t, () => text.stop())
    await saved(text)
    return text
}

const saved = (text) => eventually(() => assert.equal(text.status, "saved", text.errors.join()))

describe("several nodes", {concurrency: true}, () => {
    test("a change whose answer is lost counts once, also if another node gets the repeat", async (t) => {
        const nodes = await startNodes(t, 2), client = balancedClientOf(nodes)
        nodes[1].relay.answersToLose = 1
        assert.equal((await client.change(home, ["add", "visits", 1])).visits, 1)
        assert.equal(nodes[1].relay.answersToLose, 0)
        const {keys} = await client.get("/v1/main/page")
        assert.deepEqual([keys, (await client.get(home)).visits], [["home"], 1])
    })

    test("a client reads its own writes at the next node", async (t) => {
        const client = balancedClientOf(await startNodes(t, 3))
        for (let visits = 1; visits <= 30; ++visits) {
            await client.change(`${home}?wait=no`, ["add", "visits", 1])
            assert.equal((await client.get(home)).visits, visits)
        }
        await Promise.all(Array.from({length: 100}, () => client.change(`${home}?wait=no`, ["add", "visits", 1])))
        assert.equal((await client.get(home)).visits, 130)
        await client.erase(`${home}?wait=no`)
        await assert.rejects(client.get(home), {status: 404})
    })

    test("a node that lacks an own write does not answer without it", async (t) => {
        const [behind, ahead] = await startNodes(t, 2), client = balancedClientOf([behind, ahead, behind])
        await assert.rejects(clientOf(ahead).get(home), {status: 404}) // it has joined the cluster
        await behind.stop("SIGKILL")
        await client.change(home, ["add", "visits", 1])
        await ahead.stop("SIGKILL")
        await behind.start()
        await assert.rejects(client.get(`${home}?deadline=100`), {status: 504})
        const read = client.get(home)
        await ahead.start()
        assert.equal((await read).visits, 1)
    })
})

describe("values and tokens", {concurrency: true}, () => {
    test("large ids, time points and numbers that are not finite arrive as they are", async (t) => {
        const [node] = await startNodes(t, 1), client = clientOf(node)
        const id = 369553424691494913n, seen = new Date("2026-01-02T03:04:05.678Z")
        const page = await client.change(home, ["insert", "ids", id], ["add", ["votes", id], 1], ["set", "seen", seen],
            ["set", "ratio", -Infinity])
        assert.deepEqual([page.ids, page.votes, page.ratio], [[id], {[id]: 1}, "-Infinity"])
        assert.equal(page.seen, BigInt(seen.getTime()) * 1_000_000n)
        assert.deepEqual((await client.change(home, ["erase", "ids", page.ids[0]])).ids, [])
    })

    test("a token opens requests and watches, and its absence reaches the callback", async (t) => {
        const [node] = await startNodes(t, 1, "token")
        const firstOf = (client) => new Promise((resolve) => atEnd(t, client.watch(home, (...all) => resolve(all))))
        await assert.rejects(clientOf(node).get(home), TokenNeeded)
        assert.ok((await firstOf(clientOf(node)))[1] instanceof TokenNeeded)
        const client = clientOf(node, {token: "0123456789/(abcdef)="})
        await client.change(home, ["add", "visits", 1])
        assert.equal((await firstOf(client))[0].visits, 1)
    })
})

test("watchAll follows a type that is empty, and one that becomes empty without a connection", async (t) => {
    const [node] = await startNodes(t, 1), client = clientOf(node), key = "a/b ?&\u00FC"
    const heard = [], target = pathOf("v1", "main", "page", key)
    atEnd(t, client.watchAll("/v1/main/page", (all, error) => heard.push(error ?? [...all.keys()])))
    await eventually(() => assert.deepEqual(heard, [[]]))
    await client.change(target, ["add", "visits", 1])
    await eventually(() => assert.deepEqual(heard, [[], [key]]))
    const late = await new Promise((resolve) => atEnd(t, client.watchAll("/v1/main/page", resolve)))
    assert.deepEqual([...late.keys()], [key])
    node.relay.freeze()
    await new Gateway(`http://127.0.0.1:${node.relay.target.port}`).erase(target)
    node.relay.cut()
    await eventually(() => assert.deepEqual(heard.at(-1), []))
})

describe("texts", {concurrency: true}, () => {
    test("an editor stays with its card when that is moved and the node restarts", async (t) => {
        const [node] = await startNodes(t, 1), client = clientOf(node), board = "/v1/main/board/a"
        await client.change(board, ["push_back", "cards"], ["push_back", "cards"], ["set", "cards/0/body", "mine"],
            ["set", "cards/1/body", "other"])
        const text = await openText(t, client, board, ["cards", 0, "body"])
        await client.change(board, ["move", "cards", {from: 0, to: 1}])
        await node.stop()
        text.edit({at: 4, insert: "!"})
        await node.start()
        await saved(text)
        assert.deepEqual((await client.change(board, ["append", "cards/1/body", "?"])).cards,
            [{body: "other"}, {body: "mine!?"}])
        await eventually(() => assert.equal(text.text, "mine!?"))
        await client.change(board, ["erase", "cards", 1])
        await eventually(() => assert.deepEqual(text.errors.map((e) => [e.status, e.isFinal]), [[400, true]]))
    })

    test("a long text is sent in parts that the gateway accepts", async (t) => {
        const [node] = await startNodes(t, 1, "direct", "5000"), client = clientOf(node)
        const text = await openText(t, client, note), long = "a\u{1F34B}\u0001".repeat(5000)
        text.edit({insert: long})
        await saved(text)
        assert.deepEqual([(await client.get(note)).body === long, text.errors], [true, []])
    })

    test("an erased note is reported, and can be written again", async (t) => {
        const [node] = await startNodes(t, 1), client = clientOf(node)
        await client.change(note, ["set", "body", "old"])
        const text = await openText(t, client, note)
        await client.erase(note)
        await eventually(() => assert.equal(text.errors[0].code, "dunlin.client.erased"))
        for (const edit of [{insert: "ne"}, {erase: 2}, {insert: "n"}, {at: 1, insert: "ew"}]) {
            text.edit(edit)
            await saved(text)
        }
        assert.deepEqual([(await client.get(note)).body, text.text, text.errors.length], ["new", "new", 1])
    })
})

test(`random edits of four editors at three nodes, with lost answers and broken sockets (seed ${seed})`, async (t) => {
    const nodes = await startNodes(t, 3), below = chanceOf(), loss = chanceOf(seed + 1), ledger = new Ledger()
    let lost = 0
    const clientAt = (n) => balancedClientOf([0, 1, 2].map((k) => nodes[(n + k) % 3]), () => !loss(50) && ++lost)
    const texts = await Promise.all([0, 1, 2, 3].map((n) => openText(t, clientAt(n), note)))
    for (let step = 1; step <= 400; ++step) {
        const text = texts[below(4)], edit = randomEdit(below, text.text, below(5) ? ledger.newLetter() : "")
        ledger.erased(text.text.slice(edit.at, edit.at + edit.erase))
        text.edit(edit)
        ledger.saw(text.text)
        if (step % 150 === 0) nodes[below(3)].relay.cut()
        await sleep(below(15))
    }
    await Promise.all(texts.map(saved))
    await eventually(async () => {
        const stored = await Promise.all(nodes.map(async (node) => (await clientOf(node).get(note)).body))
        assert.deepEqual(new Set([...stored, ...texts.map(({text}) => text)]), new Set([stored[0]]))
    })
    ledger.check(texts[0].text)
    assert.deepEqual([texts.flatMap(({errors}) => errors), lost > 0], [[], true])
})

describe("shared values", () => {
    test("a token that only reads cannot hold an element", async (t) => {
        const [node] = await startNodes(t, 1, "token"), token = "only-reads-0123456789", errors = []
        const seat = clientOf(node, {token}).share("/v1/main/room/r", ["who", "ada"], "", (error) => errors.push(error))
        atEnd(t, () => seat.leave())
        await eventually(() => assert.equal(errors[0]?.status, 403))
        const headers = {Authorization: `Bearer ${token}`}
        assert.equal((await fetch(new URL("/v1/main/room/r?watch&holds=who/ada", node.url), {headers})).status, 403)
    })

    test("a shared value follows its client, and ends with its connection", async (t) => {
        const nodes = await startNodes(t, 2), [ada, bob] = nodes.map((node) => clientOf(node)), room = "/v1/main/room/r"
        let seen
        atEnd(t, bob.watch(room, (state) => (seen = state)))
        const pointer = ada.share(room, ["pointers", "ada"], 0)
        await eventually(() => assert.deepEqual(seen, {pointers: {ada: 0}, who: {}}))
        const seat = ada.share(room, ["who", "ada"], "left")
        atEnd(t, () => Promise.all([pointer.leave(), seat.leave()]))
        for (let x = 1; x <= 1000; ++x) pointer.set(x)
        const both = {pointers: {ada: 1000}, who: {ada: "left"}}
        await eventually(() => assert.deepEqual(seen, both))
        ada.reconnect()
        await sleep(300)
        await eventually(() => assert.deepEqual(seen, both))
        await pointer.leave()
        await eventually(() => assert.deepEqual(seen, {pointers: {}, who: {ada: "left"}}))
        await seat.leave()
        await eventually(() => assert.equal(seen, null))

        const ended = [], late = ada.share(room, ["who", "ada"], "back", (error) => ended.push(error.status))
        atEnd(t, () => late.leave())
        await eventually(() => assert.ok(seen))
        await bob.erase(room)
        await eventually(() => assert.deepEqual([seen, ended], [null, [404]]))

        const errors = [], wrong = ada.share(home, ["votes", 1], 5, (error) => errors.push(error))
        atEnd(t, () => wrong.leave())
        await eventually(() => assert.match(errors.join(), /presence or a map of ephemerals/))
    })
})

describe("patches", () => {
    test("a watch gets only what has changed, and shows the whole", async (t) => {
        const [node] = await startNodes(t, 1), cart = "/v1/main/board/b", sizes = []
        class Counting extends WebSocket {
            constructor(...words) {
                super(...words)
                this.on("message", (data) => sizes.push(data.length))
            }
        }
        const client = clientOf(node, {WebSocket: Counting})
        const card = (_, k) => [["push_back", "cards"], ["set", ["cards", k, "body"], `card ${k}`]]
        await client.change(cart, ...Array.from({length: 200}, card).flat())
        let seen
        atEnd(t, client.watch(cart, (state) => (seen = state)))
        await eventually(() => assert.ok(seen))
        const steps = [["erase", "cards", 7], ["insert", "cards", 3], ["set", ["cards", 3, "body"], "a/b"]]
        for (const step of steps) {
            const state = await client.change(cart, step)
            await eventually(() => assert.deepEqual(seen, state))
        }
        assert.ok(sizes[0] > 3000 && Math.max(...sizes.slice(1)) < 300, sizes.join())
    })
})
