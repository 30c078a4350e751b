// Edits: pure functions on the edits of a string. Positions count units of UTF-16, and never split a surrogate pair.
// In a list of edits, each one applies to the result of the one before.

/** @typedef {{at: number, erase: number, insert: string}} Edit */

/**
 * @param {string} text
 * @param {Edit} edit
 */
export const applyEdit = (text, {at, erase, insert}) => text.slice(0, at) + insert + text.slice(at + erase)

/** @param {Edit} edit */
export const hasEffect = ({erase, insert}) => erase > 0 || insert !== ""

/**
 * @param {string} text
 * @param {number} at
 */
export const splitsPair = (text, at) => (text.codePointAt(at - 1) ?? 0) > 0xffff

/**
 * Returns the edit that takes `edit` back.
 * @param {string} text before the edit
 * @param {Edit} edit
 * @returns {Edit}
 */
export const inverseOf = (text, {at, erase, insert}) => ({at, erase: insert.length, insert: text.slice(at, at + erase)})

/**
 * Returns where a caret is after the edit. It stays before a text that is inserted at its place.
 * @param {number} place
 * @param {Edit} edit
 */
export const placeAfter = (place, {at, erase, insert}) =>
    place <= at ? place : Math.max(at, place - erase) + insert.length

/**
 * Returns one edit with the effect of both, if the second one ends where the first one has left the caret, or begins
 * there. That is so for typing, Backspace and Delete.
 * @param {Edit} first
 * @param {Edit} second
 * @returns {Edit | undefined}
 */
export function joinEdits(first, second) {
    const caret = first.at + first.insert.length
    if (second.at > caret || second.at + second.erase < caret) return undefined
    const at = Math.min(first.at, second.at)
    const erase = first.at - at + first.erase + (second.at + second.erase - caret)
    return {at, erase, insert: first.insert.slice(0, second.at - at) + second.insert}
}

/**
 * Returns one edit that turns `before` into `after`. In `after`, the edit ends at `caret` or later.
 * @param {string} before
 * @param {string} after
 * @returns {Edit}
 */
export function editBetween(before, after, caret = 0) {
    const shortest = Math.min(before.length, after.length)
    const tailMax = Math.min(shortest, after.length - caret)
    let tail = 0, at = 0
    while (tail < tailMax && before[before.length - 1 - tail] === after[after.length - 1 - tail]) ++tail
    if (splitsPair(before, before.length - tail) || splitsPair(after, after.length - tail)) --tail
    while (at < shortest - tail && before[at] === after[at]) ++at
    if (splitsPair(before, at) || splitsPair(after, at)) --at
    return {at, erase: before.length - tail - at, insert: after.slice(at, after.length - tail)}
}

/**
 * Returns edits that turn `before` into `after`, and that spare most of what the two have in common.
 * @param {string} before
 * @param {string} after
 * @returns {Edit[]}
 */
export function editsBetween(before, after, depth = 10) {
    const whole = editBetween(before, after)
    const [old, fresh] = [before.slice(whole.at, whole.at + whole.erase), whole.insert]
    const common = depth > 0 && commonPlace(old, fresh)
    if (!common) return [whole].filter(hasEffect)
    const left = editsBetween(old.slice(0, common[0]), fresh.slice(0, common[1]), depth - 1)
    const right = editsBetween(old.slice(common[0]), fresh.slice(common[1]), depth - 1)
    const move = (/** @type {Edit[]} */ edits, /** @type {number} */ by) => edits.map((e) => ({...e, at: e.at + by}))
    return [...move(left, whole.at), ...move(right, whole.at + common[1])]
}

/**
 * Looks for a piece that each text has exactly once, from the middle outwards. Returns its position in both.
 * @param {string} one
 * @param {string} other
 */
function commonPlace(one, other) {
    for (const size of [32, 8, 3]) {
        for (const eighths of [4, 3, 5, 2, 6, 1, 7, 0, 8]) {
            const at = Math.floor(((one.length - size) * eighths) / 8)
            if (at < 0 || splitsPair(one, at)) continue
            const piece = one.slice(at, at + size), found = other.indexOf(piece)
            const isUnique = one.indexOf(piece) === one.lastIndexOf(piece) && found === other.lastIndexOf(piece)
            if (found >= 0 && isUnique) return [at, found]
        }
    }
    return undefined
}

/**
 * Takes two lists of edits of the same text. Returns `mine` as they apply after `theirs`, and `theirs` as they apply
 * after `mine`. Both orders give the same text. Neither side erases what the other one inserts.
 * @param {Edit[]} mine
 * @param {Edit[]} theirs
 * @returns {[Edit[], Edit[]]}
 */
export function transformEdits(mine, theirs) {
    if (!mine.length || !theirs.length) return [mine, theirs]
    if (mine.length > 1) {
        const [early, between] = transformEdits(mine.slice(0, mine.length >> 1), theirs)
        const [late, after] = transformEdits(mine.slice(mine.length >> 1), between)
        return [early.concat(late), after]
    }
    if (theirs.length > 1) {
        const [between, early] = transformEdits(mine, theirs.slice(0, theirs.length >> 1))
        const [after, late] = transformEdits(between, theirs.slice(theirs.length >> 1))
        return [after, early.concat(late)]
    }
    const isMineLeft = mine[0].at <= theirs[0].at
    return [editAfter(mine[0], theirs[0], isMineLeft), editAfter(theirs[0], mine[0], !isMineLeft)]
}

/**
 * @param {Edit} edit
 * @param {Edit} other
 * @param {boolean} isLeft whether `edit` inserts to the left of `other`
 */
function editAfter({at, erase, insert}, other, isLeft) {
    const from = Math.max(at, other.at + other.erase)
    const right = {at: from - other.erase + other.insert.length, erase: Math.max(0, at + erase - from), insert: ""}
    const parts = isLeft ? [right, {at, erase: Math.min(erase, other.at - at), insert}] : [{...right, insert}]
    return parts.filter(hasEffect)
}
