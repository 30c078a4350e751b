// What a person does and sees on a page of the inspector, for inspector_test.mjs.
import fs from "node:fs"

export const all = (selector) => `[...document.querySelectorAll(${JSON.stringify(selector)})]`
export const named = (text) => `${all("a, button, input")}.find((e) => e.checkVisibility() && !e.disabled &&
    (e.ariaLabel ?? e.textContent) === ${JSON.stringify(text)})`

export function userOf(page) {
    const user = {
        page,
        sees: (selector, ...texts) => page.shows(`${all(selector)}.map((e) => e.textContent)`, texts),
        seesKeys: (...keys) => page.shows(`${all(".browser tbody tr")}.map((e) => e.dataset.key)`, keys),
        reads: (text) => page.shows(`document.body.innerText.includes(${JSON.stringify(text)})`, true),
        go: (view) => page.run(`location.hash = ${JSON.stringify(`#/${view}`)}`),
        enter: (selector, value) => page.shows(`((e) => (e.value = ${JSON.stringify(value)},
            e.dispatchEvent(new Event("change")), e.dispatchEvent(new Event("input")),
            e.value))(${all(selector)}.at(-1))`, value),
        async press(text) {
            await page.shows(`((e) => (e?.click(), Boolean(e)))(${named(text)})`, true)
        },
        async edit(field, value, action) {
            await user.press(`Edit ${field}`)
            if (action) await user.enter(".editor > select", action)
            if (value !== undefined) await user.enter(".editor label > *", value)
            await user.press("Save")
        },
        async fill(values) {
            for (const [field, value] of Object.entries(values))
                await user.enter(`.row[data-key=${field}] :is(input, select, textarea):not([hidden])`, value)
        },
        async seesValues(texts) {
            for (const [field, text] of Object.entries(texts)) await user.seesValue(field, text)
        },
        /** From now on, `sent` in the page has the body of each change. */
        recordChanges: () => page.run(`window.sent = [], window.fetch = ((real) => (target, init) =>
            (init.method === "GET" || sent.push(init.body), real(target, init)))(fetch), null`),
        /** @param {string} expression It has `target`, `init` and `response`, and gives what the page receives. */
        replaceResponses: (expression) => page.run(`window.fetch = ((real) => (target, init) =>
            real(target, init).then((response) => ${expression}))(fetch), null`),
        seesValue: (field, text) => user.sees(`[data-key=${field}] pre`, text),
        async picture(name) {
            if (!process.env.SCREENSHOTS) return
            const {data} = await page.call("Page.captureScreenshot")
            fs.writeFileSync(`${process.env.SCREENSHOTS}/${name}.png`, data, "base64")
        },
    }
    return user
}
