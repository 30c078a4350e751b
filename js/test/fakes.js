// Fakes: a Gateway whose network and clock the test controls.
import {Gateway} from "../src/index.js"

const settle = () => new Promise(setImmediate)

function socketClassFor(sockets) {
    return class {
        readyState = 0
        sent = []

        constructor(url, protocols) {
            sockets.push(Object.assign(this, {url, protocols}))
        }
        send(json) {
            this.sent.push(JSON.parse(json))
        }
        close() {
            this.readyState = 3
        }

        // What the gateway does:
        accept() {
            this.readyState = 1
            this.onopen()
        }
        say(message) {
            this.onmessage({data: typeof message === "string" ? message : JSON.stringify(message)})
        }
        answerPings() {
            this.say({pong: this.sent.findLast((message) => message.ping)?.ping ?? 0})
        }
        /** Sends a state or an error for the watch that was started last. */
        report(message) {
            this.answerPings()
            this.say({watch: this.watched, ...message})
        }
        get watched() {
            return this.sent.findLast((message) => message.watch).watch
        }
    }
}

function fetchFor(requests) {
    return (url, init) => new Promise((resolve, reject) => {
        init.signal.addEventListener("abort", () => reject(init.signal.reason))
        const answer = (status, body, headers) => {
            resolve(new Response(typeof body === "string" ? body : JSON.stringify(body), {status, headers}))
            return settle().then(settle)
        }
        const lose = () => {
            reject(new TypeError("no network"))
            return settle()
        }
        requests.push({...init, url: url.href, key: init.headers.get("Idempotency-Key"), answer, lose})
    })
}

export function fakeNetwork(t, options) {
    t.mock.timers.enable({apis: ["setTimeout", "Date"]})
    const requests = [], sockets = []
    const fakes = {fetch: fetchFor(requests), WebSocket: socketClassFor(sockets)}
    async function pass(milliseconds) {
        for (let left = milliseconds; left > 0; left -= 100) {
            t.mock.timers.tick(Math.min(left, 100))
            await settle()
        }
    }
    return {gateway: new Gateway("https://node.test/api/", {...fakes, ...options}), requests, sockets, pass}
}

export const timedOut = {status: 504, code: "dunlin.node.timed_out", detail: "Too late."}
export const badToken = {status: 400, code: "dunlin.node.bad_token", detail: "Not a token."}
