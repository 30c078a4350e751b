// Drawing: shows this node in the middle and its peers around it. The table next to it gives the same facts as text.
import {setText, showAll, svg} from "./dom.js"
import {healthOf, nameOf} from "./node.js"

const size = 400, middle = size / 2
const namesMost = 24 // with more nodes, the names would overlap, so they are shown only as tooltips

const healthTexts = {ok: "linked", behind: "linked, but behind", away: "not linked"}

/// Returns the position of node number n of `count`. More than 40 nodes are drawn in two rings.
function placeOf(n, count) {
    const angle = (2 * Math.PI * n) / count - Math.PI / 2
    const radius = count > 40 && n % 2 ? 125 : 160
    return [middle + radius * Math.cos(angle), middle + radius * Math.sin(angle)]
}

function peerMark() {
    const line = svg("line", {x1: middle, y1: middle}), dot = svg("circle"), title = svg("title")
    const name = svg("text", {"text-anchor": "middle"})
    const all = svg("g", {}, title, line, dot, name)
    all.show = ({peer, n, count}) => {
        const [x, y] = placeOf(n, count)
        const radius = count > namesMost ? 5 : 9
        for (const [key, value] of Object.entries({x2: x, y2: y})) line.setAttribute(key, value)
        for (const [key, value] of Object.entries({cx: x, cy: y, r: radius})) dot.setAttribute(key, value)
        name.setAttribute("x", x)
        name.setAttribute("y", y + (y < middle ? -16 : 26))
        all.setAttribute("class", healthOf(peer))
        setText(name, count > namesMost ? "" : nameOf(peer))
        setText(title, `${nameOf(peer)}: ${healthTexts[healthOf(peer)]}`)
    }
    return all
}

export function drawing() {
    const peers = svg("g"), own = svg("text", {x: middle, y: middle + 28, "text-anchor": "middle"})
    const center = svg("circle", {cx: middle, cy: middle, r: 11, class: "self"})
    const all = svg("svg", {viewBox: `0 0 ${size} ${size}`, class: "drawing", role: "img"}, peers, center, own)
    const figure = document.createElement("figure")
    figure.append(all)
    figure.show = (node, others) => {
        all.setAttribute("aria-label", `${nameOf(node)} and the ${others.length} other nodes; the table lists them`)
        setText(own, nameOf(node))
        showAll(peers, others.map((peer, n) => ({peer, n, count: others.length})), (item) => item.peer.node, peerMark)
    }
    return figure
}
