// The package as a user gets it: packed, installed, checked by TypeScript, and run against a node.
import assert from "node:assert/strict"
import {execFile} from "node:child_process"
import fs from "node:fs"
import {test} from "node:test"
import {promisify} from "node:util"
import {startNodes, temporaryFolder, top} from "./cluster.mjs"

const packages = `${top}build/js/node_modules`

const program = (url) => `
import {Gateway, GatewayError, pathOf, type Operation, type TextStatus} from "dunlin"
// @ts-expect-error: this package comes without types
import WebSocket from "ws"

const gateway = new Gateway("${url}", {WebSocket})
const home: string = pathOf("v1", "main", "page", "home")
const insert: Operation = ["insert", ["ids"], 369553424691494913n]
await gateway.change(home, insert, ["add", "visits", 1], {headers: {}})
const stop = gateway.watchAll("/v1/main/page", (pages: Map<string, {ids: bigint[]}>, error?: GatewayError) => {
    console.log(error?.status ?? pages.get("home")?.ids[0])
    stop()
})

export function neverCalled(area: HTMLTextAreaElement) {
    gateway.editText(home, "body", area, (error) => error.isFinal)
    const status: TextStatus = gateway.openText(home, ["cards", 0, "body"]).status
    // @ts-expect-error: an operation has a field
    gateway.change(home, ["add"])
    // @ts-expect-error: there is no such state
    return gateway.connectionState === "broken" && status
}`

test("the packed client has types, works in Node.js, and lets the program end", async (t) => {
    const [node] = await startNodes(t, 1), folder = temporaryFolder(t)
    const env = {...process.env, PATH: `${packages}/.bin:${process.env.PATH}`, NODE_TEST_CONTEXT: undefined}
    const run = (command) => promisify(execFile)("sh", ["-c", command], {cwd: folder, env, timeout: 100_000})
        .catch((error) => assert.fail(`${error.message}${error.stdout}`))
    fs.cpSync(`${top}js`, `${folder}/source`, {recursive: true, filter: (name) => !name.endsWith("node_modules")})
    fs.writeFileSync(`${folder}/package.json`, '{"type": "module"}')
    fs.writeFileSync(`${folder}/main.ts`, program(node.url))
    await run("npm pack --offline ./source && npm install --offline --no-audit --no-package-lock dunlin-*.tgz")
    fs.cpSync(`${packages}/ws`, `${folder}/node_modules/ws`, {recursive: true})
    await run("tsc --strict --module nodenext --target es2022 --skipDefaultLibCheck main.ts")
    assert.equal((await run("NO_COLOR=1 node main.js")).stdout, "369553424691494913n\n")

    const {version} = JSON.parse(fs.readFileSync(`${folder}/node_modules/dunlin/package.json`))
    assert.ok(fs.readFileSync(`${top}CMakeLists.txt`, "utf8").includes(`project(dunlin VERSION ${version} `))
})
