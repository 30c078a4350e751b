import assert from "node:assert/strict"
import {test} from "node:test"
import {TokenNeeded} from "../src/index.js"
import {fakeNetwork} from "./fakes.js"

const home = "/v1/main/page/home", pages = "/v1/main/page"

/** Returns the list into which the watch writes its states, and the status of each error. */
function record(gateway, target, options) {
    const heard = []
    heard.end = gateway.watch(target, (state, error) => heard.push(error ? error.status : state), options)
    return Object.defineProperty(heard, "end", {enumerable: false})
}

function recordAll(gateway) {
    const heard = []
    gateway.watchAll(pages, (all, error) => heard.push(error ? error.status : [...all.keys()].join()))
    return heard
}

function list(socket, ...keys) {
    for (const key of keys) socket.report({state: {key, value: {}}})
    socket.report({state: {listed: true}})
}

test("a socket that answers pings is kept, and a silent one is replaced within 30 seconds", async (t) => {
    const {gateway, sockets, pass} = fakeNetwork(t)
    const states = []
    gateway.watchConnection((state) => states.push(state))
    const heard = record(gateway, home)
    sockets[0].accept()
    for (const answer of [{pong: 1}, {watch: "", error: {status: 400}}, {pong: 3}]) {
        await pass(15_000)
        assert.ok(sockets[0].sent.pop().ping)
        sockets[0].say(answer)
    }
    assert.equal(gateway.connectionState, "online")
    await pass(29_000)
    sockets[1].accept()
    assert.deepEqual(sockets[1].sent, [{watch: home}])
    heard.end()
    assert.deepEqual(states, ["idle", "connecting", "online", "offline", "online", "idle"])
    assert.deepEqual([heard, sockets.map(({readyState}) => readyState)], [[], [3, 3]])
})

test("each subscriber of an object gets the whole state, with all digits, even if another one throws", (t) => {
    const {gateway, sockets} = fakeNetwork(t)
    const reported = t.mock.method(console, "error", () => {})
    gateway.watch(home, (state) => {
        delete state.id
        throw new Error("a fault of the page")
    })
    const early = record(gateway, home)
    sockets[0].accept()
    sockets[0].say(`{"watch":"${home}","state":{"id":9007199254740993}}`)
    assert.deepEqual([early, record(gateway, home)], Array(2).fill([{id: 9007199254740993n}]))
    assert.deepEqual([sockets[0].sent.length, reported.mock.callCount()], [1, 1])
})

test("watchAll gives only whole maps: when empty, to a late subscriber, and after a new connection", async (t) => {
    const {gateway, sockets, pass} = fakeNetwork(t)
    const early = recordAll(gateway)
    sockets[0].accept()
    list(sockets[0])
    for (const key of "ab") sockets[0].report({state: {key, value: {}}})
    const late = recordAll(gateway)
    sockets[0].say({watch: sockets[0].watched, state: {key: "b", value: {}}}) // of the first watch, already on its way
    sockets[0].say({watch: sockets[0].watched, state: {listed: true}})
    list(sockets[0], "a", "b")
    sockets[0].report({state: {key: "a", value: null}})
    sockets[0].onclose()
    await pass(1000)
    sockets[1].accept()
    list(sockets[1])
    assert.deepEqual([early, late], [["", "a", "a,b", "a,b", "b", ""], ["a,b", "b", ""]])
})

test("an overloaded watch starts again by itself, and a refused one only with reconnect()", async (t) => {
    const {gateway, sockets, pass} = fakeNetwork(t)
    const heard = record(gateway, home)
    sockets[0].accept()
    for (const status of [503, 403]) {
        sockets[0].report({error: {status}})
        await pass(6000)
    }
    assert.equal(sockets[0].sent.filter(({watch}) => watch).length, 2)
    gateway.reconnect()
    sockets[1].accept()
    sockets[1].report({state: null})
    assert.deepEqual(heard, [503, 403, null])
})

test("a subscriber learns once that no socket can be opened, and that a token is needed", async (t) => {
    const {gateway, sockets, requests, pass} = fakeNetwork(t)
    const errors = []
    gateway.watch(home, (_, error) => errors.push(error))
    for (const n of [0, 1, 2, 3]) {
        sockets[n].onerror()
        await (n < 2 ? requests[n].lose() : requests[n].answer(401, {}))
        await pass(5000)
    }
    assert.deepEqual(errors.map((error) => error instanceof TokenNeeded), [false, true])
})

test("a signal ends a watch, and ending it twice does not end a later one", (t) => {
    const {gateway, sockets} = fakeNetwork(t)
    const ending = new AbortController(), first = record(gateway, home, {signal: ending.signal})
    ending.abort()
    const second = record(gateway, home)
    first.end()
    sockets[1].accept()
    sockets[1].report({state: null})
    assert.deepEqual([first, second], [[], [null]])
})
