// Chat: a room for browsers. Every node shows the same messages and the same people. docs/recipes/chat.md explains it.
//
//   chat [HOST:PORT]      default 127.0.0.1:8080; prints the address of the page
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>

struct message {
    dunlin::latest<std::string> from, text, sent; // `sent` is a time such as 2026-12-24T18:00:00.000Z
    dunlin::expiry ends;
};
DUNLIN_OBJECT(message, from, text, sent, ends)

struct room {
    dunlin::map<std::string, dunlin::expiry> here; // who is present; each browser renews its user's name
};
DUNLIN_OBJECT(room, here)

constexpr char const* page = R"(<!doctype html><meta charset="utf-8"><title>Chat</title>
<p>Here: <b id="here"></b></p><pre id="said"></pre><form id="form"><input id="text"><button>Send</button></form>
<script type="module">import {Gateway} from "/dunlin.js"
const node = new Gateway(), lobby = "/v1/main/room/lobby", messages = "/v1/main/message"
const me = new URLSearchParams(location.search).get("name") || prompt("Your name?") || "guest"
const stay = () => node.change(lobby, ["after", ["here", me], 15000])
const inOrder = (all) => [...all.values()].sort((a, b) => (a.sent < b.sent ? -1 : 1))

node.watch(lobby, (room) => (here.textContent = Object.keys(room?.here ?? {}).join(", ")))
node.watchAll(messages, (all) => (said.textContent = inOrder(all).map((m) => m.from + ": " + m.text).join("\n")))
form.onsubmit = () => {
    node.change(messages + "/" + crypto.randomUUID(), ["set", ["from"], me], ["set", ["text"], text.value],
        ["set", ["sent"], new Date().toISOString()], ["after", ["ends"], 86400000])
    return form.reset(), false
}
addEventListener("pagehide", () => node.change(lobby, ["erase", ["here"], me]))
stay(), setInterval(stay, 5000)</script>)";

int main(int count, char** arguments) {
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    dunlin::gateway web{node, dunlin::gateway_options().listen(count > 1 ? arguments[1] : "127.0.0.1:8080")};
    web.declare<message, room>();
    web.page("/", [](dunlin::gateway_page& p) { p.type = "text/html; charset=utf-8", p.body = page; });
    web.start();
    std::cout << "http://" << web.address() << std::endl;
    io.run();
}
