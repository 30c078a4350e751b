// Note: a text that people edit together in their browsers, each through a node of their own.
// docs/guides/recipes/note.md
//
//   note [HOST:PORT]      default 127.0.0.1:8080; prints the address of the page
#include "sign_in.hpp"
#include <boost/asio/io_context.hpp>
#include <iostream>

struct note {
    dunlin::text body;
};
DUNLIN_OBJECT(note, body)

constexpr char const* page = R"(<!doctype html><meta charset="utf-8"><title>Note</title>
<textarea id="area" rows="20" cols="80" readonly autofocus></textarea><p id="problem"></p>
<script type="module">import {Gateway} from "/dunlin.js"
new Gateway().editText("/v1/main/note/shopping", "body", area, (error) => (problem.textContent = error.message))</script>)";

/// Everybody who is signed in may use the notes, and nothing else.
dunlin::awaitable<bool> allows(dunlin::node& node, dunlin::gateway_request const& q, dunlin::access a) {
    std::string user = co_await sign_in::user_of(node, q);
    co_return !user.empty() && a.type == "note";
}

int main(int count, char** arguments) {
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    char const* address = count > 1 ? arguments[1] : "127.0.0.1:8080";
    dunlin::gateway web{node, dunlin::gateway_options().listen(address).anonymous()}; // allows() decides
    web.declare<note>();
    web.page(
        "/", [&](auto& q, auto& a) { return sign_in::serve(node, page, q, a); }, true);
    web.authorize([&](auto& q, dunlin::access a) { return allows(node, q, std::move(a)); });
    web.start();
    std::cout << "http://" << web.address() << std::endl;
    io.run();
}
