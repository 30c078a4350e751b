// Makes editing sessions in the format of the recorded ones, for machines that do not have those
// (docs/internals/conformance.md). The sessions are the same on every machine.
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gzipSync } from "node:zlib"

/** The files that measure.mjs and benchmarks/crdt/peers_bench.cpp read, in the folder `text` of the material. */
export const sessionFiles = ["sequential-automerge-paper.json.gz", "concurrent-friendsforever.json.gz"]

/** Types at a cursor, erases some characters again, and sometimes moves the cursor to another place. */
class Typist {
    text = ""
    #cursor = 0
    #erasing = 0
    #state

    /** @param {number} seed */
    constructor(seed) {
        this.#state = seed
    }

    /**
     * @param {number} count
     * @returns {number} a pseudo-random whole number below `count`
     */
    below(count) {
        this.#state = (this.#state * 48271) % 2147483647
        return this.#state % count
    }

    /** @returns {[number, number, string]} one keystroke: its position, how much it erases, and what it inserts */
    press() {
        if (!this.#erasing && this.below(60) === 0) this.#cursor = this.below(this.text.length + 1)
        if (!this.#erasing && this.below(20) === 0) this.#erasing = Math.min(1 + this.below(12), this.#cursor)
        const erased = this.#erasing ? 1 : 0
        const inserted = erased ? "" : "   eeettaaooiinnsshrdlcumwfgypb."[this.below(32)]
        const at = this.#cursor - erased
        this.text = this.text.slice(0, at) + inserted + this.text.slice(at + erased)
        this.#cursor = at + inserted.length
        this.#erasing -= erased
        return [at, erased, inserted]
    }
}

/**
 * @param {number} edits
 * @returns {object} the session of one person
 */
function alone(edits) {
    const typist = new Typist(1)
    const txns = Array.from({ length: edits }, () => ({ patches: [typist.press()] }))
    return { endContent: typist.text, txns }
}

/**
 * One person types before a line break and the other after it. So they never insert at the same place, and every
 * library must end with the same text. Each sees the edits of the other only now and then.
 * @param {number} edits
 * @returns {object} the session of two people
 */
function together(edits) {
    const typists = [new Typist(2), new Typist(3)]
    const txns = [{ agent: 0, parents: [], patches: [[0, 0, "\n"]] }]
    const last = [0, 0] // the newest transaction of each person
    let secondLine = 1 // where it begins, in the text that the second person sees
    while (txns.length < edits) {
        const agent = typists[0].below(2)
        const parents = new Set([last[agent]])
        if (typists[agent].below(8) === 0) {
            parents.add(last[1 - agent])
            if (agent === 1) secondLine = typists[0].text.length + 1
        }
        const [at, erased, inserted] = typists[agent].press()
        last[agent] = txns.length
        txns.push({ agent, parents: [...parents], patches: [[agent ? secondLine + at : at, erased, inserted]] })
    }
    return { endContent: `${typists[0].text}\n${typists[1].text}`, numAgents: 2, txns }
}

/**
 * Writes both sessions below `folder`. The session of two people has a tenth of the edits.
 * @param {string} folder
 * @param {number} edits
 */
export function generateSessions(folder, edits) {
    mkdirSync(join(folder, "text"), { recursive: true })
    for (const [n, session] of [alone(edits), together(edits / 10)].entries()) {
        writeFileSync(join(folder, "text", sessionFiles[n]), gzipSync(JSON.stringify(session)))
    }
}
