// Chance: random numbers that a seed determines. DUNLIN_SEED selects another seed.

export const seed = Number(process.env.DUNLIN_SEED ?? 1)

/** Returns a function that gives a whole number from 0 to n - 1. */
export function chanceOf(start = seed) {
    let state = start
    return (n) => {
        state = (Math.imul(state, 1664525) + 1013904223) >>> 0
        return Math.floor((state / 2 ** 32) * n)
    }
}

/** Returns an edit of `text` that splits no surrogate pair. */
export function randomEdit(below, text, insert) {
    const letters = [...text]
    const from = below(letters.length + 1)
    const erased = below(3) ? "" : letters.slice(from, from + 1 + below(3)).join("")
    return {at: letters.slice(0, from).join("").length, erase: erased.length, insert}
}

/** Returns a function that gives a new letter at each call. Every third letter is a surrogate pair. */
export function uniqueLetters() {
    let count = 0
    return () => String.fromCodePoint((++count % 3 ? 0x4e00 : 0x20000) + count)
}
