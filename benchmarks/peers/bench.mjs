// Measures dunlin and other libraries in turn, and prints a table of medians. See `./run bench peers`.
import { execFileSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { cpus, loadavg } from "node:os"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"
import { generateSessions, sessionFiles } from "./generated.mjs"

const here = dirname(fileURLToPath(import.meta.url))
const installed = process.env.DUNLIN_PEERS
const libraries = { // the package, and the file with its adapter
    yjs: "yjs",
    "loro-crdt": "loro",
    "@automerge/automerge": "automerge",
    "diamond-types-node": "diamond_types",
    "json-joy": "json_joy",
}
const rows = [ // title, name of the figure, and how many of the title's units it has
    ["Local edits in one transaction, ms", "batch", 1],
    ["Local edits, a transaction and a delta for each, ms", "typed", 1],
    ["The same deltas received one by one, ms", "remote", 1],
    ["Two people, a delta for each edit, ms", "concurrent", 1],
    ["From the file to the text, ms", "load", 1],
    ["Delta of a keystroke, bytes", "delta", 1],
    ["File, kB", "file", 1e-3],
    ["File after collection, kB", "collected", 1e-3],
    ["Memory of an open document, kB", "memory", 1e-3],
    ["Insert into a list with a million elements, µs", "list", 1e3],
]
const usage = `./run bench peers [--rounds N] [--limit SECONDS] [--generate EDITS] [--table FILE]

Replays recorded editing sessions with dunlin and with ${Object.keys(libraries).join(", ")}.
Without the recorded sessions (docs/internals/conformance.md), it generates sessions.
--rounds N        how often each library is measured (3); the table has the medians
--limit SECONDS   CPU time after which a library is too slow for a measure (30)
--generate EDITS  uses a generated session of this length, even if the recorded ones are there
--table FILE      writes the table to this file too, after each round`

class Failed extends Error {}

function readArguments() {
    const options = {
        rounds: { type: "string", default: "3" },
        limit: { type: "string", default: "30" },
        generate: { type: "string" },
        table: { type: "string" },
        help: { type: "boolean", short: "h" },
    }
    const { values } = parseArgs({ options })
    for (const name of ["rounds", "limit", "generate"]) {
        if (name in values && !/^[1-9]\d{0,5}$/.test(values[name])) {
            throw new Failed(`--${name} needs a whole number from 1 to 999999, not "${values[name]}"`)
        }
    }
    return values
}

/**
 * Generates the sessions if they are asked for, or if the recorded ones are missing.
 * @param {string | undefined} edits
 * @returns {string} a sentence that says which sessions are replayed
 */
function chooseSessions(edits) {
    const isRecorded = sessionFiles.every((name) => existsSync(join(process.env.DUNLIN_CONFORMANCE, "text", name)))
    if (isRecorded && !edits) return "The editing sessions are recorded ones."
    if (!isRecorded) console.error(`No recorded sessions in ${process.env.DUNLIN_CONFORMANCE}: see docs/internals/conformance.md`)
    const count = Number(edits ?? 260_000)
    process.env.DUNLIN_CONFORMANCE = join(installed, "generated")
    generateSessions(process.env.DUNLIN_CONFORMANCE, count)
    return `The editing sessions are generated, not recorded: ${count} edits of one person, and a tenth as many of two.`
}

function run(library, program, args) {
    try {
        return JSON.parse(execFileSync(program, args, { encoding: "utf8", stdio: "pipe" }))
    } catch (problem) {
        throw new Failed(`${library} failed: ${problem.stderr?.trim() || problem.message}`)
    }
}

function measureDunlin() {
    const args = ["--benchmark_filter=^peers_", "--benchmark_format=json"]
    const figures = {}
    for (const one of run("dunlin", process.env.DUNLIN_BENCH, args).benchmarks) {
        if (one.error_occurred) throw new Failed(`dunlin failed: ${one.name}: ${one.error_message}`)
        const name = one.name.replace(/^peers_|\/.*/g, "")
        figures[name] = one.cpu_time
        for (const counter of ["delta", "file", "collected", "memory"]) figures[counter] ??= one[counter]
    }
    return figures
}

function measureLibrary(name, tooSlow, withMemory) {
    const measure = (what, ...more) => {
        const file = join(installed, `${libraries[name]}.saved`)
        const args = ["--expose-gc", join(here, "measure.mjs"), what, libraries[name], file, ...more]
        return run(name, process.execPath, args)
    }
    const edits = measure("edits", ...tooSlow)
    return edits.file && withMemory ? { ...edits, ...measure("memory") } : edits
}

/// For each library a list with the figures of each round; yields after every round. Memory is measured only in the
/// first round, because it hardly varies and takes long.
function* measureInTurn(names, rounds) {
    const results = new Map(["dunlin", ...names].map((name) => [name, []]))
    for (let round = 1; round <= rounds; ++round) {
        for (const [name, found] of results) {
            console.error(`round ${round} of ${rounds}: ${name}`)
            const tooSlow = Object.keys(found[0] ?? {}).filter((figure) => found[0][figure] === "too slow")
            found.push(name === "dunlin" ? measureDunlin() : measureLibrary(name, tooSlow, round === 1))
        }
        yield results
    }
}

/// Of the rounds that have the figure; undefined if none has it.
function median(found, figure) {
    const all = found.map((round) => round[figure]).filter((value) => value !== undefined)
    if (all.includes("too slow")) return "too slow"
    if (!all.length) return undefined
    all.sort((x, y) => x - y)
    const middle = all.length >> 1
    return all.length % 2 ? all[middle] : (all[middle - 1] + all[middle]) / 2
}

const shown = (number) => Number(number.toPrecision(3)).toLocaleString("en", { maximumFractionDigits: 6 })

function tableOf(results) {
    const lines = [`| | ${[...results.keys()].join(" | ")} |`, "|---".repeat(results.size + 1) + "|"]
    for (const [title, figure, unit] of rows) {
        const own = median(results.get("dunlin"), figure)
        const cells = [...results].map(([name, found]) => {
            const value = median(found, figure)
            if (typeof value !== "number") return value ?? "–"
            return shown(value * unit) + (name === "dunlin" || !own ? "" : ` (${shown(value / own)})`)
        })
        lines.push(`| ${title} | ${cells.join(" | ")} |`)
    }
    return lines.join("\n")
}

function versionOf(name) {
    try {
        return JSON.parse(readFileSync(join(installed, "node_modules", name, "package.json"))).version
    } catch {
        return undefined
    }
}

function main() {
    const { rounds, limit, generate, table, help } = readArguments()
    if (help) return console.log(usage)
    process.env.DUNLIN_PEERS_LIMIT = limit
    const names = Object.keys(libraries).filter(versionOf)
    for (const name of Object.keys(libraries)) {
        if (!versionOf(name)) console.log(`Left out: npm has not installed ${name}. To try again, delete ${installed}`)
    }
    if (!names.length) throw new Failed("There is no other library to compare with")

    const sessions = chooseSessions(generate)
    console.error(sessions)
    const versions = names.map((name) => `${name} ${versionOf(name)}`).join(", ")
    const busy = [loadavg()[0]]
    let report
    for (const results of measureInTurn(names, Number(rounds))) {
        report = `${tableOf(results)}

${sessions} Rounds: ${results.get("dunlin").length}. "Too slow" is more than ${limit} s of CPU time.
Versions: Node.js ${process.versions.node}, ${versions}.`
        if (table) writeFileSync(table, report)
    }
    busy.push(loadavg()[0])
    console.log(`In brackets: how many times the figure of dunlin. Times are CPU time.\n\n${report}`)
    console.log(`${cpus().length} cores; load average before and after: ${busy.map(shown).join(", ")}`)
}

try {
    main()
} catch (problem) {
    if (!(problem instanceof Failed) && !problem.code?.startsWith("ERR_PARSE_ARGS")) throw problem
    console.error(problem.message)
    process.exitCode = 1
}
