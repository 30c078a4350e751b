// Typists: checks the result of random edits. Each letter is typed only once, so its fate can be followed.
import assert from "node:assert/strict"
import {uniqueLetters} from "../../js/test/chance.js"

export class Ledger {
    #next = uniqueLetters()
    #alive = new Set()
    #views = []

    newLetter() {
        const letter = this.#next()
        this.#alive.add(letter)
        return letter
    }

    erased(text) {
        for (const letter of text) this.#alive.delete(letter)
    }

    /** Notes a text that somebody has seen. */
    saw(text) {
        this.#views.push(text)
    }

    /** No letter is lost or doubled, and all letters are in the order in which anybody has ever seen them. */
    check(text) {
        assert.deepEqual([...text].sort(), [...this.#alive].sort())
        for (const view of this.#views) {
            const inBoth = [...view].filter((letter) => this.#alive.has(letter))
            assert.deepEqual([...text].filter((letter) => view.includes(letter)), inBoth)
        }
    }
}
