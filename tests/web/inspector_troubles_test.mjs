// The inspector in Chromium, when things go wrong: outages, wrong input, and the changes of other users.
import assert from "node:assert/strict"
import {as, askElsewhere, changeElsewhere, meters, mountedAs, runCases} from "./inspector_cases.mjs"
import {all} from "./inspector_user.mjs"

const warning = "The page keeps trying.", soon = 15 // seconds, also on a busy machine
const retitle = (key, value) => changeElsewhere(`/v1/main/Jotting/${key}`, {op: "set", path: "/title", value})

/** Runs `steps` while the page cannot reach its server. */
async function inOutage(user, link, steps) {
    link.isDown = true
    link.cut()
    await steps()
    await user.reads(warning)
    link.isDown = false
}

/** @type {(user: any, ...fields: string[]) => Promise<void>} */
const seesMarked = (user, ...fields) =>
    user.page.shows(`${all(".row:has(.error:not(:empty))")}.map((e) => e.dataset.key)`, fields)

as("write", "an object and a column load after an outage", "objects/main/Jotting", async (user, link) => {
    await user.seesKeys("early", "late", "twice")
    await inOutage(user, link, () => user.press("title"))
    await user.seesKeys("late", "early", "twice")
    await inOutage(user, link, () => user.press("Dragons"))
    await user.seesValues({title: "Dragons", by: "ada"})
    await user.sees(".outage, .problem", "")
})

for (const [view, text] of [
    ["change/main/Jotting/early", "Change Dragons"], ["add/main/Jotting", "generated if left empty"],
    [`objects/${meters}/Meter`, "Objects 1 to"],
])
    as("write", `the view ${view} loads after an outage`, "object/main/Jotting/late", async (user, link) => {
        await user.seesValue("title", "Bees")
        await inOutage(user, link, () => user.go(view))
        await user.reads(text)
    })

as("read", "the jobs load after an outage", "object/main/Jotting/late", async (user, link) => {
    await user.seesValue("title", "Bees")
    await inOutage(user, link, () => user.go("jobs"))
    await user.page.shows("/mail|No queue has jobs/.test(document.body.innerText)", true)
})

as("read", "a view that is refused stops loading", "object/main/Nothing/a", async (user) => {
    await user.page.shows("document.querySelector('.problem') !== null", true)
    await user.page.shows("document.body.innerText.includes('Loading')", false)
})

as("read", "labels and children that a proxy has failed arrive later", "objects/main/Jotting", async (user) => {
    await user.seesKeys("early", "late", "twice")
    await user.replaceResponses(`!window.isUp && /filter/.test(target) ? new Response("", {status: 502}) : response`)
    await user.go("object/main/Joiner/1")
    await user.reads(warning)
    await user.page.run("window.isUp = true")
    await user.sees(".children tbody a", "Dragons", "Bees", "Owls")
})

for (const [view, title] of [["objects/main/Jotting", "[data-key=twice] a"], ["object/main/Jotting/twice", "h1"]])
    as("read", `${view} is soon up to date after a pause of the server`, view, async (user, link) => {
        const shows = (text) => user.page.shows(`${all(title)}[0].textContent`, text, soon)
        await shows("Owls")
        link.pause()
        await user.reads(warning)
        link.resume()
        await user.sees(".outage", "")
        await retitle("twice", "Larks")
        await shows("Larks")
        await retitle("twice", "Owls")
        await shows("Owls")
    })

as("read", "a search during an outage spoils no later one", "objects/main/Jotting", async (user, link) => {
    await user.seesKeys("early", "late", "twice")
    await inOutage(user, link, () => user.enter("#key", "dragon"))
    await user.seesKeys("early")
    await user.enter("#key", "bees")
    await user.seesKeys("late")
})

mountedAs("read", "a search goes on after a new log-in", "objects/main/Jotting", async (user) => {
    await user.seesKeys("early", "late", "twice")
    await user.page.run("document.cookie = 'right=; path=/'")
    await user.enter("#key", "dragon")
    await user.reads("You are not logged in.")
    await user.page.run("document.cookie = 'right=read; path=/'")
    await user.seesKeys("early")
})

as("write", "a Save that has failed in an outage is not made later", "change/main/Jotting/late", async (user, link) => {
    await user.fill({title: "Wasps"})
    link.isDown = true
    link.cut()
    await user.press("Save")
    await user.page.shows("document.querySelector('.bar .error').textContent.includes('has not answered')", true)
})

for (const [name, values, ...fields] of [
    ["a taken name and an age below its rule", {name: "ada", age: "17"}, "name", "age"],
    ["two taken values, one in another case", {name: "ada", email: "ADA@example.org"}, "name", "email"],
    ["two broken limits and a taken key", {age: "200", motto: "too long", Key: "1"}, "age", "motto", "Key"],
    ["a taken name and no number", {name: "ada", age: "old"}, "name", "age"],
    ["a taken pair", {age: "17", desk: "7"}, "age", "desk"],
    ["half of a pair", {age: "17", desk: "7", floor: "2"}, "age"],
    ["a number that does not fit", {floor: String(2n ** 63n)}, "floor"],
])
    as("write", `a form marks ${name}`, "add/main/Joiner", async (user) => {
        await user.fill({name: "eve", email: "eve@example.org", age: "30", floor: "1", desk: "9", ...values})
        await user.press("Save")
        await seesMarked(user, ...fields)
        await user.sees(".bar .error", "Nothing was saved. Correct the marked fields.")
    })

