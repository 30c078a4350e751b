// Runs cases in the inspector at INSPECTOR_URL, which shows the objects of tests/python/inspected.py.
// tests/python/hosts/test_inspector_page.py starts the servers. Set SCREENSHOTS=FOLDER to save pictures.
import assert from "node:assert/strict"
import {test} from "node:test"
import {Browser} from "./browser.mjs"
import {Relay} from "./cluster.mjs"
import {userOf} from "./inspector_user.mjs"

/** @typedef {(user: ReturnType<typeof userOf>, link: Relay) => Promise<void>} Steps The page uses the link. */

const url = new URL(process.env.INSPECTOR_URL), cases = []
export const isMounted = url.pathname !== "/inspector"
export const meters = isMounted ? "meters" : "main" // the space of the type Meter

/** @param {string} right At a gateway. */
const tokenFor = (right) => `a-token-that-may-${right}`

/** @type {(right: "read" | "write", name: string, view: string, run: Steps) => void} */
export const as = (right, name, view, run) => void cases.push({right, name, view, run})

/** @type {typeof as} For what only a Python application has. */
export const mountedAs = (...parts) => void (isMounted && as(...parts))

/** @type {(method: string, path: string, body?: object) => Promise<any>} Sends a request as another user would. */
export async function askElsewhere(method, path, body) {
    const headers = {cookie: "right=write", origin: url.origin, authorization: `Bearer ${tokenFor("write")}`}
    const target = new URL(isMounted ? `?target=${encodeURIComponent(path)}` : path, url)
    const answer = await fetch(target, {method, headers, body: JSON.stringify(body)}), text = await answer.text()
    assert.ok(answer.ok, text)
    return JSON.parse(text || "null")
}

/** @type {(path: string, operation: object) => Promise<any>} */
export const changeElsewhere = (path, operation) => askElsewhere("PATCH", path, operation)

/** @param {string} title Runs the cases in their order. */
export function runCases(title) {
    test(title, async (whole) => {
        const browser = new Browser(whole)
        for (const {right, name, view, run} of cases)
            await whole.test(name, async (t) => {
                const link = await Relay.start(t, {host: url.hostname, port: url.port})
                const own = `http://${link.address}${url.pathname}`
                const cookies = [{name: "right", value: right, url: own, path: "/"}]
                await browser.call("Storage.setCookies", {cookies})
                const page = await browser.open(t, `${own}#/jobs`), user = userOf(page)
                await page.call("Emulation.setTimezoneOverride", {timezoneId: "America/Los_Angeles"})
                await page.call("Emulation.setLocaleOverride", {locale: "en-US"})
                if (!isMounted) await user.enter("#token", tokenFor(right)).then(() => user.press("Go on"))
                await user.go(view)
                const size = {width: 1280, height: 860, deviceScaleFactor: 1, mobile: false}
                await page.call("Emulation.setDeviceMetricsOverride", size)
                await run(user, link).catch(async (error) => {
                    throw new Error(`${error.message}\n${await page.run("document.body.innerText")}`, {cause: error})
                })
                await user.sees("img")
            })
    })
}
