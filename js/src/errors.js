// Errors: what the client throws or passes to callbacks, and which failures may pass by themselves.

/** @typedef {{detail?: string, status?: number, code?: string, title?: string, type?: string}} Problem */

/** A failure that the gateway or the client reports. It has the members of the gateway's problem (RFC 9457). */
export class GatewayError extends Error {
    name = "GatewayError"
    /** Only for a shared text: true if the editing has ended. */
    isFinal = false
    /** @type {string | undefined} Only for a shared text: what it contained when the failure was noticed. */
    text

    /**
     * @param {string} [detail]
     * @param {Problem} [problem]
     * @param {unknown} [cause]
     */
    constructor(detail = "", {status = 0, code = "", title = "", type = "about:blank"} = {}, cause = undefined) {
        super(detail, cause === undefined ? undefined : {cause})
        this.detail = detail
        /** The HTTP status, or 0 if the error is not an answer of the gateway. */
        this.status = status
        /** The name of the error, or empty. */
        this.code = code
        this.title = title
        this.type = type
    }
}

/** The gateway has answered with the status 401. */
export class TokenNeeded extends GatewayError {
    name = "TokenNeeded"
}

/** @param {Problem} problem */
export function errorOf(problem) {
    const Kind = problem.status === 401 ? TokenNeeded : GatewayError
    return new Kind(problem.detail ?? `The answer has the status ${problem.status}.`, problem)
}

/**
 * @param {string} name
 * @param {string} detail
 * @param {unknown} [cause]
 */
export const clientError = (name, detail, cause) => new GatewayError(detail, {code: `dunlin.client.${name}`}, cause)

/** @param {GatewayError} error */
export const isTemporary = ({status, code}) =>
    code === "dunlin.client.no_answer" || [408, 429, 502, 503, 504].includes(status)

/**
 * The node has waited in vain for other nodes. The 504 of a proxy has no code.
 * @param {GatewayError} error
 */
export const isTimedOut = ({status, code}) => status === 504 && code.endsWith("timed_out")

/** @param {GatewayError} error */
export const isBadToken = ({code}) => code.endsWith("bad_token")

/**
 * Calls a function of the page. If it throws, the client and the other callbacks go on.
 * @template {unknown[]} Values
 * @param {((...values: Values) => void) | undefined} callback
 * @param {Values} values
 */
export function callSafely(callback, ...values) {
    try {
        callback?.(...values)
    } catch (error) {
        const report = globalThis.reportError ?? console.error
        report(error)
    }
}
