import assert from "node:assert/strict"
import {test} from "node:test"
import {TokenNeeded, useToken} from "../src/index.js"
import {badToken, fakeNetwork, timedOut} from "./fakes.js"

const home = "/v1/main/page/home", visit = ["add", ["visits"], 1]
const tokensOf = (request) => request.headers.get("Dunlin-Token")
const errorOf = (promise) => promise.then(() => assert.fail("no error"), (error) => error)

test("a change is repeated with its key after a lost answer, a 502 and silence, but not within 500 ms", async (t) => {
    const {gateway, requests, pass} = fakeNetwork(t)
    const changed = gateway.change(home, visit)
    await requests[0].lose()
    await pass(499)
    assert.equal(requests.length, 1)
    await pass(200)
    await requests[1].answer(502, "<html>Bad Gateway</html>")
    await pass(18_000)
    await requests[3].answer(200, {visits: 1})
    assert.deepEqual(await changed, {visits: 1})
    assert.match(requests[0].key, /^[0-9a-f]{32}$/)
    assert.ok(requests.every(({key, headers}) => key === requests[0].key && headers.get("Prefer") === "repeat=current"))
})

test("a retry is marked from the first attempt on that may have made the change", async (t) => {
    const {gateway, requests, pass} = fakeNetwork(t)
    const changed = gateway.change(home, visit), stopped = {code: "dunlin.node.stopped"}
    for (const answer of [[429, {}], [503, stopped], [503, "<html>A proxy</html>"], [503, stopped]]) {
        const count = requests.length
        await requests.at(-1).answer(...answer)
        while (requests.length === count) await pass(100)
    }
    await requests[4].answer(200, {})
    await changed
    assert.deepEqual(requests.map(({headers}) => headers.get("Dunlin-Retry")), [null, null, null, "1", "1"])
})

test("repeating ends with the patience, or with the signal", async (t) => {
    const {gateway, requests, pass} = fakeNetwork(t, {patience: 20_000})
    const failed = errorOf(gateway.change(home, visit))
    await pass(31_000)
    assert.equal((await failed).code, "dunlin.client.no_answer")
    const ending = new AbortController(), aborted = errorOf(gateway.change(home, visit, {signal: ending.signal}))
    await requests[2].lose()
    ending.abort()
    assert.equal((await aborted).name, "AbortError")
    assert.equal(requests.length, 3)
})

test("a refusal, a missed number of copies and a request to an own page are not repeated", async (t) => {
    const {gateway, requests} = fakeNetwork(t)
    const asked = [gateway.change(home, visit), gateway.change(`${home}?copies=3`, visit), gateway.ask("POST", "/pay")]
    const errors = Promise.all([...asked, gateway.get(home)].map(errorOf))
    await requests[0].answer(409, {code: "dunlin.crdt.too_few_rights", detail: "Too few."})
    await requests[1].answer(504, timedOut)
    await requests[2].lose()
    await requests[3].answer(401, {detail: "Send a token."})
    const [refused, late, lost, unknown] = await errors
    assert.deepEqual([refused.status, refused.code, refused.message], [409, "dunlin.crdt.too_few_rights", "Too few."])
    assert.deepEqual([late.status, lost.status, unknown instanceof TokenNeeded], [504, 0, true])
})

test("16 requests run at a time, and those with keepalive stay within the browser's limit", async (t) => {
    const {gateway, requests} = fakeNetwork(t)
    const all = Array.from({length: 20}, () => gateway.change(home, ["set", ["title"], "\u20AC".repeat(3000)]))
    assert.equal(requests.length, 16)
    const kept = requests.filter((request) => request.keepalive).map(({body}) => body).join("")
    assert.ok(kept && Buffer.byteLength(kept) <= 65_536)
    for (const request of requests) await request.answer(200, {})
    assert.equal((await Promise.all(all)).length, 20)
})

test("requests and watches carry the tokens of earlier changes in their space", async (t) => {
    const {gateway, requests, sockets} = fakeNetwork(t)
    gateway.change(home, visit)
    gateway.erase(home)
    await requests[0].answer(200, {}, {"Dunlin-Token": "A"})
    await requests[1].answer(204, undefined, {"Dunlin-Token": "B, C"})
    gateway.change(home, visit)
    await requests[2].answer(200, {}, {"Dunlin-Token": "D"})
    gateway.get(home)
    gateway.get("/v1/other/page/home")
    assert.deepEqual(requests.map(tokensOf), [null, null, "A,B,C", "D", null])
    gateway.watch(home, () => {})
    sockets[0].accept()
    assert.deepEqual(sockets[0].sent, [{watch: home, reach: "D"}])
})

test("a token that the cluster refuses is dropped", async (t) => {
    const {gateway, requests} = fakeNetwork(t)
    gateway.change(home, visit)
    await requests[0].answer(200, {}, {"Dunlin-Token": "A"})
    const read = gateway.get(home)
    await requests[1].answer(400, badToken)
    await requests[2].answer(200, {visits: 0})
    assert.deepEqual([await read, tokensOf(requests[2])], [{visits: 0}, null])
})

test("the token of a lost node fails one request, and not the next", async (t) => {
    const {gateway, requests, pass} = fakeNetwork(t)
    gateway.change(home, visit)
    await requests[0].answer(200, {}, {"Dunlin-Token": "A"})
    const failed = errorOf(gateway.get(home))
    for (const n of [1, 2]) {
        await pass(10_000)
        await requests[n].answer(504, timedOut)
        await pass(1000)
    }
    assert.equal((await failed).code, "dunlin.client.write_timed_out")
    gateway.get(home)
    assert.deepEqual(requests.map(tokensOf), [null, "A", "A", null])
})

test("a change whose first response is lost says that it may have been applied", async (t) => {
    const {gateway, requests, pass} = fakeNetwork(t)
    gateway.change(home, visit)
    await requests[0].answer(200, {}, {"Dunlin-Token": "A"})
    await pass(21_000)
    const failed = errorOf(gateway.change(home, visit))
    await requests[1].answer(502, {})
    await pass(1000)
    await requests[2].answer(504, timedOut)
    assert.equal((await failed).code, "dunlin.client.write_timed_out")
    assert.match((await failed).message, /This change may have been applied/)
})

test("useToken() works without a browser's storage", (t) => {
    const {gateway, requests} = fakeNetwork(t)
    useToken("secret")
    t.after(() => useToken(""))
    gateway.get(home)
    assert.equal(requests[0].headers.get("Authorization"), "Bearer secret")
})

test("pages() follows a listing to its end, also past an empty page, and refuses an object", async (t) => {
    const {gateway, requests} = fakeNetwork(t)
    const pages = gateway.pages("/v1/main/page")
    for (const page of [{keys: [], next: "/v1/main/page?resume=x"}, {keys: ["a"], next: null}]) {
        const step = pages.next()
        await requests.at(-1).answer(200, page)
        assert.deepEqual((await step).value, page)
    }
    assert.equal(requests[1].url, "https://node.test/api/v1/main/page?resume=x")
    assert.ok((await pages.next()).done)
    const refused = errorOf(gateway.pages(home).next())
    await requests[2].answer(200, {keys: [], next: "/elsewhere"})
    assert.ok((await refused) instanceof TypeError)
})
