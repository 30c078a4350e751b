import assert from "node:assert/strict"
import {test} from "node:test"
import {badToken, fakeNetwork, timedOut} from "./fakes.js"

const whole = (insert, version) => ({state: {since: "", edits: [{at: 0, erase: 0, insert}], version}})
const bodiesOf = (requests) => requests.map(({body}) => Object.values(JSON.parse(body)))

/** Opens a text that has the version v1. */
function opened(t, content, field = "body") {
    const network = fakeNetwork(t), errors = []
    const text = network.gateway.openText("/v1/main/note/a", field, {failed: (error) => errors.push(error)})
    const [socket] = network.sockets
    socket.accept()
    socket.report(whole(content, "v1"))
    return {...network, text, socket, errors, codes: () => errors.map(({code}) => code.replace("dunlin.client.", ""))}
}

test("edits count code points, go one at a time, and are joined while they wait", async (t) => {
    const {text, requests, socket} = opened(t, "\u{1F34B}\u{1F34B}")
    text.edit({at: 2, erase: 2, insert: "a"})
    text.edit({at: 3, insert: "b"}, {at: 4, insert: "x"}, {at: 4, erase: 1}, {at: 4, insert: "\uD800"})
    assert.equal(text.status, "saving")
    await requests[0].answer(200, {version: "v2"})
    await requests[1].answer(200, {version: "v3"})
    assert.deepEqual(bodiesOf(requests), [["v1", 1, 1, "a"], ["v2", 2, 0, "b\uFFFD"]])
    socket.report({state: {since: "v3", edits: [{at: 1, erase: 1, insert: "A"}], version: "v4"}})
    assert.deepEqual([text.text, text.status], ["\u{1F34B}Ab\uFFFD", "saved"])
    assert.throws(() => text.edit({at: 0, insert: "x"}, {at: 2, insert: "y"}), RangeError)
    assert.equal(text.text, "\u{1F34B}Ab\uFFFD")
})

test("a report during an own edit is dropped, and asked for again from the own version", async (t) => {
    const {text, requests, socket} = opened(t, "b")
    text.edit({at: 1, insert: "c"})
    socket.report({state: {since: "v1", edits: [{at: 0, erase: 0, insert: "a"}], version: "other"}})
    assert.equal(text.text, "bc")
    await requests[0].answer(200, {version: "v2"})
    assert.match(socket.watched, /since=v2$/)
})

test("a long outage is told once, and the edit is saved afterwards with its first key", async (t) => {
    const {text, requests, pass, errors} = opened(t, "")
    text.edit({insert: "a"})
    await pass(90_000)
    assert.deepEqual([text.status, errors.map(({isFinal}) => isFinal)], ["waiting", [false]])
    const attempts = requests.filter(({method}) => method === "PATCH")
    await attempts.at(-1).answer(200, {version: "v2"})
    assert.deepEqual([text.status, new Set(attempts.map(({key}) => key)).size], ["saved", 1])
    assert.deepEqual(attempts.map(({headers}) => headers.has("Dunlin-Retry")), attempts.map((_, n) => n > 0))
})

test("if a version is lost, only unconfirmed edits move to the text that is read anew", async (t) => {
    const {text, requests, socket, sockets, pass, errors, codes} = opened(t, "Buy milk and bread today.")
    text.edit({at: 0, insert: "LOST "})
    await requests[0].answer(200, {version: "v2"})
    text.edit({at: 18, insert: "fresh "})
    for (let n = 0; n < 12; ++n) {
        assert.doesNotMatch(socket.watched, /since=$/)
        await requests.at(-1).answer(504, timedOut)
        await pass(5000)
        socket.answerPings()
    }
    sockets.at(-1).report(whole("Buy milk and bread now.", "w1"))
    assert.equal(text.text, "Buy milk and fresh bread now.")
    assert.deepEqual(bodiesOf(requests).at(-1), ["w1", 13, 0, "fresh "])
    assert.deepEqual([codes(), errors[1].text], [["not_saved", "read_anew"], "LOST Buy milk and fresh bread today."])
})

test("after a lost version, edits are not moved to what may be another element of a list", async (t) => {
    const {text, requests, socket, errors} = opened(t, "mine", ["cards", 0, "body"])
    text.edit({at: 4, insert: "!"})
    await requests[0].answer(400, badToken)
    socket.report(whole("another card", "w1"))
    assert.deepEqual([text.status, text.text, requests.length, errors[0].isFinal], ["stopped", "mine!", 1, true])
})

test("a watch whose version is refused reads the text anew", (t) => {
    const {text, socket, codes} = opened(t, "old")
    socket.report({error: badToken})
    socket.report(whole("new", "w1"))
    assert.deepEqual([text.text, codes()], ["new", ["read_anew"]])
})

test("a refused edit ends the editing, and the text is kept", async (t) => {
    const {text, requests, errors, gateway} = opened(t, "a")
    text.edit({at: 1, insert: "b"})
    await requests[0].answer(403, {detail: "No."})
    assert.deepEqual(errors.map(({status, isFinal, text: kept}) => [status, isFinal, kept]), [[403, true, "ab"]])
    assert.deepEqual([text.status, gateway.connectionState], ["stopped", "idle"])
    assert.throws(() => text.edit({insert: "c"}), {code: "dunlin.client.not_open"})
})

test("stop() still sends what was typed, and gives up after the patience", async (t) => {
    const {text, requests, pass, errors} = opened(t, "")
    text.edit({insert: "a"})
    text.edit({at: 1, insert: "b"})
    text.stop()
    await requests[0].answer(200, {version: "v2"})
    assert.deepEqual(bodiesOf(requests)[1], ["v2", 1, 0, "b"])
    await pass(40_000)
    assert.deepEqual([text.status, errors.map(({isFinal}) => isFinal)], ["stopped", [true]])
})

test("the page is told if others erase the text, but not if its user does", async (t) => {
    const {text, requests, socket, errors} = opened(t, "a")
    text.edit({erase: 1})
    text.edit({insert: "b"})
    socket.report({state: {since: "v1", edits: [{at: 0, erase: 1, insert: ""}], version: "v2", erased: true}})
    await requests[0].answer(200, {version: "v2"})
    await requests[1].answer(200, {version: "v3"})
    socket.report({state: {since: "v3", edits: [], version: "v3"}})
    socket.report({state: {since: "v3", edits: [{at: 0, erase: 1, insert: ""}], version: "v4", erased: true}})
    assert.deepEqual(errors.map(({code, text: lost}) => [code, lost]), [["dunlin.client.erased", "b"]])
})

test("a late report does not bring back a letter that the user has typed and erased", async (t) => {
    const {text, requests, socket} = opened(t, "")
    socket.report({state: {since: "v1", edits: [], version: "v1", erased: true}})
    text.edit({insert: "a"})
    text.edit({erase: 1})
    await requests[0].answer(200, {version: "v2"})
    await requests[1].answer(200, {version: "v1"})
    socket.say({watch: socket.watched, state: {since: "v1", edits: [{at: 0, erase: 0, insert: "a"}], version: "v2"}})
    assert.equal(text.text, "")
})

test("at most 10,000 edits wait", (t) => {
    const {text} = opened(t, "")
    for (let n = 0; n < 10_000; ++n) text.edit({insert: "a"})
    assert.throws(() => text.edit({insert: "a"}), {code: "dunlin.client.too_many"})
})
