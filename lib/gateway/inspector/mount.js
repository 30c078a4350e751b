// Mount: connects the page to its node. A Python application serves the page at one URL, and has no WebSockets
// (python/dunlin/_inspector.py).
import {Gateway} from "./gateway.js"

const ownUrl = new URL(import.meta.url)
export const isMounted = ownUrl.searchParams.has("file")

/**
 * @param {URL} url
 * @param {RequestInit} init
 */
async function fetchFromApplication(url, init) {
    const query = `?target=${encodeURIComponent(url.pathname + url.search)}`
    const answer = await fetch(new URL(query, ownUrl), {...init, redirect: "manual"})
    // A redirect leads to a log-in page, whose status 200 would look like success.
    const isRefused = [401, 403].includes(answer.status) && !answer.headers.get("Content-Type")?.includes("problem")
    if (answer.type !== "opaqueredirect" && !isRefused) return answer
    const detail = "You are not logged in. Log in again in another tab."
    return Response.json({detail, code: "dunlin.client.logged_out"}, {status: 403})
}

/** A mounted page repeats no change, because each one that waits takes a worker from the application. */
export const ownGateway = () => (isMounted
    ? new Gateway(ownUrl.origin, {fetch: fetchFromApplication, patience: 0, token: ""})
    : new Gateway(new URL("..", ownUrl)))
