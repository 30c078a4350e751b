// Text field: connects a <textarea> or an <input> to a shared text. It turns what a person types into edits, and shows
// the edits of others without moving the caret. The field shows each line end as one character; the text keeps its own.
import {applyEdit, editBetween, hasEffect, inverseOf, placeAfter} from "./edits.js"
import {callSafely} from "./errors.js"
import {convertEdit, lineEndPairs, offsetAt, positionAt} from "./positions.js"
import {UndoHistory} from "./undo.js"

/** @import {Edit} from "./edits.js" */
/** @import {SharedText, TextEvents} from "./shared_text.js" */

/** Adjacent edits of these input types are undone together. */
const typingKinds = ["insertText", "deleteContentBackward", "deleteContentForward"]

export class TextField {
    #area
    #events
    #shared
    #history = new UndoHistory()
    #listening = new AbortController()
    /** @type {string | undefined} The value of the field that matches the shared text; undefined until it is loaded. */
    #shown
    #isComposing = false

    /**
     * @param {HTMLTextAreaElement | HTMLInputElement} area
     * @param {(events: TextEvents) => SharedText} open
     * @param {TextEvents} events
     */
    constructor(area, open, events) {
        this.#area = area
        this.#events = events
        this.#shared = open({
            changed: (edits, before) => this.#changed(edits, before),
            status: events.status,
            failed: (error) => {
                if (error.isFinal && !this.#listening.signal.aborted) area.readOnly = true
                if (error.isFinal) this.#listening.abort()
                events.failed?.(error)
            },
        })
        area.readOnly = true
        /** @type {(name: string, listener: (event: any) => void) => void} */
        const on = (name, listener) => area.addEventListener(name, listener, {signal: this.#listening.signal})
        on("compositionstart", () => this.#compose(true))
        on("compositionend", () => this.#compose(false))
        on("input", (event) => this.#compose(Boolean(event.isComposing), event.inputType))
        on("keydown", (event) => this.#travel(event, directionOfKey(event)))
        on("beforeinput", (event) => this.#travel(event, directionOfInput(event)))
    }

    stop() {
        if (this.#isComposing && !this.#listening.signal.aborted) this.#compose(false)
        this.#listening.abort()
        this.#shared.stop()
    }

    /**
     * The drafts of an input method are not sent. Nor is the field changed meanwhile, which would end the composition.
     * @param {boolean} isComposing
     */
    #compose(isComposing, inputType = "") {
        this.#isComposing = isComposing
        if (!isComposing) this.#takeTyping(inputType)
        this.#shared.hold(isComposing)
    }

    /** @param {string} inputType */
    #takeTyping(inputType) {
        if (this.#shown === undefined) return
        const {text} = this.#shared
        const typed = editBetween(this.#shown, this.#area.value, this.#area.selectionEnd ?? 0)
        if (!hasEffect(typed)) return
        const edit = keepLinesApart(text, convertEdit(text, typed, offsetAt, lineEndPairs))
        this.#shown = this.#area.value
        this.#attempt(() => {
            this.#shared.edit(edit)
            this.#history.record(inverseOf(text, edit), typingKinds.includes(inputType) ? inputType : "")
        })
    }

    /**
     * @param {Event} event
     * @param {"undo" | "redo" | undefined} direction
     */
    #travel(event, direction) {
        if (!direction || event.defaultPrevented || this.#isComposing || this.#area.readOnly) return
        event.preventDefault()
        this.#attempt(() => this.#history.step(direction, (edits) => this.#makeEdits(edits)))
    }

    /**
     * Returns the edits that take these back.
     * @param {Edit[]} edits
     */
    #makeEdits(edits) {
        let {text} = this.#shared
        const inverses = edits.map((edit) => {
            const inverse = inverseOf(text, edit)
            text = applyEdit(text, edit)
            return inverse
        })
        this.#shared.edit(...edits)
        const {at, insert} = edits[edits.length - 1]
        this.#show(at + insert.length, at + insert.length)
        this.#area.dispatchEvent(new Event("input", {bubbles: true})) // as after the browser's own undo
        return inverses.reverse()
    }

    /**
     * If the shared text refuses an edit, the field does not keep it either.
     * @param {() => void} edit
     */
    #attempt(edit) {
        try {
            edit()
        } catch (error) {
            this.#show(...this.#selectionIn(this.#shared.text))
            callSafely(this.#events.failed, /** @type {any} */ (error))
        }
    }

    /**
     * @param {Edit[]} edits
     * @param {string} before
     */
    #changed(edits, before) {
        const isFirst = this.#shown === undefined
        const [start, end] = this.#selectionIn(before).map((place) => edits.reduce(placeAfter, place))
        this.#history.skip(edits)
        if (isFirst) this.#show(0, 0)
        else this.#show(start, end)
        if (isFirst) this.#area.readOnly = false
        this.#events.changed?.(edits, before)
    }

    /**
     * @param {string} text
     * @returns {[number, number]}
     */
    #selectionIn(text) {
        const {selectionStart, selectionEnd} = this.#area
        return [offsetAt(text, selectionStart ?? 0, lineEndPairs), offsetAt(text, selectionEnd ?? 0, lineEndPairs)]
    }

    /**
     * Shows the shared text, and selects a part of it.
     * @param {number} start
     * @param {number} end
     */
    #show(start, end) {
        const area = this.#area, {text} = this.#shared
        const {scrollTop, scrollLeft, selectionDirection} = area
        const value = text.replace(/\r\n?|\n/g, area.localName === "input" ? " " : "\n")
        const {at, erase, insert} = editBetween(area.value, value)
        area.setRangeText(insert, at, at + erase)
        const [from, to] = [start, end].map((place) => positionAt(text, place, lineEndPairs))
        area.setSelectionRange(from, to, selectionDirection ?? undefined)
        Object.assign(area, {scrollTop, scrollLeft})
        this.#shown = area.value
    }
}

/**
 * An edit that brings a lone \r next to a \n would join two line ends into one. So the \r gets a \n of its own.
 * @param {string} text
 * @param {Edit} edit
 */
function keepLinesApart(text, edit) {
    const next = edit.insert[0] ?? text[edit.at + edit.erase]
    return text[edit.at - 1] === "\r" && next === "\n" ? {...edit, insert: "\n" + edit.insert} : edit
}

/**
 * A browser sends no `beforeinput` when its own history is empty, so the keys have to be recognised here.
 * @param {KeyboardEvent} event
 */
function directionOfKey({key = "", code, ctrlKey, metaKey, shiftKey, altKey}) {
    if (altKey || !(ctrlKey || metaKey)) return undefined
    const letter = /^[ -~]$/.test(key) ? `Key${key.toUpperCase()}` : code // by its place, if the key is not Latin
    if (letter === "KeyZ") return shiftKey ? "redo" : "undo"
    return letter === "KeyY" && ctrlKey ? "redo" : undefined
}

/** @param {InputEvent} event */
const directionOfInput = ({inputType}) =>
    inputType === "historyUndo" ? "undo" : inputType === "historyRedo" ? "redo" : undefined