as("write", "a form for a change marks each mistake until it is corrected", "change/main/Joiner/2", async (user) => {
    await user.fill({name: "ada", email: "BOB@example.org", age: "17"})
    await user.press("Save")
    await seesMarked(user, "name", "age")
    await user.fill({age: "18"})
    await user.press("Save")
    await seesMarked(user, "name")
    await user.fill({name: "bob"})
    await user.press("Save")
    await user.seesValues({name: "bob", age: "18"})
})

mountedAs("write", "a form marks each value that the program refuses", "change/main/Joiner/2", async (user) => {
    await user.fill({name: "ada", home: "0", office: "-1"})
    await user.press("Save")
    await seesMarked(user, "name", "home", "office")
})

as("write", "after a clash, a form saves the first value again", "change/main/Jotting/early", async (user) => {
    await user.fill({title: "Mine"})
    await retitle("early", "Theirs")
    await user.page.shows("document.querySelector('.row input').value", "Mine")
    await user.press("Save")
    await user.reads("somebody has changed title to Theirs.")
    await user.fill({title: "Dragons"})
    await user.press("Save")
    await user.seesValue("title", "Dragons")
})

as("write", "after a clash, an edit saves the first value again", "object/main/Jotting/early", async (user) => {
    await user.seesValue("title", "Dragons")
    await user.press("Edit title")
    await retitle("early", "Theirs")
    await user.reads("This field has changed since you began.")
    await user.press("Save")
    await user.sees(".editor")
    await user.seesValue("title", "Dragons")
})

as("write", "after a lost response, a form takes its change back", "change/main/Jotting/early", async (user) => {
    await user.fill({title: "Mine", note: "new"})
    await user.replaceResponses(`init.body && !window.lost ? window.lost = Response.json({}, {status: 500}) : response`)
    await user.press("Save")
    await user.reads("status 500")
    await user.fill({title: "Dragons", note: ""})
    await user.press("Save")
    await user.reads("Save again to overwrite title and overwrite note.")
    await user.press("Save")
    await user.seesValues({title: "Dragons", note: "–"})
})

// The page shows 01:30:05 for `early` and, an hour later, for `twice`. `late` is between them.
for (const [comparison, time, ...keys] of [
    ["where", "01:45:05", "late"], ["above", "00:59:59", "early", "late", "twice"],
    ["where", "01:30:05", "early", "twice"], ["to", "01:30:05", "early", "late", "twice"], ["above", "01:30:05"],
    ["from", "01:30:05", "early", "late", "twice"], ["below", "01:30:05"],
])
    as("read", `the filter ${comparison} ${time} covers its second`, "objects/main/Jotting?order=at", async (user) => {
        await user.seesKeys("early", "late", "twice")
        await user.enter(".filter label select", "at")
        await user.enter(".filter > select", comparison)
        await user.enter(".filter input", `2030-11-03T${time}`)
        await user.press("Add filter")
        await user.reads(keys.length ? `of ${keys.length} that match` : "No object matches.")
        await user.seesKeys(...keys)
    })

as("read", "a scan covers the second too, and a set hides no fraction", "objects/main/Jotting", async (user) => {
    const second = BigInt(Date.parse("2030-01-02T03:04:05Z")) * 1_000_000n
    await user.page.shows("/7:04:05.PM \\+ 678 ms 901 us/.test(document.body.innerText)", true)
    for (const [filter, ...keys] of [
        [`where.read=${second}`, "early"], [`above.read=${second}`, "late"], [`to.read=${second}`, "early"],
        ["null.read=", "twice"], [`where.read=${second}&from.read=${second}&order=title`, "early"],
    ]) {
        await user.go(`objects/main/Jotting?${filter}`)
        await user.seesKeys(...keys)
    }
})

as("write", "the count follows each erase", "objects/main/Chit?from.number=10", async (user) => {
    await user.reads("Objects 1 to 50 of 110 that match")
    await user.press("Next page")
    for (const text of ["Select 060", "Select 061", "Select 062", "Erase 3 selected", "Yes, erase them"])
        await user.press(text)
    await user.reads("Objects 51 to 100 of 107 that match")
    await askElsewhere("DELETE", "/v1/main/Chit/010")
    await user.reads("of 106 that match")
    await user.press("Next page")
    await user.reads("Objects 100 to 106 of 106 that match")
    for (const text of ["Select all", "Erase 7 selected", "Yes, erase them"]) await user.press(text)
    await user.reads("Objects 50 to 99 of 99 that match")
})

for (const view of ["Chit", "Chit?from.number=1&order=number&descending", "Chit/0"])
    as("read", `Back and a reload return to the same page of ${view}`, `objects/main/${view}`, async (user) => {
        const keys = () => user.page.run(`${all("tbody tr")}.map((e) => e.dataset.key)`)
        await user.press("Next page")
        await user.reads("Objects 51 to")
        const second = await keys()
        await user.press(second[0])
        await user.reads("Writers")
        await user.page.run("history.back()")
        await user.seesKeys(...second)
        await user.page.reload()
        await user.seesKeys(...second)
        await user.press("Previous page")
        await user.reads("Objects 1 to 50")
        assert.ok(!(await keys()).includes(second[0]))
    })

runCases("troubles")
