// Jobs: lists the jobs that have failed in all their attempts. A user who may write can retry or discard them.
import {confirmThen} from "./confirm.js"
import {button, el, numberText, setText, showAll, table} from "./dom.js"
import {pathOf, TokenNeeded} from "./gateway.js"
import {repeat} from "./repeat.js"
import {readRights, Setup} from "./setup.js"
import {briefText} from "./values.js"

/** @import {Gateway} from "./gateway.js" */
/** @typedef {{id: string, payload: string, failures: number, error: string}} Job */
/** @typedef {{name: string, failed: Job[], next?: string, rights: Set<string>}} Queue */
/** @typedef {(queue: string, call: string, id: string) => Promise<void>} Caller */

const queuesMost = 100

/**
 * The key of a job is QUEUE/ID, and "0" follows the slash. So each request leaps over one queue. The figures of the
 * node would name only the queues for which it works.
 * @param {Gateway} gateway
 */
async function readQueueNames(gateway) {
    const {types} = await gateway.get("v1/main"), names = []
    while (types.includes("dunlin.job") && names.length < queuesMost) {
        const after = encodeURIComponent(names.length ? `${names.at(-1)}0` : "")
        const {keys} = await gateway.get(`v1/main/dunlin.job?limit=1&after=${after}`)
        if (!keys.length) break
        names.push(keys[0].split("/")[0])
    }
    return names
}

/** @type {(queue: Queue, call: Caller, report: (error: Error) => void) => HTMLElement} */
function controls({name, rights}, call, report) {
    let id = ""
    const retry = button("Retry", () => call(name, "retry", id).catch(report))
    const discard = button("Discard", () => confirmThen(
        {question: `Discard the job ${id}?`, details: ["It will never run."], verb: "Yes, discard it"},
        () => call(name, "cancel", id)))
    const all = el("span", {class: "controls"}, rights.has("retry") && retry, " ", rights.has("cancel") && discard)
    return Object.assign(all, {show: (/** @type {Job} */ job) => (id = job.id)})
}

/** @type {(queue: Queue, call: Caller) => HTMLElement} */
function queueSection(queue, call) {
    const none = el("p", {}, "No job has failed."), more = el("a", {}, "Next page")
    const problem = el("p", {class: "error", role: "alert"}), report = (error) => setText(problem, error.message)
    const jobs = table(`Failed jobs of ${queue.name}`, [
        {title: "Job", text: (job) => job.id},
        {title: "Payload", text: (job) => briefText(job.payload)},
        {title: "Failures", text: (job) => numberText(job.failures), number: true},
        {title: "Last error", text: (job) => job.error},
        ...(queue.rights.size ? [{title: "Actions", create: () => controls(queue, call, report)}] : []),
    ], (job) => job.id)
    const all = el("section", {class: "jobs"}, el("h2", {}, queue.name), problem, none, jobs, more)
    all.show = ({name, failed, next}) => {
        jobs.show(failed)
        jobs.hidden = !failed.length
        none.hidden = !jobs.hidden
        more.hidden = !next
        if (next) more.href = `#/jobs${pathOf(name)}?after=${encodeURIComponent(failed.at(-1).id)}`
    }
    return all
}

export async function jobsView({gateway, content, ended, fail, query}, onlyQueue) {
    const state = el("p", {class: "loading", role: "status"}, "Loading")
    const sections = el("div"), done = el("p", {role: "status"})
    content.append(el("h1", {tabindex: -1}, "Failed jobs"), state, done, sections)
    if (!(await Setup.read(gateway)).servesJobs)
        return setText(state, "This gateway does not show jobs. Turn on its option jobs(), or --jobs of dunlin serve.")
    const rightsOf = new Map(), after = encodeURIComponent(query.get("after") ?? "")
    let turns = 0 // an answer that was asked for before the last change is dropped

    async function readQueue(name) {
        if (!rightsOf.has(name))
            rightsOf.set(name, await readRights(gateway, {queue: name}, [["retry", ""], ["cancel", ""]]))
        const page = await gateway.get(`v1/dunlin.queues${pathOf(name)}/failed?after=${after}`, {signal: ended})
        return {...page, name, rights: rightsOf.get(name)}
    }
    async function refresh() {
        const turn = ++turns, queues = []
        for (const name of onlyQueue ? [onlyQueue] : await readQueueNames(gateway)) queues.push(await readQueue(name))
        if (turn !== turns) return
        showAll(sections, queues, ({name}) => name, (queue) => queueSection(queue, call))
        const more = queues.length === queuesMost ? `These are the first ${queuesMost} queues.` : ""
        setText(state, queues.length ? more : "No queue has jobs.")
    }
    async function call(queue, name, id) {
        await gateway.ask("POST", `v1/dunlin.queues${pathOf(queue, name)}`, {id})
        setText(done, name === "retry" ? `The job ${id} will run again.` : `The job ${id} was discarded.`)
        refresh().catch(report)
    }
    function report(error) {
        if (error instanceof TokenNeeded) fail(error)
        else setText(state, `What you see may be old. (${error.message})`)
    }
    repeat(refresh, ended, report)
}
