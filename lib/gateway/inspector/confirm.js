// Confirm: asks before a step that cannot be undone.
import {button, el, setText} from "./dom.js"

/**
 * Shows a dialog, and runs `step` if the user agrees. If that fails, the dialog stays and says why.
 * @param {{question: string, details: (string | Node)[], verb: string, isAllowed?: Promise<boolean>}} texts
 * @param {(isWanted: () => boolean) => Promise<void>} step A long one asks whether the user has cancelled.
 */
export function confirmThen({question, details, verb, isAllowed}, step) {
    const problem = el("p", {class: "error", role: "alert"})
    const agree = button(verb, async () => {
        agree.disabled = true
        try {
            await step(() => dialog.open)
            dialog.close()
        } catch (error) {
            setText(problem, /** @type {Error} */ (error).message)
        }
        agree.disabled = false
    })
    agree.className = "danger"
    agree.disabled = Boolean(isAllowed)
    isAllowed?.then((is) => (agree.disabled = !is))
    const cancel = button("Cancel", () => dialog.close())
    const dialog = el("dialog", {"aria-label": question, onclose: () => dialog.remove()},
        el("h2", {}, question), details.map((one) => el("div", {}, one)), problem,
        el("div", {class: "bar"}, agree, cancel))
    document.querySelector("main")?.append(dialog)
    dialog.showModal()
    cancel.focus()
}
