// Own writes: remembers the tokens (the header Dunlin-Token) of this client's changes. A node that gets them waits
// until it has these changes. So the client reads its own writes at any node.
import {isBadToken, isTimedOut} from "./errors.js"
import {spaceOf} from "./paths.js"

/** @import {GatewayError} from "./errors.js" */

const writeTokensMax = 64 // what the gateway accepts in one request
const lostAfter = 20_000 // a change that other nodes lack after so many milliseconds may never reach them

export class OwnWrites {
    /** @type {Map<string | undefined, Map<string, number>>} for each space: its tokens, and when they arrived */
    #spaces = new Map()

    /** @param {string} path */
    tokensFor(path) {
        return [...(this.#spaces.get(spaceOf(path))?.keys() ?? [])]
    }

    /**
     * Takes the header of an answer. Its tokens cover those that were sent with the request.
     * @param {string} path
     * @param {string[]} sent
     * @param {string | null} header
     */
    replace(path, sent, header) {
        const space = spaceOf(path)
        if (!header || !space) return
        const tokens = this.#spaces.get(space) ?? new Map()
        for (const token of sent) tokens.delete(token)
        for (const token of header.split(",")) tokens.set(token.trim(), Date.now())
        this.#spaces.set(space, new Map([...tokens].slice(-writeTokensMax)))
    }

    /**
     * Forgets the tokens that would cause this error for ever. Returns whether there were any.
     * @param {string} path
     * @param {string[]} sent
     * @param {GatewayError} error
     */
    forget(path, sent, error) {
        const tokens = this.#spaces.get(spaceOf(path))
        const isOld = (/** @type {string} */ token) => Date.now() - (tokens?.get(token) ?? Infinity) >= lostAfter
        const useless = isBadToken(error) ? sent : isTimedOut(error) ? sent.filter(isOld) : []
        for (const token of useless) tokens?.delete(token)
        return useless.length > 0
    }
}
