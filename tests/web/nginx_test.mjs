// Three nodes behind nginx, as deploy/nginx.conf sets it up.
import assert from "node:assert/strict"
import {once} from "node:events"
import https from "node:https"
import {test} from "node:test"
import {setTimeout as sleep} from "node:timers/promises"
import {chanceOf, randomEdit, seed} from "../../js/test/chance.js"
import {Browser} from "./browser.mjs"
import {atEnd, eventually, startNginx, startNodes} from "./cluster.mjs"
import {Ledger} from "./typists.mjs"

const team = "/v1/main/note/team"

test("server-sent events pass nginx at once, also for a key with a slash", async (t) => {
    const nginx = await startNginx(t, await startNodes(t, 3, "proxy"))
    const url = `${nginx.url}v1/main/page/a%2Fb`, ca = nginx.certificate
    const [stream] = await once(https.get(`${url}?watch`, {ca, agent: false}), "response")
    atEnd(t, () => stream.destroy())
    let events = ""
    stream.on("data", (text) => (events += text))
    await eventually(() => assert.match(events, /data: null/), 5)
    const change = https.request(url, {ca, agent: false, method: "PATCH"})
    change.end('{"op":"add","path":"/visits","value":1}')
    assert.equal((await once(change, "response"))[0].resume().statusCode, 200)
    await eventually(() => assert.match(events, /"visits":1/), 5)
})

async function signedIn(t, nginx, name) {
    const page = await new Browser(t).open(t, nginx.url)
    await page.run(`fetch("/sign-in?name=${name}").then(() => {})`)
    await page.edit(team)
    await page.run(`gateway.change("/v1/main/cart/${name}", ["add", ["items", "secret of ${name}"], 1])`)
    return page
}

/** Types and erases at random places, until `isOver()`. The page notes each edit, as others may move the caret. */
async function typeAtRandom(page, ledger, below, isOver) {
    await page.run(`window.edits = []
        area.addEventListener("beforeinput", () => (window.before = area.value))
        area.addEventListener("input", () => edits.push([before, area.value]))`)
    while (!isOver()) {
        const {at, erase} = randomEdit(below, await page.run("area.value"), "")
        await page.run(`{ const whole = (n) => n - (area.value.codePointAt(n - 1) > 0xffff)
            area.setSelectionRange(whole(${at}), whole(${at + erase})) }`)
        for (let n = below(4); n >= 0; --n) await page.type(ledger.newLetter())
        if (!below(4)) await page.press("Backspace")
        await sleep(below(400))
    }
    for (const [before, after] of await page.run("edits")) {
        ledger.erased([...before].filter((letter) => !after.includes(letter)))
        ledger.saw(after)
    }
}

async function disturb(nginx, nodes) {
    for (const node of nodes) {
        await sleep(1500)
        nginx.relay.cut()
        for (const {relay} of nodes) relay.answersToLose = 1
        await sleep(2000)
        await node.stop()
        await sleep(1500)
        await node.start()
    }
    nginx.relay.isDown = true
    nginx.relay.cut()
    await sleep(1000)
    nginx.relay.isDown = false
    await sleep(1500)
}

/** Returns what the user gets on each route to the cart of `owner`. */
function routesTo(page, owner) {
    return page.run(`(async () => {
        const cart = "/v1/main/cart/${owner}", status = (asked) => asked.then(() => "allowed", (error) => error.status)
        const watch = (target) => new Promise((told) => gateway.watch(target, (_, e) => told(e?.status ?? "allowed")))
        const targets = [cart, cart + "?text=wishes", "/inspector/main/cart/${owner}", "/v1/main/dunlin.reply"]
        const refused = await Promise.all([
            ...targets.map((target) => status(gateway.get(target))),
            ...targets.map(watch),
            fetch(cart + "?watch").then((answer) => answer.status),
            fetch(cart, {method: "HEAD"}).then((answer) => answer.status),
            status(gateway.change(cart, ["clear", ["items"]])),
            status(gateway.erase(cart)),
            new Promise((told) => gateway.openText(cart, "wishes", {failed: (error) => told(error.status)})),
        ])
        const watched = await new Promise((told) => gateway.watchAll("/v1/main/cart", told))
        return {refused, listed: (await gateway.get("/v1/main/cart")).keys, watched: [...watched.keys()]}
    })()`)
}

test(`two users edit a note while connections and nodes fail, and keep their carts (seed ${seed})`, async (t) => {
    const nodes = await startNodes(t, 3, "proxy"), nginx = await startNginx(t, nodes), ledger = new Ledger()
    const pages = [await signedIn(t, nginx, "ada"), await signedIn(t, nginx, "bob")]
    let isOver = false
    const typing = pages.map((page, n) => typeAtRandom(page, ledger, chanceOf(seed + n), () => isOver))
    await Promise.all([...typing, disturb(nginx, nodes).finally(() => (isOver = true))])

    for (const page of pages) await page.shows("[textStatus, errors.map(String)]", ["saved", []], 60)
    const text = await eventually(async () => {
        const shown = await Promise.all(pages.map((page) => page.run("area.value")))
        for (let n = 0; n < 3; ++n) shown.push(await pages[0].run(`gateway.get("${team}").then(({body}) => body)`))
        assert.equal(new Set(shown).size, 1, shown.join("\n"))
        return shown[0]
    })
    ledger.check(text)
    const accepted = nodes.map(({relay}) => nginx.log().split(`PATCH ${relay.address} 200`).length - 1)
    t.diagnostic(`${[...text].length} letters remain; the nodes have accepted ${accepted.join(", ")} changes`)
    assert.ok(accepted.every((count) => count >= 3) && /PATCH \S+ 502/.test(nginx.log()), nginx.log())

    for (const [page, own, other] of [[pages[0], "ada", "bob"], [pages[1], "bob", "ada"]]) {
        assert.deepEqual(await routesTo(page, other), {refused: Array(13).fill(403), listed: [own], watched: [own]})
        assert.deepEqual((await page.run(`gateway.get("/v1/main/cart/${own}")`)).items, {[`secret of ${own}`]: 1})
    }
})
