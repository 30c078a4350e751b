// Shared text: a copy of a text field, which can be edited at any time, also without a connection.
//
// The copy is the text of one version, plus the own edits that no node has confirmed yet. These are sent one at a time.
// Each names the version on which it was made, and the node finds the place that was meant. The edits of others are
// applied only while no own edit is waiting. If a report of the watch has to be dropped for that reason, the watch is
// started again from the version of the copy.
import {applyEdit, editsBetween, hasEffect, joinEdits, splitsPair, transformEdits} from "./edits.js"
import {GatewayError, callSafely, clientError, isBadToken, isTemporary, isTimedOut} from "./errors.js"
import {pauseAfter, sleep} from "./pauses.js"
import {convertEdit, offsetAt, positionAt, surrogatePairs} from "./positions.js"
import {markRetry} from "./requests.js"
import {randomKey} from "./secret.js"

/** @import {Edit} from "./edits.js" */
/** @import {Requests} from "./requests.js" */
/** @import {Watches} from "./watches.js" */

/** @typedef {"loading" | "saved" | "saving" | "waiting" | "stopped"} TextStatus */
/**
 * @typedef {object} TextEvents
 * @property {(edits: Edit[], before: string) => void} [changed] Others have edited the text, or it was loaded.
 * @property {(error: GatewayError) => void} [failed]
 * @property {(status: TextStatus) => void} [status]
 */
/** @typedef {{since: string, edits: Edit[], version: string, erased?: boolean}} Report */
/** @typedef {{requests: Requests, watches: Watches, patience: number}} TextLinks */

const unsentEditsMax = 10_000
const editUnitsMax = 65_536 // JSON takes up to 6 bytes for a unit, and a body may have 1 MiB
const timeoutsUntilLost = 12 // a node waits 10 seconds for the changes of a version

export class SharedText {
    #text = ""
    #confirmed = "" // the text of #version
    #version = "" // empty while the text is being read
    /** @type {Edit[]} They turn #confirmed into #text. */
    #unsent = []
    /** @type {string | undefined} The version in the latest report, if that was dropped. Empty if it is unknown. */
    #missed
    /** @type {TextStatus} */
    #status = "loading"
    #isLoaded = false
    #isSending = false
    #isWaiting = false // the latest attempt to send has failed
    #isHeld = false
    #isStopped = false
    #wasEmpty = true // so a report that the object does not exist is no news
    #timeouts = 0 // in a row
    #unitsMax = editUnitsMax
    #endWatch = () => {}
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    #timer
    #links
    #path
    #isInList
    #events

    /**
     * Use Gateway.openText().
     * @param {TextLinks} links
     * @param {string} target the path of the object
     * @param {string} field a JSON Pointer
     * @param {TextEvents} events
     */
    constructor(links, target, field, events) {
        this.#links = links
        this.#path = `${target}?text=${encodeURIComponent(field.slice(1))}`
        this.#isInList = /\/\d+(\/|$)/.test(field)
        this.#events = events
        this.#watch()
    }

    /** The text, with all own edits. */
    get text() {
        return this.#text
    }

    get status() {
        return this.#status
    }

