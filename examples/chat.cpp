// Chat: a room for browsers. Every node shows the same messages and the same people.
// docs/guides/recipes/chat.md explains it.
//
//   chat [HOST:PORT]      default 127.0.0.1:8080; prints the address of the page
#include "sign_in.hpp"
#include <boost/asio/io_context.hpp>
#include <iostream>

/// Its key is a random id, a space, and the name of its sender.
struct message {
    dunlin::latest<std::string> text, sent; // `sent` is a time such as 2026-12-24T18:00:00.000Z
    dunlin::expiry ends;
};
DUNLIN_OBJECT(message, text, sent, ends)

struct room {
    dunlin::map<std::string, dunlin::expiry> here; // who is present; each browser renews its user's name
};
DUNLIN_OBJECT(room, here)

constexpr char const* page = R"(<!doctype html><meta charset="utf-8"><title>Chat</title>
<p>Here: <b id="here"></b></p><pre id="said"></pre><form id="form"><input id="text"><button>Send</button></form>
<script type="module">import {Gateway} from "/dunlin.js"
const node = new Gateway(), lobby = "/v1/main/room/lobby", messages = "/v1/main/message"
const me = new URLSearchParams(location.search).get("name")
if (!me) location.search = new URLSearchParams({name: prompt("Your name?") || "guest"})
const stay = () => node.change(lobby, ["after", ["here", me], 15000])
const inOrder = (all) => [...all].sort(([, a], [, b]) => (a.sent < b.sent ? -1 : 1))
const line = ([key, m]) => key.slice(key.indexOf(" ") + 1) + ": " + m.text

node.watch(lobby, (room) => (here.textContent = Object.keys(room?.here ?? {}).join(", ")))
node.watchAll(messages, (all) => (said.textContent = inOrder(all).map(line).join("\n")))
form.onsubmit = () => {
    node.change(messages + "/" + encodeURIComponent(crypto.randomUUID() + " " + me), ["set", ["text"], text.value],
        ["set", ["sent"], new Date().toISOString()], ["after", ["ends"], 86400000])
    return form.reset(), false
}
addEventListener("pagehide", () => node.change(lobby, ["erase", ["here"], me]))
stay(), setInterval(stay, 5000)</script>)";

/// Users may see the rooms and all messages, but write only under their own name.
dunlin::awaitable<bool> allows(dunlin::node& node, dunlin::gateway_request const& q, dunlin::access a) {
    std::string user = co_await sign_in::user_of(node, q);
    if (user.empty() || (a.type != "room" && a.type != "message")) co_return false;
    if (a.action != dunlin::access::change && a.action != dunlin::access::erase) co_return true;
    if (a.type == "message") co_return a.key.substr(a.key.find(' ') + 1) == user;
    auto is_own = [&](dunlin::operation const& o) {
        return o.path.size() == 2 ? o.path[1] == user
                                  : o.name == "erase" && o.argument.is_string() && o.argument.get_string() == user;
    };
    co_return a.action == dunlin::access::change&& std::ranges::all_of(a.operations, is_own);
}

int main(int count, char** arguments) {
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    dunlin::gateway web{node, dunlin::gateway_options().listen(count > 1 ? arguments[1] : "127.0.0.1:8080")};
    web.declare<message, room>();
    web.page(
        "/", [&](auto& q, auto& a) { return sign_in::serve(node, page, q, a); }, true);
    web.authorize([&](auto& q, dunlin::access a) { return allows(node, q, std::move(a)); });
    web.start();
    std::cout << "http://" << web.address() << std::endl;
    io.run();
}
