// The inspector in Chromium: its views, and each kind of field. inspector_cases.mjs says where it runs.
import assert from "node:assert/strict"
import {as, changeElsewhere, isMounted, meters, mountedAs, runCases} from "./inspector_cases.mjs"
import {all, named} from "./inspector_user.mjs"

const markup = '<img src=x onerror="throw 1">/ü?#%'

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
    await user.enter(".picker select", markup)
    await user.press("Add filter")
    await user.seesKeys("a", "c")
    await user.reads("Objects 1 to 2 of 2 that match")
    await user.picture("table")
    await user.press("ada@example.org")
    await user.sees("h1, pre", "ada@example.org", "ada@example.org")
    await user.sees("[data-key='Meter.owner'] tbody th a", "a", "c")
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
    await user.go(`objects/${meters}/Meter?order=number&descending`)
    await user.seesKeys("b", "a", "c")
    await user.press("bob@example.org")
    await user.sees("pre", "bob@example.org")
})

as("read", "a reader sees no controls", "object/main/Essay/a", async (user) => {
    await user.seesValue("title", markup)
    await user.sees(".children tbody a", "on a")
    await user.sees("button, .button")
    await user.go("objects/main/Essay")
    await user.seesKeys("a", "b", "c")
    await user.sees(".button, [type=checkbox]")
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
    await user.seesValue("tags", "a")
    await user.edit("stage", "PUBLIC")
    await user.seesValue("stage", "PUBLIC")
    await user.edit("due", "2031-05-06T00:08")
    await user.page.shows("document.querySelector('[data-key=due] pre').title", "1935817680000000000")
    await user.edit("due", undefined, "Set to no value")
    await user.seesValue("due", "–")
    await user.press("Edit votes")
    await user.enter(".editor label:first-child input", "a/b")
    await user.enter(".editor input", "4")
    await user.picture("edit")
    await user.press("Save")
    await user.seesValue("votes", "a/b: 4")
})

mountedAs("write", "an edit survives a change, and an ended log-in", "object/main/Essay/b", async (user) => {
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
    await user.go(`object/${meters}/Meter/b`)
    await user.edit("number", "17")
    await user.seesValue("number", "17")
})

as("write", "an erase asks first, and takes the children along", "object/main/Essay/c", async (user) => {
    await user.press("Erase")
    await user.reads("Erased too: 1 Critique (by on)")
    await user.picture("erase")
    await user.press("Cancel")
    await user.sees("dialog")
    await user.press("Erase")
    await user.press("Yes, erase it")
    await user.seesKeys("a", "b")
    await user.press("Critique")
    await user.seesKeys("on a", "on b")
})

as("read", "a row is one line, with the label and the columns of its class", "objects/main/Specimen", async (user) => {
    await user.sees("thead th", "heading", "born", "shift", "price", "spare")
    await user.sees("[data-key='1'] td", "May 17, 1990", "2 h", "12.50", "3 (default)")
    await user.sees("[data-key='2'] td", "–", "0 s (default)", "0.00 (default)", "–")
    await user.page.shows(`${all("tbody tr")}.every((row) => row.offsetHeight < 40)`, true)
    await user.press("One\r\ntwo")
    await user.seesValues({plan: "gold (default)", hours: "May 17, 1990: 1 h 30 min", pin: "(secret)"})
    await user.picture("types")
})

as("read", "a search finds words and keys, but no secrets", "objects/main/Specimen", async (user) => {
    for (const [text, ...keys] of [["TWO one", "1"], ["sesame"], ["2", "2"], ["o", "1", "2"]]) {
        await user.enter("#key", text)
        await user.seesKeys(...keys)
    }
    await user.press("price")
    await user.seesKeys("2", "1")
    await user.page.shows("document.querySelector('#key').value", "o")
    await user.go(`objects/${meters}/Meter/b?order=number`)
    await user.seesKeys("b")
})

as("write", "a form sends only what was changed", "change/main/Specimen/1", async (user) => {
    await user.recordChanges()
    await user.reads("default: gold")
    await user.picture("form")
    await user.press("Save")
    for (const field of ["heading", "plan", "active", "visit", "hours", "readers", "ends", "pin"]) {
        await user.edit(field)
        await user.sees(".editor")
    }
    await user.press("Change")
    await user.fill({visit: "5", spare: ""})
    await user.press("Save")
    await user.seesValue("spare", "–")
    await user.page.shows("sent", ['[{"op":"set","path":"/spare","value":null},' +
        '{"op":"set","path":"/visit","value":{"at":1893553445678901000,"guests":5}}]'])
})