    /**
     * Makes the edits at once, and sends them when it can. If it throws, it has made none of them. A lone surrogate
     * becomes U+FFFD.
     * @param {Partial<Edit>[]} edits
     */
    edit(...edits) {
        if (!this.#isLoaded || this.#isStopped) throw clientError("not_open", `The text is ${this.#status}.`)
        if (this.#unsent.length >= unsentEditsMax)
            throw clientError("too_many", `${unsentEditsMax} edits are not saved yet. Wait for the connection.`)
        let text = this.#text
        const checked = edits.map((given) => {
            const edit = checkedEdit(text, given)
            text = applyEdit(text, edit)
            return edit
        })
        for (const edit of checked.filter(hasEffect)) this.#enqueue(edit)
        this.#text = text
        this.#wasEmpty ||= text === ""
        this.#proceed()
    }

    /**
     * While the text is held, the edits of others are not applied. An input method needs that.
     * @param {boolean} isHeld
     */
    hold(isHeld) {
        this.#isHeld = isHeld
        this.#proceed()
    }

    /** Ends the watch. Waiting edits are still sent, for as long as the Gateway's `patience`. */
    stop() {
        if (this.#isStopped) return
        this.#isStopped = true
        clearTimeout(this.#timer)
        this.#endWatch()
        this.#proceed()
    }

    /** @param {Edit} edit */
    #enqueue(edit) {
        const last = this.#unsent.length - 1
        const isLastFree = last >= (this.#isSending ? 1 : 0)
        const joined = isLastFree && joinEdits(this.#unsent[last], edit)
        if (joined) this.#unsent.splice(last, 1, ...[joined].filter(hasEffect))
        else this.#unsent.push(edit)
    }

    /** Begins whatever is due, and tells the status. */
    #proceed() {
        if (!this.#isSending && this.#unsent.length) {
            if (this.#version) this.#sendAll()
            else if (this.#isStopped) return this.#fail(clientError("not_saved", "The last edits were not saved."))
        }
        const isBehind = this.#missed !== undefined && (!this.#missed || this.#missed !== this.#version)
        if (isBehind && !this.#isSending && !this.#isHeld && !this.#isStopped) this.#watch()
        const status = this.#presentStatus()
        if (status === this.#status) return
        this.#status = status
        callSafely(this.#events.status, status)
    }

    /** @returns {TextStatus} */
    #presentStatus() {
        if (this.#unsent.length) return this.#isWaiting || !this.#version ? "waiting" : "saving"
        return this.#isStopped ? "stopped" : this.#isLoaded ? "saved" : "loading"
    }

    // ---- sending ----

    async #sendAll() {
        this.#isSending = true
        while (this.#unsent.length && this.#version) {
            this.#unsent.splice(0, 1, ...splitEdit(this.#unsent[0], this.#unitsMax))
            const [edit] = this.#unsent
            try {
                this.#version = await this.#sendUntilAnswered(edit)
                this.#confirmed = applyEdit(this.#confirmed, edit)
                this.#unsent.shift()
                this.#timeouts = 0
            } catch (error) {
                this.#refused(edit, error instanceof GatewayError ? error : clientError("not_saved", `${error}`, error))
            }
            this.#isWaiting = false
        }
        this.#isSending = false
        if (!this.#text) this.#missed = "" // empty texts have the same version, so a late report could seem to apply
        this.#proceed()
    }

    /**
     * Returns the version after the edit.
     * @param {Edit} edit
     * @returns {Promise<string>}
     */
    async #sendUntilAnswered(edit) {
        const inCodePoints = convertEdit(this.#confirmed, edit, positionAt, surrogatePairs)
        const body = JSON.stringify({version: this.#version, ...inCodePoints})
        const headers = new Headers({"Idempotency-Key": randomKey()})
        const request = {method: "PATCH", path: this.#path, body, headers}
        const end = Date.now() + this.#links.patience
        for (let attempts = 1, isTold = false; ; ++attempts) {
            try {
                const answer = await this.#links.requests.sendOnce(request, attempts === 1)
                if (answer?.version) return answer.version
                throw clientError("no_answer", "The answer names no version.")
            } catch (error) {
                if (!(error instanceof GatewayError) || !mayPass(error) || this.#isVersionLost(error)) throw error
                if (Date.now() >= end && this.#isStopped) throw error
                markRetry(headers, error)
                if (Date.now() >= end && !isTold) {
                    isTold = true
                    this.#tell(clientError("not_saved", `Edits are not saved yet. ${error.message} Retrying.`, error))
                }
            }
            this.#isWaiting = true
            this.#proceed()
            await sleep(pauseAfter(attempts))
        }
    }

    /**
     * @param {Edit} edit
     * @param {GatewayError} error
     */
    #refused(edit, error) {
        if (error.status === 413 && edit.insert.length > 2) this.#unitsMax = Math.ceil(edit.insert.length / 2)
        else if (isBadToken(error) || this.#timeouts >= timeoutsUntilLost) this.#forgetVersion()
        else this.#fail(error)
    }

    // ---- receiving ----

    #watch() {
        const endPrevious = this.#endWatch
        const target = `${this.#path}&unit=code_point&since=${encodeURIComponent(this.#version)}`
        clearTimeout(this.#timer)
        this.#missed = undefined
        /** @type {import("./watches.js").Changed} */
        const heard = (report, error) => (error ? this.#watchFailed(error) : this.#reported(report))
        this.#endWatch = this.#links.watches.subscribe(target, heard)
        endPrevious() // only now, because the connection is closed with its last watch
    }

    /** @param {Report} report */
    #reported(report) {
        const before = this.#text
        const applies = report.since === this.#version && !this.#isSending && !this.#isHeld
        const isErased = report.erased && !this.#wasEmpty
        if (!this.#isSending) this.#timeouts = 0
        this.#missed = applies ? undefined : report.version
        if (applies && report.since) this.#apply(report)
        else if (applies) this.#load(report)
        if (report.erased) this.#wasEmpty = true
        else if (report.version === this.#version && !this.#isSending) this.#wasEmpty = this.#text === ""
        if (isErased) this.#tell(clientError("erased", "Somebody has erased this text."), before)
        this.#proceed()
    }

    /** @param {Report} report */
    #apply({edits, version}) {
        const before = this.#text
        const inUnits = edits.map((edit) => {
            const converted = convertEdit(this.#text, edit, offsetAt, surrogatePairs)
            this.#text = applyEdit(this.#text, converted)
            return converted
        })
        this.#confirmed = this.#text
        this.#version = version
        if (edits.length) callSafely(this.#events.changed, inUnits, before)
    }

    /**
     * Takes the whole text. If the copy had a version that is lost, the unconfirmed edits move to the new text.
     * @param {Report} report
     */
    #load({edits, version}) {
        const [before, wasLoaded] = [this.#text, this.#isLoaded]
        const fresh = edits.map((edit) => edit.insert).join("")
        if (wasLoaded && this.#isInList && fresh !== this.#confirmed)
            return this.#fail(clientError("not_saved", "This may be another element of the list. Open it again."))
        const [mine, theirs] = transformEdits(this.#unsent, editsBetween(this.#confirmed, fresh))
        this.#unsent = mine
        this.#confirmed = fresh
        this.#text = mine.reduce(applyEdit, fresh)
        this.#version = version
        this.#isLoaded = true
        this.#missed = "" // watch from this version, because only a version follows an element that moves in its list
        if (theirs.length || !wasLoaded) callSafely(this.#events.changed, theirs, before)
        if (wasLoaded) this.#tell(clientError("read_anew", "The text was read anew. Edits may be missing."), before)
    }

    /** @param {GatewayError} error */
    #watchFailed(error) {
        const {watches} = this.#links
        if (!mayPass(error) && !(isBadToken(error) && this.#version)) return this.#fail(error)
        if (!this.#isLoaded) return this.#tell(error)
        if (this.#isSending) this.#missed = "" // the answer to the edit decides whether the version is lost
        else if (isBadToken(error) || this.#isVersionLost(error)) this.#forgetVersion()
        else if (isTimedOut(error)) watches.reconnect() // another node may have the changes
        this.#proceed()
    }

    // ---- failures ----

    /**
     * Counts the nodes that have waited in vain for the changes of the version.
     * @param {GatewayError} error
     */
    #isVersionLost(error) {
        return isTimedOut(error) && ++this.#timeouts >= timeoutsUntilLost
    }

    #forgetVersion() {
        this.#version = this.#missed = ""
        this.#timeouts = 0
    }

    /**
     * @param {GatewayError} error
     * @param {string} text
     */
    #tell(error, text = this.#text) {
        callSafely(this.#events.failed, Object.assign(error, {text}))
    }

    /** @param {GatewayError} error */
    #fail(error) {
        const isNews = !this.#isStopped || this.#unsent.length > 0
        this.#unsent = []
        if (this.#isStopped) this.#proceed()
        else this.stop()
        if (isNews) this.#tell(Object.assign(error, {isFinal: true}))
    }
}

/** @param {GatewayError} error */
const mayPass = (error) => isTemporary(error) || error.code === "dunlin.client.too_many"

/**
 * @param {string} text
 * @param {Partial<Edit>} edit
 * @returns {Edit}
 */
function checkedEdit(text, {at = 0, erase = 0, insert = ""}) {
    /** @param {number} n */
    const isPlace = (n) => Number.isInteger(n) && n >= 0 && n <= text.length && !splitsPair(text, n)
    if (!isPlace(at) || !isPlace(at + erase) || erase < 0)
        throw new RangeError(`An edit from ${at} to ${at + erase} is outside the text, or splits a surrogate pair.`)
    return {at, erase, insert: String(insert).replace(/\p{Surrogate}/gu, "\uFFFD")}
}

/**
 * Returns the edit, or two edits of which the first inserts at most `unitsMax` units.
 * @param {Edit} edit
 * @param {number} unitsMax at least 2
 * @returns {Edit[]}
 */
function splitEdit(edit, unitsMax) {
    const {at, erase, insert} = edit
    if (insert.length <= unitsMax) return [edit]
    const cut = splitsPair(insert, unitsMax) ? unitsMax - 1 : unitsMax
    return [{at, erase, insert: insert.slice(0, cut)}, {at: at + cut, erase: 0, insert: insert.slice(cut)}]
}
