// Positions: converts between offsets in a string, and positions in which certain pairs of units count as one.

/** The gateway counts code points, in which a surrogate pair is one. */
export const surrogatePairs = /[\uD800-\uDBFF][\uDC00-\uDFFF]/g
/** A text field shows \r\n as one character. */
export const lineEndPairs = /\r\n/g

/**
 * @param {string} text
 * @param {number} offset
 * @param {RegExp} pairs
 */
export const positionAt = (text, offset, pairs) => offset - (text.slice(0, offset).match(pairs)?.length ?? 0)

/**
 * @param {string} text
 * @param {number} position
 * @param {RegExp} pairs
 */
export function offsetAt(text, position, pairs) {
    let offset = position
    for (const {index} of text.matchAll(pairs)) {
        if (index >= offset) break
        ++offset
    }
    return offset
}

/**
 * Returns the edit with its `at` and `erase` converted.
 * @param {string} text before the edit
 * @param {import("./edits.js").Edit} edit
 * @param {typeof positionAt} convert positionAt or offsetAt
 * @param {RegExp} pairs
 */
export function convertEdit(text, {at, erase, insert}, convert, pairs) {
    const begin = convert(text, at, pairs)
    return {at: begin, erase: erase && convert(text, at + erase, pairs) - begin, insert}
}