as("write", "a form asks before it overwrites the change of another user", "change/main/Specimen/1", async (user) => {
    await user.fill({ratio: "7"})
    await changeElsewhere("/v1/main/Specimen/1", {op: "set", path: "/ratio", value: 5})
    await user.press("Save")
    await user.reads("somebody has changed ratio to 5.")
    await user.press("Save")
    await user.seesValue("ratio", "7")
})

as("write", "an object is created with a value of each type", "objects/main/Specimen", async (user) => {
    const same = {heading: markup, plan: "a, <b>", ratio: "0.25", extra: '{"a":1}', token: crypto.randomUUID()}
    await user.press("Add Specimen")
    await user.fill({...same, born: "1960-01-31", shift: "soon", price: "-1", raw: "0A ff", pin: "x", Key: "1"})
    await user.page.run(`${all(".elements > button, [type=checkbox]")}.forEach((e) => e.click())`)
    await user.fill({holidays: "2030-12-24", readers: "bob", ends: "2200-01-01T10:00"})
    for (const [problem, correction] of [
        ['"soon" is not a duration', {shift: "1.5h"}], ['"1" is taken', {Key: ""}], ["must be at least", {price: "3"}],
    ]) {
        await user.press("Save")
        await user.reads(problem)
        await user.fill(correction)
    }
    await user.press("Save")
    await user.seesValues({...same, born: "Jan 31, 1960", shift: "1 h 30 min", price: "3.00", raw: "0a ff (2 B)",
        active: "no", holidays: "Dec 24, 2030", readers: "bob@example.org", pin: "(secret)"})
    await user.seesValue("made", isMounted ? "Feb 29, 2020" : "Jan 1, 1970 (default)") // only Python has its factory
    await user.reads("Jan 1, 2200, 10:00:00")
})

as("write", "a form marks missing values, and gives a label one line", "add/main/Specimen", async (user) => {
    await user.press("Save")
    await user.sees(".row .error:not(:empty)", "This needs a value.")
    await user.page.shows("document.querySelector('.row[data-key=heading] textarea')", null)
    await user.go("add/main/Critique")
    await user.reads("Essay · required")
    await user.press("Save")
    await user.sees(".row[data-key=on] .error", "This needs a value.")
})

as("write", "a time that was never written shows what the program reads", "add/main/Strongbox", async (user) => {
    await user.fill({notes: "new"})
    await user.press("Save")
    await user.reads("Dec 31, 1969, 4:00:00")
})

as("write", "a class gets its first object", "objects/main/Essay", async (user) => {
    for (const text of ["Unwritten", "Add Unwritten", "Save"]) await user.press(text)
    await user.seesValue("text", isMounted ? "first" : "first (default)")
    await user.go("add/main/Tallied")
    await user.press("Save")
    await user.reads("0 (default)") // a created object exists even without a value
})

as("write", "a sharded child is added at its parent, and erased", "object/main/Editor/bob", async (user) => {
    await user.press("Add Meter")
    await user.fill({number: "40", Key: "new"})
    await user.press("Save")
    await user.seesValues({number: "40", owner: "bob@example.org"})
    for (const text of [`${meters} / Meter`, "Select new", "Select a", "Erase 2 selected", "Yes, erase them"])
        await user.press(text)
    await user.seesKeys("b", "c")
})

as("write", "an erase of transactional objects names each effect", "object/main/Pavilion/east", async (user) => {
    for (const text of ["Add Bench", "Save", "East", "main / Pavilion", "Select all", "Erase 3 selected"])
        await user.press(text)
    await user.sees("dialog h3", "Prevent the erase: 1 Rental (by bench)", "Erased too: 4 Bench (by hall)",
        "Kept, with the reference cleared: 3 Placard (by hall)")
    await user.sees("dialog :disabled", "Yes, erase them")
    await user.picture("protected")
    for (const text of ["Cancel", "Select west", "Erase 2 selected", "Yes, erase them"]) await user.press(text)
    await user.seesKeys("west")
    await user.press("Bench")
    await user.seesKeys("west")
    await user.press("Placard")
    await user.sees("td[data-title=hall]", "–", "–", "West")
})

