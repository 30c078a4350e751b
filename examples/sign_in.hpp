// Sign-in: the sessions of web pages. A cookie has the id of the session, and a token of the change that made it.
#pragma once
#include "sessions.hpp"
#include <dunlin/lib/gateway/gateway.hpp>

namespace sign_in {
constexpr std::chrono::minutes lifetime{30};
constexpr std::size_t id_size = 32;

/// Begins a session. A real service checks a password first, and adds `Secure` to the cookie.
inline dunlin::awaitable<void> begin(dunlin::node& node, std::string user, dunlin::gateway_page& a) {
    auto id = dunlin::random_id();
    dunlin::ref<sessions::session> fresh = co_await node.open<sessions::session>(id);
    sessions::sign_in(fresh, user, lifetime);
    a.headers.emplace_back("Set-Cookie", "session=" + id + node.seal().token() + "; Path=/; HttpOnly; SameSite=Strict");
}

/// The user of a request; empty if there is none.
inline dunlin::awaitable<std::string> user_of(dunlin::node& node, dunlin::gateway_request const& q) {
    auto cookie = q.cookie("session");
    if (cookie.size() < id_size) co_return "";
    std::string id = cookie.substr(0, id_size), token = cookie.substr(id_size);
    try {
        co_await node.reach(token, std::chrono::milliseconds(500)); // the session may be on its way to this node
    } catch (boost::system::system_error const&) { co_return ""; }
    dunlin::ref<sessions::session> known = co_await node.open<sessions::session>(id);
    co_return sessions::user_of(known, lifetime);
}

/// Serves `html` to a user who is signed in. /?name=ada signs in as ada; without a name and a session, as guest.
inline dunlin::awaitable<void> serve(dunlin::node& node, char const* html, dunlin::gateway_request const& q,
                                     dunlin::gateway_page& a) {
    std::string name = q.query_value("name");
    if (name.size() > 100) name.clear();
    std::string user = co_await user_of(node, q);
    if (name.empty() && user.empty()) name = "guest";
    if (!name.empty() && name != user) co_await begin(node, name, a);
    a.type = "text/html; charset=utf-8";
    a.body = html;
}
} // namespace sign_in
