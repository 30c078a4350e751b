// Main: builds the frame of the page, and chooses the view by the URL fragment. #/ shows the node, #/objects/SPACE/TYPE
// shows a table of objects, perhaps with /SEARCH and ?FILTERS, #/object/SPACE/TYPE/KEY shows one object,
// #/add/SPACE/TYPE and #/change/SPACE/TYPE/KEY show forms, and #/jobs shows the failed jobs.
import {el, setText} from "./dom.js"
import {changeView, createView} from "./form.js"
import {TokenNeeded, useToken} from "./gateway.js"
import {jobsView} from "./jobs.js"
import {ownGateway} from "./mount.js"
import {nodeView} from "./node.js"
import {objectView} from "./object.js"
import {listView} from "./objects.js"
import {patientGateway} from "./outage.js"

/**
 * @typedef {object} View What each view gets, before the names in its address.
 * @property {import("./outage.js").PatientGateway} gateway
 * @property {HTMLElement} content
 * @property {AbortSignal} ended
 * @property {(error: Error) => void} fail
 * @property {URLSearchParams} query
 */

const views = new Map(Object.entries({
    objects: listView, object: objectView, add: createView, change: changeView, jobs: jobsView,
}))

/// A program that embeds the inspector can pass an element as `panel`. The element is shown above each view.
export function start({gateway = ownGateway(), panel} = {}) {
    const links = [["", "Health"], ["objects", "Objects"], ["jobs", "Jobs"]]
        .map(([name, text]) => el("a", {href: `#/${name}`}, text))
    const main = el("main", {id: "main"})
    const nav = el("nav", {"aria-label": "Views"}, links)
    const header = el("header", {}, el("div", {}, el("strong", {}, "dunlin"), nav))
    document.body.append(header, ...(panel ? [panel] : []), main)
    let end = () => {}

    function show() {
        end()
        const [path, ...parameters] = location.hash.replace(/^#\/?/, "").split("?")
        const [name, ...rest] = path.split("/").map(decodeURIComponent)
        const view = views.get(name) ?? nodeView, query = new URLSearchParams(parameters.join("?"))
        for (const link of links) link.removeAttribute("aria-current")
        links[view === nodeView ? 0 : view === jobsView ? 2 : 1].setAttribute("aria-current", "page")
        const stop = new AbortController()
        const content = el("div"), outage = el("p", {class: "outage", role: "alert"})
        const patient = patientGateway(gateway, stop.signal, (text) => setText(outage, text))
        main.replaceChildren(outage, content)
        const fail = (error) => {
            if (stop.signal.aborted) return
            if (error instanceof TokenNeeded) main.replaceChildren(tokenForm(show))
            else showProblem(content, error.message)
        }
        end = () => stop.abort()
        document.title = "dunlin"
        Promise.resolve(view({gateway: patient, content, ended: stop.signal, fail, query}, ...rest))
            .catch((error) => {
                content.querySelector(".loading")?.remove()
                fail(error)
            })
    }

    addEventListener("hashchange", () => {
        show()
        main.querySelector("h1")?.focus()
    })
    addEventListener("keydown", (event) => {
        const search = main.querySelector("input[type=search]")
        if (event.key !== "/" || !search || event.target.matches("input, select, textarea")) return
        event.preventDefault()
        search.focus()
    })
    show()
}

function showProblem(content, text) {
    content.querySelector(".problem")?.remove()
    content.prepend(el("p", {class: "problem", role: "alert"}, text))
}

function tokenForm(done) {
    const input = el("input", {type: "password", autocomplete: "off", required: true, id: "token"})
    const submit = (event) => {
        event.preventDefault()
        useToken(input.value)
        done()
    }
    return el("form", {onsubmit: submit}, el("h1", {tabindex: -1}, "Token"),
        el("p", {}, "This gateway needs a token. It is kept until you close this tab."),
        el("label", {for: "token"}, "Token "), input, " ", el("button", {}, "Go on"))
}
