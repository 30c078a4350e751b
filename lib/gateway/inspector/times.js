// Times: converts between what people read and type, and the nanoseconds in which times and durations are stored.

export const nsInMs = 1_000_000n
export const second = 1000n * nsInMs
const units = new Map(Object.entries({
    d: 86_400n * second, h: 3600n * second, min: 60n * second, s: second, ms: nsInMs, us: 1000n, ns: 1n,
}))

/** @param {number | bigint} ns Rounds down, also before 1970. */
export const msOf = (ns) => Number(BigInt(ns) / nsInMs) - Number(BigInt(ns) % nsInMs < 0n)

/** @param {number} ms A date is stored as midnight in UTC, which is the day before in America. */
export const dateText = (ms) => new Date(ms).toLocaleDateString(undefined, {dateStyle: "medium", timeZone: "UTC"})

const msInDay = 86_400_000, nsInDay = 86_400n * second, wholeDaysMost = 106_751

/** @param {number | bigint | string} stored A date. Beyond `wholeDaysMost`, each day counts as one nanosecond. */
export function msOfDate(stored) {
    const days = Number(BigInt(stored) / nsInDay)
    return Math.abs(days) < wholeDaysMost ? msOf(stored) : (days + Number(BigInt(stored) % nsInDay)) * msInDay
}

/** @param {number} ms The inverse of msOfDate(). */
export function storedDate(ms) {
    const days = ms / msInDay, whole = Math.max(-wholeDaysMost, Math.min(days, wholeDaysMost))
    return BigInt(whole) * nsInDay + BigInt(days - whole)
}

/** @param {number} ms Gives the time at which a clock in UTC shows what the browser's clock shows at `ms`. */
export function onWallClock(ms) {
    const at = new Date(ms), day = new Date(0).setUTCFullYear(at.getFullYear(), at.getMonth(), at.getDate())
    return new Date(day).setUTCHours(at.getHours(), at.getMinutes(), at.getSeconds(), at.getMilliseconds())
}

/** @type {(text: string, before?: number) => number} In an hour that occurs twice, it keeps the offset of `before`. */
export function localTimeOf(text, before = NaN) {
    const wall = Date.parse(`${text}Z`)
    const ms = [wall - onWallClock(before) + before, Date.parse(text)].find((one) => onWallClock(one) === wall)
    if (ms === undefined) throw new Error(`The clocks of your time zone skip ${text}. Choose another time.`)
    return ms
}

/**
 * Returns the beginning of each second for which the page shows the same time as for `ns`. There are two in an hour
 * that occurs twice.
 * @type {(ns: bigint) => bigint[]}
 */
export function secondsShownAs(ns) {
    const ms = Math.floor(msOf(ns) / 1000) * 1000, wall = onWallClock(ms)
    const withOffsetOf = (other) => wall - onWallClock(other) + other
    const all = [ms - msInDay, ms, ms + msInDay].map(withOffsetOf).filter((one) => onWallClock(one) === wall)
    return [...new Set(all)].map((one) => BigInt(one) * nsInMs)
}

/** @param {number | bigint} ns Gives a text such as "2 h 30 min", which is exact. */
export function durationText(ns) {
    let rest = BigInt(ns < 0 ? -ns : ns)
    const parts = []
    for (const [name, size] of units) {
        if (rest >= size) parts.push(`${rest / size} ${name}`)
        rest %= size
    }
    return (ns < 0 ? "-" : "") + (parts.join(" ") || "0 s")
}

/** @param {string} text Such as "2 h 30 min", "1.5h" or "2:30:00". */
export function durationOf(text) {
    const words = text.trim().replace(/(\d+):([0-5]\d):([0-5]\d(\.\d+)?)$/, "$1h $2min $3s")
    let sum = 0n
    const rest = words.replace(/(\d+)(?:\.(\d+))?\s*(d|h|min|ms|us|ns|s)\s*/g, (_, whole, fraction = "", unit) => {
        sum += BigInt(whole + fraction) * units.get(unit) / 10n ** BigInt(fraction.length)
        return ""
    })
    if (rest === words || rest !== (words[0] === "-" ? "-" : ""))
        throw new Error(`"${text}" is not a duration. Write it like "1 d 2 h 30 min" or "2:30:00".`)
    return rest ? -sum : sum
}