for (const [name, field, typed, op, json] of [
    ["mixed line ends", "notes", "A\nb\nc\nD", "set", JSON.stringify("A\r\nb\nc\rD")],
    ["the offset in a repeated hour", "opened", "2030-11-03T01:31", "set", `${Date.parse("2030-11-03T09:31Z")}000000`],
    ["the local time in summer", "opened", "2030-07-01T01:00", "set", `${Date.parse("2030-07-01T08:00Z")}000000`],
    ["the lines of a secret", "pem", "a\nb\n", "set", JSON.stringify("a\nb\n")],
    ["each digit of a counter", "turns", String(2n ** 60n + 2n), "add", "1"],
    ["each digit of a decimal", "worth", "9007199254740993.01", "set", '"9007199254740993.01"'],
])
    as("write", `a form keeps ${name}`, "change/main/Strongbox/a", async (user) => {
        await user.recordChanges()
        await user.fill({[field]: typed})
        await user.press("Save")
        await user.reads("Writers")
        assert.deepEqual(await user.page.run("sent"), [`[{"op":"${op}","path":"/${field}","value":${json}}]`])
    })

as("write", "a form says how to write a decimal", "change/main/Strongbox/a", async (user) => {
    await user.recordChanges()
    await user.fill({worth: "4,50"})
    await user.press("Save")
    await user.reads('"4,50" is not a number such as 1234.50.')
    assert.deepEqual(await user.page.run("sent"), [])
})

as("read", "integer keys sort as numbers, in both directions", "objects/main/Pew", async (user) => {
    await user.seesKeys("9", "10", "100")
    await user.press("Key")
    await user.sees("th[aria-sort=ascending]", "Key")
    await user.press("Key")
    await user.seesKeys("100", "10", "9")
})

as("write", "a form refuses what would not be stored as typed", "change/main/Strongbox/a", async (user) => {
    await user.recordChanges()
    await user.fill({opened: "2030-03-10T02:30", record: "4", login: "only the user"})
    await user.press("Save")
    assert.deepEqual(await user.page.run("sent"), [])
    for (const text of ["skip 2030-03-10T02:30", "can only rise", "Fill in phrase too"]) await user.reads(text)
})

as("write", "an empty input keeps the secret of an element", "object/main/Strongbox/a", async (user) => {
    await user.recordChanges()
    await user.press("Edit drawers")
    await user.enter(".editor label:first-child input", "top")
    await user.press("Save")
    await user.sees(".editor")
    assert.deepEqual(await user.page.run("sent"), [])
})

// At a gateway, the client repeats a change whose response is lost.
mountedAs("write", "a lost response leads to no second object", "add/main/Unwritten", async (user) => {
    await user.replaceResponses(`init.method === "PATCH" && response.ok ? Response.json({}, {status: 504}) : response`)
    await user.press("Save")
    await user.reads("The change may have been made.")
    await user.press("Save")
    await user.reads("Your earlier attempt has created the object")
})

mountedAs("write", "a form asks once before it adds to a changed counter", "change/main/Strongbox/b", async (user) => {
    await user.fill({turns: "15"})
    await user.replaceResponses(`init.body && !window.lost ? window.lost = Response.json({}, {status: 504}) : response`)
    await user.press("Save")
    await user.reads("The change may have been made.")
    await user.press("Save")
    await user.reads("changed turns to 15. Save again to add 5 to turns.")
    await changeElsewhere("/v1/main/Strongbox/b", {op: "add", path: "/turns", value: 100})
    await user.press("Save")
    await user.seesValue("turns", "120")
})

as("write", "a position that has got another element is refused", "object/main/Strongbox/b", async (user) => {
    await user.press("Edit guards")
    await user.enter(".editor > select", "Remove an element")
    await user.enter(".editor label > *", "1")
    await changeElsewhere("/v1/main/Strongbox/b", {op: "erase", path: "/guards", value: 0})
    await user.press("Save")
    await user.reads("the list has changed")
    await user.enter(".editor label > *", "0")
    await changeElsewhere("/v1/main/Strongbox/b", {op: "push_back", path: "/guards", value: "d"})
    await user.press("Save")
    await user.seesValue("guards", "c, d")
})

as("write", "a preview goes on below children that it cannot list", "object/main/Essay/a", async (user) => {
    await user.replaceResponses("/Critique(%3F|.)filter/.test(target) ? Response.json({}, {status: 403}) : response")
    await user.press("Erase")
    await user.sees("dialog h3",
        "Erased too: an unknown number of Critique (by on)", "Erased too: an unknown number of Docket (by on)")
})

as("write", "Cancel stops an erase of many objects", "objects/side/Tallied", async (user) => {
    await user.reads("Objects 1 to 50")
    await user.recordChanges()
    await user.replaceResponses(`(init.method === "DELETE" && ${named("Cancel")}?.click(), response)`)
    for (const text of ["Select all", "Erase 50 selected", "Yes, erase them"]) await user.press(text)
    await user.sees("dialog, tbody :checked")
    assert.equal(await user.page.run("sent.length"), 1)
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

runCases("views and fields")
