// The inspector of one node, with buttons above it that cut links, and kill and start nodes. The page reads each
// node's state of the lobby from that node's gateway.
import {el, numberText, seldom, setText, showAll} from "./inspector/dom.js"
import {Gateway} from "./inspector/gateway.js"
import {start} from "./inspector/main.js"

const root = new URL("..", import.meta.url) // this page is at /node1/, the demo's own requests at /demo/
const own = Number(import.meta.url.match(/node(\d)\/demo/)[1])
const lobby = "/v1/main/lobby/lobby"
const gatewayAt = (k) => new Gateway(new URL(`node${k}/`, root), {patience: 0}) // a killed node gets no write later
const nodeAt = (k) => ({k, gateway: gatewayAt(k), up: false, lobby: null, cuts: []})
const nodes = [1, 2, 3, 4, 5].map(nodeAt)
let busy = true

async function act(action) {
    await fetch(new URL(`demo/${action}`, root), {method: "POST"})
    await look()
}

/// Writes different notices on node1 and node5. If a cut separates the two nodes, the writes are concurrent.
function writeOnBothSides() {
    const time = new Date().toLocaleTimeString()
    const write = (node) => node.gateway.ask("PATCH", lobby,
        JSON.stringify({op: "set", path: "/notice", value: `node${node.k} was here at ${time}`}))
    return Promise.allSettled([write(nodes[0]), write(nodes[4])])
}

const titles = ["Node", "Notice", "Pot", "Cut off from", "Process"]
const button = (text, action) => el("button", {type: "button", onclick: action}, text)
const select = (label, chosen) => el("select", {"aria-label": label},
    nodes.map(({k}) => el("option", {value: k, selected: k === chosen}, `node${k}`)))

function nodeRow({k}) {
    const cells = titles.map((title) => el("td", {"data-title": title}))
    const [name, notice, pot, cuts, process] = cells
    const kill = button("Kill", () => act(`kill/${k}`)), restart = button("Start", () => act(`start/${k}`))
    name.append(el("a", {href: `../node${k}/`, "aria-current": k === own && "page"}, `node${k}`))
    process.append(kill, restart)
    const row = el("tr", {}, cells)
    row.show = (node) => {
        setText(notice, node.up ? node.lobby?.notice || "–" : "down")
        setText(pot, node.up && node.lobby ? numberText(node.lobby.pot) : "–")
        setText(cuts, node.cuts.map((other) => `node${other}`).join(", ") || "nobody")
        notice.className = node.up ? "" : "away"
        cuts.className = node.cuts.length ? "away" : ""
        kill.hidden = !node.up
        restart.hidden = node.up
        kill.disabled = restart.disabled = busy
    }
    return row
}

const body = el("tbody"), verdict = el("p", {role: "status"})
const head = el("tr", {}, titles.map((title) => el("th", {scope: "col"}, title)))
const from = select("One end of the link", 1), to = select("Other end of the link", 4)
const cutLink = () => from.value !== to.value && act(`cut/${[from.value, to.value].sort().join("/")}`)
const buttons = el("div", {class: "buttons"},
    button("Cut node1, node2 from the others", () => act("cut")),
    button("Write on both sides", writeOnBothSides),
    button("Heal all cuts", () => act("heal")),
    button("All nodes play", () => act("play")),
    button("Stop playing", () => act("stop")))
const link = el("div", {class: "buttons"}, "Link between ", from, " and ", to, button("Cut this link", cutLink))
const table = el("table", {"aria-label": "What each node shows"}, el("thead", {}, head), body)
const panel = el("section", {class: "panel", "aria-label": "Demo"},
    el("h2", {}, "Five nodes on this machine"), verdict, buttons, link, table)

const isSame = () => new Set(nodes.filter((n) => n.up).map((n) => JSON.stringify(n.lobby))).size <= 1

function verdictText() {
    const text = isSame() ? "All running nodes show the same." : "The nodes show different states."
    return busy ? `${text} The demo cuts and kills by itself now; the buttons work when it has finished.` : text
}

function show() {
    showAll(body, nodes, (n) => n.k, nodeRow)
    for (const one of panel.querySelectorAll(".buttons button")) one.disabled = busy
    setText(verdict, verdictText())
    verdict.className = isSame() ? "ok" : "behind"
}

async function look() {
    try {
        const state = await (await fetch(new URL("demo/state", root))).json()
        busy = state.busy
        for (const node of nodes) {
            node.up = state.up[node.k - 1]
            node.cuts = state.cuts.filter((pair) => pair.includes(node.k)).map(([a, b]) => (a === node.k ? b : a))
        }
        show()
    } catch {
        setText(verdict, "The demo has ended.")
    }
}

const showSoon = seldom(show)
for (const node of nodes)
    node.gateway.watch(lobby, (state) => {
        node.lobby = state
        showSoon()
    })
start({panel})
look()
setInterval(look, 1000)
