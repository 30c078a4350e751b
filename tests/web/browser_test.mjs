// /dunlin.js in Chromium, against one real node. A relay between them breaks the connections.
import assert from "node:assert/strict"
import {test} from "node:test"
import {Gateway} from "../../js/src/index.js"
import {Browser, ctrl, shift} from "./browser.mjs"
import {eventually, startNodes} from "./cluster.mjs"

const cases = []
const inBrowser = (name, run) => cases.push({name, run})

/** Gives each case a page, and a note of its own. `other` is a second user, whose connections are not broken. */
async function sceneFor(t, browser, node, key) {
    const page = await browser.open(t, node.url), note = `/v1/main/note/${key}`
    const other = () => new Gateway(`http://127.0.0.1:${node.relay.target.port}`)
    return {
        t, browser, node, page, note, other,
        async edit(text, id) {
            if (text) await other().change(note, ["set", "body", text])
            await page.edit(note, "body", id)
        },
        insertElsewhere: (at, text) => other().change(note, ["insert", "body", {at, text}]),
        async isSaved(text, shown = text) {
            await eventually(async () => assert.equal((await other().get(note)).body, text), 20)
            await page.shows("[document.activeElement.value, textStatus]", [shown, "saved"])
        },
    }
}

inBrowser("a lost answer counts once, in a change and in typing", async ({page, node, other, edit, isSaved}) => {
    await edit("")
    node.relay.answersToLose = 2
    await page.run(`gateway.change("/v1/main/page/lost", ["add", ["visits"], 1])`)
    assert.deepEqual([(await other().get("/v1/main/page/lost")).visits, node.relay.answersToLose], [1, 0])
    node.relay.answersToLose = 1
    await page.type("xy")
    await isSaved("xy")
})

inBrowser("only the result of an input method is saved, while another user types", async (scene) => {
    const {page, note, other, edit, insertElsewhere, isSaved} = scene
    await edit("ab")
    await page.select(1)
    await page.run(`void gateway.watch("${note}", (state) => (window.heard = state.body))`)
    for (const [n, draft] of ["に", "にほ", "にほん"].entries()) {
        await page.compose(draft)
        await insertElsewhere(0, "-")
        await page.shows("heard", "-".repeat(n + 1) + "ab")
    }
    assert.equal((await other().get(note)).body, "---ab")
    await page.call("Input.insertText", {text: "日本"})
    await isSaved("---a日本b")
    await page.type("!")
    await isSaved("---a日本!b")
    await page.press("z", ctrl)
    await page.press("z", ctrl)
    await isSaved("---ab")
})

inBrowser("a composition may be cancelled, replace a selection, or end by losing the focus", async (scene) => {
    const {page, edit, insertElsewhere, isSaved} = scene
    await edit("abc")
    await page.compose("ㅎ")
    await insertElsewhere(3, "d")
    await page.compose("")
    await isSaved("abcd")
    await page.select(1, 3)
    await page.compose("ㅎ")
    await page.compose("한")
    await page.run("line.focus(), area.focus()")
    await isSaved("a한d")
})

inBrowser("line ends of every kind are kept, and move no edit", async ({page, edit, insertElsewhere, isSaved}) => {
    await edit("one\r\ntwo\rx\nthree\r\nfour")
    await page.press("End", ctrl)
    await page.type("!")
    await isSaved("one\r\ntwo\rx\nthree\r\nfour!", "one\ntwo\nx\nthree\nfour!")
    await insertElsewhere(4, "|") // between \r and \n
    await page.shows("area.value", "one\n|\ntwo\nx\nthree\nfour!")
    await page.type("?")
    await page.select(11)
    await page.press("Backspace") // brings \r next to \n
    await page.select(17)
    await page.press("Backspace") // erases \r\n
    await page.select(4)
    await page.press("Enter") // after \r
    await isSaved("one\r\n\n|\ntwo\r\n\nthreefour!?", "one\n\n|\ntwo\n\nthreefour!?")
})

inBrowser("an <input> keeps the line ends that it cannot show", async ({page, edit, isSaved}) => {
    await edit("a\r\nb\nc", "line")
    await page.press("End")
    await page.type("!")
    await isSaved("a\r\nb\nc!", "a b c!")
})

inBrowser("surrogate pairs stay whole, and the selection stays", async ({page, edit, insertElsewhere, isSaved}) => {
    await edit("😀😀x😁")
    await page.select(2, 4)
    await insertElsewhere(0, "🍋")
    await page.shows("[area.value, area.selectionStart, area.selectionEnd]", ["🍋😀😀x😁", 4, 6])
    await page.type("😂")
    await page.press("End")
    await page.press("Backspace")
    await page.run(String.raw`area.value += "\uD83D", area.dispatchEvent(new Event("input"))`)
    await page.run(String.raw`area.value += "\uDE03", area.dispatchEvent(new Event("input"))`)
    await isSaved("🍋😀😂x😃")
})

