import assert from "node:assert/strict"
import {test} from "node:test"
import {applyEdit, editBetween, editsBetween, inverseOf, joinEdits, transformEdits} from "../src/edits.js"
import {UndoHistory} from "../src/undo.js"
import {chanceOf, randomEdit, uniqueLetters} from "./chance.js"

const applyAll = (text, edits) => edits.reduce(applyEdit, text)

function randomEdits(below, letter, text) {
    const edits = []
    for (let n = below(5); n > 0; --n) edits.push(randomEdit(below, applyAll(text, edits), below(4) ? letter() : ""))
    return edits
}

test("the caret decides which of two equal letters was typed or erased", () => {
    assert.deepEqual(editBetween("aa", "aaa", 1), {at: 0, erase: 0, insert: "a"})
    assert.deepEqual(editBetween("aa", "aaa", 3), {at: 2, erase: 0, insert: "a"})
    assert.deepEqual(editBetween("aaa", "aa", 1), {at: 1, erase: 1, insert: ""})
})

test("an edit never splits a surrogate pair", () => {
    assert.deepEqual(editBetween("\u{1F600}", "\u{1F601}"), {at: 0, erase: 2, insert: "\u{1F601}"})
    assert.deepEqual(editBetween("\u{1F600}", "\u{1FA00}"), {at: 0, erase: 2, insert: "\u{1FA00}"})
    assert.deepEqual(editBetween("a\uD83D", "a\u{1F600}", 3), {at: 1, erase: 1, insert: "\u{1F600}"})
})

test("transformed edits give one text in both orders, with exactly the letters that nobody erased", () => {
    const below = chanceOf()
    for (let round = 0; round < 2000; ++round) {
        const letter = uniqueLetters(), text = Array.from({length: below(8)}, letter).join("")
        const [mine, theirs] = [randomEdits(below, letter, text), randomEdits(below, letter, text)]
        const [myText, theirText] = [applyAll(text, mine), applyAll(text, theirs)]
        const [mineLater, theirsLater] = transformEdits(mine, theirs)
        const merged = applyAll(theirText, mineLater)
        assert.equal(applyAll(myText, theirsLater), merged)
        const stays = (one) => !text.includes(one) || (myText.includes(one) && theirText.includes(one))
        assert.deepEqual([...merged].sort(), [...new Set(myText + theirText)].filter(stays).sort())
        assert.equal(applyAll(myText, editsBetween(myText, theirText)), theirText)
    }
})

test("joined edits have the effect of both", () => {
    const below = chanceOf(), letter = uniqueLetters()
    let joins = 0
    for (let round = 0; round < 1000; ++round) {
        const first = randomEdit(below, "abcd", letter() + letter())
        const second = randomEdit(below, applyEdit("abcd", first), below(2) ? letter() : "")
        const joined = joinEdits(first, second)
        if (joined) assert.equal(applyEdit("abcd", joined), applyAll("abcd", [first, second]))
        if (joined) ++joins
    }
    assert.ok(joins > 100)
})

test("the edits between two texts spare the middle", () => {
    const edits = editsBetween("Buy milk and bread today.", "Do buy milk and bread now.")
    assert.ok(edits.length > 1 && edits.every(({erase}) => erase <= 5), JSON.stringify(edits))
})

function editorWithHistory(text) {
    const history = new UndoHistory()
    const make = (edit) => {
        const inverse = inverseOf(text, edit)
        text = applyEdit(text, edit)
        return inverse
    }
    return {
        type: (at, erase, insert, kind = "") => history.record(make({at, erase, insert}), kind),
        remote(at, erase, insert) {
            make({at, erase, insert})
            history.skip([{at, erase, insert}])
        },
        step(direction) {
            history.step(direction, (edits) => edits.map(make).reverse())
            return text
        },
    }
}

test("undo and redo leave the edits of others alone, also inside an own edit", () => {
    const editor = editorWithHistory("")
    editor.type(0, 0, "hello")
    editor.type(5, 0, " world")
    editor.remote(2, 0, "X")
    editor.remote(0, 0, "> ")
    assert.deepEqual(["undo", "undo", "undo"].map(editor.step), ["> heXllo", "> X", "> X"])
    editor.remote(0, 2, "")
    assert.deepEqual(["redo", "redo"].map(editor.step), ["heXllo", "heXllo world"])
})

test("a run of typing, of Backspace or of Delete is one step", () => {
    const editor = editorWithHistory("abcdef")
    for (const at of [6, 7]) editor.type(at, 0, "x", "type")
    for (const at of [5, 4]) editor.type(at, 1, "", "backspace")
    for (const at of [0, 0]) editor.type(at, 1, "", "delete")
    assert.deepEqual(["undo", "undo", "undo"].map(editor.step), ["abcdxx", "abcdefxx", "abcdef"])
})

test("undo passes over an edit that others have erased, and keeps 200 steps", () => {
    const editor = editorWithHistory("")
    for (let at = 0; at < 210; ++at) editor.type(at, 0, "x")
    editor.remote(209, 1, "")
    assert.equal(editor.step("undo").length, 208)
    assert.equal(Array(300).fill("undo").map(editor.step).at(-1).length, 10)
})
