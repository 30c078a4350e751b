// Web service: the request handlers. Every node knows who is signed in and how many requests each user has sent.
#pragma once
#include "rate_limit.hpp"
#include "sign_in.hpp"
#include <dunlin/lib/gateway/gateway.hpp>

namespace web_service {
using namespace std::chrono_literals;

/// POST /sign-in with a name begins a session. A real service checks a password first.
inline dunlin::awaitable<void> sign_in(dunlin::node& node, dunlin::gateway_request const& q, dunlin::gateway_page& a) {
    a.status = q.method == "POST" && !q.body.empty() && q.body.size() <= 100 ? 204 : 400;
    if (a.status == 204) co_await ::sign_in::begin(node, q.body, a);
}

/// Every other request needs a session, and a user may send 100 in a minute.
inline dunlin::awaitable<void> greet(dunlin::node& node, dunlin::gateway_request const& q, dunlin::gateway_page& a) {
    a.status = 401;
    std::string user = co_await ::sign_in::user_of(node, q);
    if (user.empty()) co_return;
    dunlin::ref<rate_limit::usage> usage = co_await node.open<rate_limit::usage>(user);
    a.status = rate_limit::allow(usage, 100, 1min) ? 200 : 429;
    if (a.status == 200) a.body = "Hello " + user + "\n";
}
} // namespace web_service
