// Undo: the history of one person's edits. A browser's own history cannot skip the edits of other people.
import {joinEdits, transformEdits} from "./edits.js"

/** @import {Edit} from "./edits.js" */

const undoStepsMax = 200
const undoUnitsMax = 8_000_000 // of erased text; the latest step is kept in any case

export class UndoHistory {
    /** @type {Record<"undo" | "redo", Edit[][]>} The last step of each list applies to the present text. */
    #steps = {undo: [], redo: []}
    #run = "" // the kind of the latest edit, if the next one may continue its step

    /**
     * Notes an own edit. Adjacent edits of the same kind form one step, unless `kind` is empty.
     * @param {Edit} inverse takes the edit back
     * @param {string} kind
     */
    record(inverse, kind) {
        const {undo} = this.#steps
        const last = kind && kind === this.#run ? undo.at(-1) : undefined
        const joined = last && joinInverses(inverse, last[0])
        if (joined) last[0] = joined
        else undo.push([inverse])
        this.#run = kind
        this.#steps.redo = []
        const units = () => undo.flat().reduce((sum, edit) => sum + edit.insert.length, 0)
        while (undo.length > undoStepsMax || (undo.length > 1 && units() > undoUnitsMax)) undo.shift()
    }

    /**
     * Adapts all steps to the edits of other people. A step that has nothing left to do is dropped.
     * @param {Edit[]} edits
     */
    skip(edits) {
        this.#run = ""
        for (const direction of /** @type {const} */ (["undo", "redo"])) {
            const steps = this.#steps[direction]
            let theirs = edits
            for (let n = steps.length - 1; n >= 0; --n) [steps[n], theirs] = transformEdits(steps[n], theirs)
            this.#steps[direction] = steps.filter((step) => step.length)
        }
    }

    /**
     * Undoes or redoes one step, if there is one.
     * @param {"undo" | "redo"} direction
     * @param {(edits: Edit[]) => Edit[]} apply makes the edits, and returns those that take them back
     */
    step(direction, apply) {
        const step = this.#steps[direction].at(-1)
        if (!step) return
        this.#steps[direction === "undo" ? "redo" : "undo"].push(apply(step))
        this.#steps[direction].pop()
        this.#run = ""
    }
}

/**
 * @param {Edit} newer applies first
 * @param {Edit} older
 * @returns {Edit | undefined}
 */
function joinInverses(newer, older) {
    const isForwardDelete = !newer.erase && !older.erase && newer.at === older.at
    return isForwardDelete ? {...older, insert: older.insert + newer.insert} : joinEdits(newer, older)
}