inBrowser("undo and redo concern only the own edits", async ({page, edit, insertElsewhere, isSaved}) => {
    await edit("base ")
    await page.press("End")
    await page.type("mine")
    await page.press("Enter")
    await page.type("last")
    await isSaved("base mine\nlast")
    await insertElsewhere(12, "X")
    await isSaved("base mine\nlaXst")
    await page.press("z", ctrl)
    await isSaved("base mine\nX")
    await page.press("Z", ctrl | shift)
    await isSaved("base mine\nlaXst")
    for (let n = 0; n < 5; ++n) await page.press("я", ctrl, "KeyZ")
    await isSaved("base X")
    await page.press("y", ctrl)
    await isSaved("base mineX")
    await page.type("!")
    await page.call("Input.dispatchKeyEvent", {type: "keyDown", commands: ["undo"]}) // as from the menu
    await isSaved("base mineX")
})

inBrowser("cut and paste are edits too", async ({page, edit, isSaved}) => {
    await edit("one two")
    await page.select(0, 4)
    await page.press("x", ctrl)
    await page.press("End")
    await page.press("v", ctrl)
    await isSaved("twoone ")
    await page.press("z", ctrl)
    await isSaved("two")
})

inBrowser("typing goes on without a network, and while the node restarts", async (scene) => {
    const {page, node, edit, insertElsewhere, isSaved} = scene
    await edit("a")
    await page.press("End")
    node.relay.isDown = true
    node.relay.cut()
    await page.type("bc")
    await insertElsewhere(0, ">")
    await page.shows("[textStatus, gateway.connectionState]", ["waiting", "offline"])
    await page.type("d")
    node.relay.isDown = false
    await isSaved(">abcd")
    await node.stop()
    await page.type("ef")
    await node.start()
    await insertElsewhere(0, ">")
    await isSaved(">>abcdef")
    assert.deepEqual(await page.run("errors"), [])
})

inBrowser("a half-open connection is noticed within 30 seconds", async ({page, node, edit, insertElsewhere}) => {
    await edit("a")
    await page.run("window.states = [], void gateway.watchConnection((state) => states.push(state))")
    node.relay.freeze()
    await insertElsewhere(1, "b")
    await page.shows("[area.value, states]", ["ab", ["online", "offline", "online"]], 30)
    node.relay.cut()
})

inBrowser("ten large changes at once succeed, and so does one of a page that is left", async ({page, other}) => {
    const sizes = await page.run(`Promise.all(Array.from({length: 10}, (_, n) => new dunlin.Gateway()
        .change("/v1/main/page/large" + n, ["set", ["title"], "€".repeat(9000)]).then(({title}) => title.length)))`)
    assert.deepEqual(sizes, Array(10).fill(9000))
    await page.run(`onpagehide = () => new dunlin.Gateway().change("/v1/main/page/left", ["add", ["visits"], 1])`)
    await page.call("Page.navigate", {url: "about:blank"})
    await eventually(async () => assert.equal((await other().get("/v1/main/page/left")).visits, 1), 10)
})

inBrowser("a paste of 1.1 MB is saved, and the page is told when the note is erased", async (scene) => {
    const {page, note, other, edit, isSaved} = scene
    await edit("[]")
    await page.select(1)
    const long = "Some words. ".repeat(92_000)
    await page.call("Input.insertText", {text: long})
    await page.shows("textStatus", "saved")
    assert.ok((await other().get(note)).body === `[${long}]`)
    await other().erase(note)
    await page.shows("errors.map((e) => [e.code, e.text.length])", [["dunlin.client.erased", long.length + 2]])
    await page.type("new")
    await isSaved("new")
})

inBrowser("after a refused edit the field is read-only, and keeps its text", async ({page}) => {
    await page.run(`fetch("/sign-in?name=ada").then(() => {})`)
    await page.edit("/v1/main/cart/ada", "wishes")
    await page.run(`fetch("/sign-in?name=bob").then(() => {})`)
    await page.type("x")
    await page.shows("[area.readOnly, area.value, errors[0].status, errors[0].isFinal]", [true, "x", 403, true])
})

inBrowser("the inspector shows large numbers exactly, and times as dates", async ({t, browser, node, other}) => {
    await other().change("/v1/main/page/exact", ["insert", "ids", 369553424691494913n],
        ["set", "seen", 1766382000123456789n])
    for (const view of ["objects/main/page", "object/main/page/exact"]) {
        const page = await browser.open(t, `${node.url}inspector#/${view}`)
        await page.shows("/369553424691494913[^]*2025/.test(document.body.innerText)", true)
    }
})

test("in Chromium", async (all) => {
    const [node] = await startNodes(all, 1), browser = new Browser(all)
    for (const [key, {name, run}] of cases.entries())
        await all.test(name, async (t) => run(await sceneFor(t, browser, node, key)))
})
