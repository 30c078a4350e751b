import assert from "node:assert/strict"
import {test} from "node:test"
import {Gateway, parseJson, pathOf, toJson} from "../src/index.js"
import {fakeNetwork} from "./fakes.js"

test("reading makes a BigInt only of whole numbers that a number cannot hold", () => {
    const json = String.raw`{"id":369553424691494913,"low":-9007199254740992,"safe":9007199254740991,
        "real":0.123456789012345678,"large":12345678901234567e3,"text":"\"369553424691494913\\","12345678901234567":1}`
    assert.deepEqual(parseJson(json), {...JSON.parse(json), id: 369553424691494913n, low: -9007199254740992n})
})

test("a response keeps the digits of an id, and a Number that may have lost some is not sent", async (t) => {
    const {gateway, requests} = fakeNetwork(t), home = "/v1/main/page/a"
    const read = gateway.get(home)
    await requests[0].answer(200, '{"id":1234567890123456789}')
    const {id} = await read
    await assert.rejects(gateway.change(home, ["set", "id", Number(id)]), /as a BigInt/)
    await assert.rejects(gateway.change(home, ["add", ["votes", Number(id)], 1]), /as a BigInt/)
    assert.throws(() => pathOf("v1", "main", "page", Number(id)), RangeError)
    gateway.change(home, ["set", "id", id], ["set", "ratio", 1e300])
    assert.match(requests[1].body, /"value":1234567890123456789}.*"value":1e\+300}/)
})

test("values that JSON.stringify() loses or refuses are written as the gateway reads them", () => {
    const values = [-(2n ** 63n), NaN, -Infinity, new Date(0), new Set([1n]), new Map([["a", 1]]), Buffer.from("hi")]
    assert.equal(toJson(values),
        '[-9223372036854775808,"NaN","-Infinity","1970-01-01T00:00:00.000Z",[1],{"a":1},{"$bytes":"aGk="}]')
    assert.throws(() => toJson({when: new Date("never")}), RangeError)
    assert.throws(() => toJson({value: () => 1}), TypeError)
})

test("operations, fields and targets may have several forms", (t) => {
    const {gateway, requests} = fakeNetwork(t)
    gateway.change("/v1/main/page/a", ["add", ["votes", 7], 1])
    gateway.change("v1/main/page/a", ["add", "votes/7", 1], {headers: {}})
    gateway.change(gateway.url("/v1/main/page/a"), [["add", ["votes", 7n], 1n]])
    gateway.change(pathOf("v1", "main", "page", "a"), {op: "add", path: "/votes/7", value: 1})
    gateway.ask("patch", "/v1/main/page/a", [{op: "add", path: "/votes/7", value: 1}])
    const expected = 'PATCH https://node.test/api/v1/main/page/a [{"op":"add","path":"/votes/7","value":1}]'
    assert.deepEqual(requests.map(({method, url, body}) => `${method} ${url} ${body}`), Array(5).fill(expected))
    gateway.change("/v1/main/page/a", ["reset", ["votes", "a/b~"]])
    assert.equal(requests[5].body, '[{"op":"reset","path":"/votes/a~1b~0"}]')
})

test("wrong arguments are refused, and nothing is sent", async (t) => {
    const {gateway, requests, sockets} = fakeNetwork(t)
    await assert.rejects(gateway.change("/v1/main/page/a", ["add", ["votes", undefined], 1]), /not undefined/)
    await assert.rejects(gateway.change("/v1/main/page/a", "add", ["visits"], 1), /An operation is like/)
    await assert.rejects(gateway.erase(pathOf("v1", "main", "page", "..")), /cannot have the key/)
    await assert.rejects(gateway.get(undefined), /A target is a path/)
    assert.throws(() => gateway.watch("/v1/main/page/a"), /needs a function/)
    assert.throws(() => gateway.editText("/v1/main/note/a", "body", null), /needs a <textarea>/)
    assert.throws(() => new Gateway(), /needs the gateway's URL/)
    assert.throws(() => new Gateway("localhost:8080"), TypeError)
    assert.equal(requests.length + sockets.length, 0)
})
