// The web page of the fleet: a row for each node, and a square for each shard that it holds.
#pragma once

namespace fleet {

constexpr char const* page = R"page(<!doctype html><html lang="en"><meta charset="utf-8"><title>Fleet</title>
<style>
body { font: 1rem/1.6 system-ui; margin: 2rem } th { text-align: left; padding-right: 1rem; white-space: nowrap }
td { width: .6rem; background: #eee }
.held { background: #1a6fc4 } .few { background: #e69500 } .away { background: #999 }
</style>
<h1>Shards of the devices</h1>
<p>Blue: a copy. Orange: a copy of a shard that has too few. Grey: a copy on a node that does not answer.</p>
<table id="grid"></table><p id="note" role="status"></p>
<script type="module">
async function show() {
    const {nodes, shards, sent, failed} = await (await fetch("/shards")).json()
    const answers = (id) => nodes[id]?.[1]
    const byName = Object.entries(nodes).sort((a, b) => a[1][0].localeCompare(b[1][0], "en", {numeric: true}))
    grid.replaceChildren(...byName.map(([id, [name]]) => {
        const row = document.createElement("tr"), count = shards.filter((s) => s.includes(id)).length
        row.append(Object.assign(document.createElement("th"), {textContent: `${name}: ${count}`}))
        for (const holders of shards)
            row.insertCell().className = !holders.includes(id) ? "" : !answers(id) ? "away"
                : holders.filter(answers).length < 3 ? "few" : "held"
        return row
    }))
    note.textContent = `This node has sent ${sent} reports, and ${failed} of them have failed.`
}
setInterval(() => show().catch(() => (note.textContent = "This node does not answer.")), 300)
</script>)page";

} // namespace fleet
