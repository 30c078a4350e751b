// The inspector in Chromium, mounted in the application tests/python/inspected.py at INSPECTOR_URL.
// tests/python/hosts/test_inspector_page.py starts both. Set SCREENSHOTS=FOLDER to save pictures.
import assert from "node:assert/strict"
import fs from "node:fs"
import {test} from "node:test"
import {Browser} from "./browser.mjs"

const url = process.env.INSPECTOR_URL, markup = '<img src=x onerror="throw 1">/ü?#%'
const cases = []
const as = (right, name, view, run) => cases.push({right, name, view, run})

const all = (selector) => `[...document.querySelectorAll(${JSON.stringify(selector)})]`
const named = (text) => `${all("a, button")}.find((e) => e.checkVisibility() && !e.disabled &&
    (e.ariaLabel ?? e.textContent) === ${JSON.stringify(text)})`

function userOf(page) {
    const user = {
        page,
        sees: (selector, ...texts) => page.shows(`${all(selector)}.map((e) => e.textContent)`, texts),
        seesKeys: (...keys) => user.sees(".objects tbody th a", ...keys),
        reads: (text) => page.shows(`document.body.innerText.includes(${JSON.stringify(text)})`, true),
        go: (view) => page.run(`location.hash = ${JSON.stringify(`#/${view}`)}`),
        enter: (selector, value) => page.shows(`((e) => (e.value = ${JSON.stringify(value)},
            e.dispatchEvent(new Event("change")), e.value))(${all(selector)}.at(-1))`, value),
        async press(text) {
            await page.shows(`((e) => (e?.click(), Boolean(e)))(${named(text)})`, true)
        },
        async edit(field, value, action) {
            await user.press(`Edit ${field}`)
            if (action) await user.enter(".editor > select", action)
            if (value !== undefined) await user.enter(".editor label > *", value)
            await user.press("Save")
        },
        seesValue: (field, text) => user.sees(`[data-key=${field}] pre`, text),
        async picture(name) {
            if (!process.env.SCREENSHOTS) return
            const {data} = await page.call("Page.captureScreenshot")
            fs.writeFileSync(`${process.env.SCREENSHOTS}/${name}.png`, data, "base64")
        },
    }
    return user
}

/** Changes an object as another user would. */
const changeElsewhere = (path, operation) => fetch(`${url}?target=${encodeURIComponent(path)}`, {
    method: "PATCH", body: JSON.stringify(operation), headers: {cookie: "right=write", origin: new URL(url).origin},
}).then((answer) => assert.equal(answer.status, 200))

as("read", "the first page tells the health", "", async (user) => {
    await user.reads("Both nodes are connected and up to date.")
    await user.picture("health")
})

as("read", "a table is sorted and filtered, and references are links", "objects/main/Essay", async (user) => {
    await user.seesKeys("a", "b", "c")
    await user.press("likes")
    await user.seesKeys("c", "a", "b")
    await user.press("likes")
    await user.seesKeys("b", "a", "c")
    await user.enter(".filter label select", "by")
    await user.enter(".filter input", markup)
    await user.press("Add filter")
    await user.seesKeys("a", "c")
    await user.reads("Objects 1 to 2 of 2 that match")
    await user.picture("table")
    await user.press(markup)
    await user.sees("h1, pre", markup, "ada@example.org")
    await user.press("Meter.owner")
    await user.seesKeys("a", "c")
    await user.go("objects/main/Essay?where.tags=b")
    await user.seesKeys("b")
})

as("read", "named and sharded spaces are sorted too", "objects/side/Tallied?order=points", async (user) => {
    await user.sees(".objects tbody tr:first-child a", "119")
    await user.press("Next page")
    await user.sees(".objects tbody tr:first-child a", "069")
    await user.press("Next page")
    await user.reads("Objects 101 to 120")
    await user.go("objects/meters/Meter?order=number&descending")
    await user.seesKeys("b", "a", "c")
    await user.press("bob")
    await user.sees("pre", "bob@example.org")
})

as("read", "a reader sees no controls", "object/main/Essay/a", async (user) => {
    await user.seesValue("title", markup)
    await user.sees("button")
    await user.go("jobs")
    await user.sees("td[data-title=Payload]", markup)
    await user.sees("button")
})

as("write", "each kind of field is edited, and numbers stay exact", "object/main/Essay/a", async (user) => {
    await user.seesValue("serial", "9223372036854775806")
    await user.edit("serial", "9223372036854775808")
    await user.page.shows("document.querySelector('.editor .error').textContent !== ''", true)
    await user.enter(".editor input", "9223372036854775805")
    await user.press("Save")
    await user.seesValue("serial", "9223372036854775805")
    await user.edit("likes", "-7")
    await user.seesValue("likes", "-5")
    await user.edit("tags", markup, "Remove an element")
    await user.seesValue("tags", '["a"]')
    await user.edit("stage", "PUBLIC")
    await user.seesValue("stage", "PUBLIC")
    await user.edit("due", "2031-05-06T07:08")
    await user.page.shows("document.querySelector('[data-key=due] pre').title", "1935817680000000000")
    await user.edit("due", undefined, "Set to no value")
    await user.seesValue("due", "null")
    await user.press("Edit votes")
    await user.enter(".editor label:first-child input", "a/b")
    await user.enter(".editor input", "4")
    await user.picture("edit")
    await user.press("Save")
    await user.seesValue("votes", '{"a/b":4}')
})

as("write", "an edit survives a change, and an ended log-in", "object/main/Essay/b", async (user) => {
    await user.press("Edit title")
    await user.page.run("document.activeElement.select()")
    await user.page.type("<b>mine")
    await changeElsewhere("/v1/main/Essay/b", {op: "set", path: "/title", value: "theirs"})
    await user.reads("This field has changed since you began.")
    await user.page.shows("document.activeElement.value", "<b>mine")
    await user.page.run("document.cookie = 'right=; path=/'")
    await user.press("Save")
    await user.sees(".editor .error", "You are not logged in. Log in again in another tab.")
    await user.page.run("document.cookie = 'right=write; path=/'")
    await user.press("Save")
    await user.seesValue("title", "<b>mine")
})

as("write", "a unique value stays unique", "object/main/Editor/bob", async (user) => {
    await user.edit("email", "ada@example.org")
    await user.page.shows("document.querySelector('.editor .error').textContent !== ''", true)
    await user.picture("taken")
    await user.seesValue("email", "bob@example.org")
    await user.go("object/meters/Meter/b")
    await user.edit("number", "17")
    await user.seesValue("number", "17")
})

as("write", "an erase asks first, and takes the children along", "object/main/Essay/c", async (user) => {
    await user.press("Erase")
    await user.reads('Each Critique that refers to it in the field "on" is erased too.')
    await user.picture("erase")
    await user.press("Cancel")
    await user.sees("dialog")
    await user.press("Erase")
    await user.press("Yes, erase it")
    await user.seesKeys("a", "b")
    await user.press("Critique")
    await user.seesKeys("on a", "on b")
})

as("write", "a failed job runs again", "jobs", async (user) => {
    await user.sees("td[data-title=Payload]", markup)
    await user.picture("jobs")
    await changeElsewhere("/v1/main/Tallied/mail%20works", {op: "set", path: "/points", value: 1})
    await user.press("Retry")
    await user.reads("will run again")
    await user.go("object/main/Tallied/sent")
    await user.seesValue("points", "1")
})

test("mounted in Python", async (whole) => {
    const browser = new Browser(whole)
    for (const {right, name, view, run} of cases)
        await whole.test(name, async (t) => {
            await browser.call("Storage.setCookies", {cookies: [{name: "right", value: right, url, path: "/"}]})
            const page = await browser.open(t, `${url}#/${view}`), user = userOf(page)
            const size = {width: 1280, height: 860, deviceScaleFactor: 1, mobile: false}
            await page.call("Emulation.setDeviceMetricsOverride", size)
            await run(user).catch(async (error) => {
                throw new Error(`${error.message}\n${await page.run("document.body.innerText")}`, {cause: error})
            })
            await user.sees("img")
        })
})
