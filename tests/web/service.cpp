// The service for the tests of the JavaScript client: a node with a gateway. DUNLIN_* variables set up the node.
//
//   js_service direct|proxy|token [BODY_MAX]
//
// It prints the addresses of its gateway and its node. With `proxy`, it expects a TLS proxy in front. With `token`,
// clients need the token below. /sign-in?name=ada believes everybody, which is enough for a test.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/gateway.hpp>
#include <iostream>
#include <sys/prctl.h>

namespace web_test {

using dunlin::awaitable;

constexpr char const* token = "0123456789/(abcdef)=";
constexpr char const* editor_page = R"(<!doctype html><meta charset="utf-8"><title>Test</title>
<link rel="icon" href="data:,"><textarea id="area" rows="10" cols="60"></textarea><input id="line">
<script type="module">import * as dunlin from "/dunlin.js"
window.dunlin = dunlin</script>)";

struct note {
    dunlin::text body;
};
DUNLIN_OBJECT(note, body)

struct room {
    dunlin::map<std::string, dunlin::ephemeral<std::int64_t>> pointers;
    dunlin::presence<std::string> who;
};
DUNLIN_OBJECT(room, pointers, who)

struct board {
    dunlin::list<note> cards;
};
DUNLIN_OBJECT(board, cards)

struct cart {
    dunlin::map<std::string, dunlin::counter> items;
    dunlin::text wishes;
};
DUNLIN_OBJECT(cart, items, wishes)

struct page {
    dunlin::latest<std::string> title;
    dunlin::counter visits;
    dunlin::set<std::int64_t> ids;
    dunlin::map<std::int64_t, dunlin::counter> votes;
    dunlin::latest<double> ratio;
    dunlin::latest<std::chrono::sys_time<std::chrono::nanoseconds>> seen;
};
DUNLIN_OBJECT(page, title, visits, ids, votes, ratio, seen)

/// A cart belongs to the user whose name is its key. The note "team" needs a user. Other objects are open to all.
awaitable<bool> may(dunlin::gateway_request const& q, dunlin::access a) {
    auto const user = q.cookie("user");
    if (a.type == "cart") co_return !user.empty() && (a.key.empty() || a.key == user);
    if (a.type == "note" && a.key == "team") co_return !user.empty();
    co_return !a.type.starts_with("dunlin");
}

awaitable<void> sign_in(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
    a.headers.emplace_back("Set-Cookie", "user=" + q.query_value("name") + "; Path=/; HttpOnly; SameSite=Strict");
    co_return;
}

awaitable<void> show_editor(dunlin::gateway_request const&, dunlin::gateway_page& a) {
    a.type = "text/html; charset=utf-8";
    a.body = editor_page;
    co_return;
}

awaitable<void> serve(dunlin::node& node, dunlin::gateway& web) {
    boost::asio::signal_set stop(node.executor(), SIGTERM);
    co_await node.start();
    web.declare<note, board, cart, page, room>();
    web.authorize(may);
    web.page("/", show_editor, true);
    web.page("/sign-in", sign_in, true);
    web.start();
    std::cout << web.address() << " " << node.address() << std::endl;
    co_await stop.async_wait(boost::asio::use_awaitable);
    co_await web.stop();
    co_await node.stop();
}

dunlin::gateway_options options_for(std::string const& mode) {
    auto options = dunlin::gateway_options().listen("127.0.0.1:0");
    if (mode == "token") return options.token(token).read_token("only-reads-0123456789");
    if (mode == "proxy") return options.anonymous().behind_tls_proxy();
    return options.anonymous();
}

} // namespace web_test

int main(int count, char** arguments) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL); // no node stays behind if the test is killed
    auto options = web_test::options_for(count > 1 ? arguments[1] : "direct");
    if (count > 2) options.body_max(std::stoul(arguments[2]));
    boost::asio::io_context io{1};
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    dunlin::gateway web{node, options};
    boost::asio::co_spawn(io, web_test::serve(node, web), [](std::exception_ptr const& failed) {
        if (failed) std::rethrow_exception(failed);
    });
    io.run();
}
