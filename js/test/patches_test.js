import assert from "node:assert/strict"
import {test} from "node:test"
import {patched} from "../src/patches.js"

test("a patch adds, removes and replaces, and takes each key as a name", () => {
    const patch = [
        {op: "add", path: "/list/1", value: "b"},
        {op: "remove", path: "/list/0"},
        {op: "replace", path: "/map/a~1b~0", value: 2},
        {op: "add", path: "/map/__proto__", value: {x: 1}},
        {op: "replace", path: "/map/__proto__/x", value: 3},
        {op: "remove", path: "/map/"},
    ]
    const state = patched({list: ["a", "c"], map: {"a/b~": 1, "": 0}}, patch)
    assert.equal(JSON.stringify(state), '{"list":["b","c"],"map":{"a/b~":2,"__proto__":{"x":3}}}')
    assert.equal({}.x, undefined)
    assert.equal(patched(state, [{op: "replace", path: "", value: null}]), null)
})
