#include "router.hpp"
#include "../node/node_body.hpp"
#include "inspector.hpp"

namespace dunlin::web {

namespace {
constexpr std::string_view methods = "GET, HEAD, PATCH, DELETE, OPTIONS";

/// Proxies may send the whole URL as target. Then this function splits the URL into the host and the real target.
request with_path_as_target(request q) {
    auto scheme = q.target.find("://");
    if (q.target.starts_with('/') || scheme == q.target.npos) return q;
    auto path = std::min(q.target.find('/', scheme + 3), q.target.size());
    q.host = q.target.substr(scheme + 3, path - scheme - 3);
    q.target = path < q.target.size() ? q.target.substr(path) : "/";
    return q;
}
} // namespace

bool is_this_machine(boost::asio::ip::address const& client) {
    bool is_mapped = client.is_v6() && client.to_v6().is_v4_mapped();
    if (!is_mapped) return client.is_loopback();
    return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, client.to_v6()).is_loopback();
}

router::router(std::shared_ptr<node_body> node, gateway_options const& o)
    : node_(node), options_(o), guard_(o), objects_(node, o) {
    for (auto& p : pages_of(node)) pages_.push_back(std::move(p));
}

void router::declare(struct_ops const& type) { node_->space_named("main", node_->executor()).body()->type_of(type); }

page const* router::page_at(std::string_view path) const {
    for (auto& p : pages_)
        if (p.is_at(path)) return &p;
    return nullptr;
}

/// Turns every exception into an error response, so that the program continues and the client gets an answer.
outcome router::begin(request const& q, bool is_local, response& a) {
    try {
        if (q.target.starts_with('/')) return route(q, is_local, a); // the usual case, which needs no copy
        return route(with_path_as_target(q), is_local, a);
    } catch (boost::system::system_error const& e) { a.problem(e); } catch (std::exception const& e) {
        a.problem(500, e.what());
    }
    return outcome::answered;
}

outcome router::route(request const& q, bool is_local, response& a) {
    target t(q.target);
    bool is_object = t[0] == "v1";
    auto page = is_object ? nullptr : page_at(t.path());
    // Add the CORS headers first, so that the web page can also read a refusal.
    if (guard_.is_known_page(q)) {
        a.add_header("Access-Control-Allow-Origin", q.origin);
        a.add_header("Vary", "Origin");
    }
    if (auto wrong = guard_.check(q, is_local, page && page->is_open)) {
        if (wrong.status == 401) a.add_header("WWW-Authenticate", "Bearer");
        a.problem(wrong);
        return outcome::answered;
    }
    if (q.method == verb::options) {
        answer_options(q, a);
        return outcome::answered;
    }
    if (t.why()) {
        a.problem(t.why());
        return outcome::answered;
    }
    if (is_object) return objects_.begin(q, t, a);
    if (!page) {
        a.problem(404,
                  "There is nothing here. Objects are at /v1/SPACE/TYPE/KEY, their description at /openapi.json, and a "
                  "page for browsers at /inspector.");
    } else if (page->answer) {
        return outcome::waits;
    } else if (is_write(q)) {
        a.add_header("Allow", "GET, HEAD, OPTIONS");
        a.problem(405, "This page can only be read.");
    } else {
        page->write(a);
    }
    return outcome::answered;
}

/// Answers an OPTIONS request. For a CORS preflight from an allowed origin, also lists what the page may do.
void router::answer_options(request const& q, response& a) const {
    a.status = 204;
    a.add_header("Allow", methods);
    if (q.asked_method.empty() || !guard_.is_known_page(q)) return;
    a.add_header("Access-Control-Allow-Methods", methods);
    a.add_header("Access-Control-Allow-Headers", "Authorization, Content-Type, Idempotency-Key, Prefer");
    a.add_header("Access-Control-Allow-Private-Network", "true");
    a.add_header("Access-Control-Max-Age", "600");
}

awaitable<void> router::finish(request const& sent, response& a) {
    request const q = with_path_as_target(sent);
    target t(q.target);
    if (t[0] == "v1") co_return co_await objects_.finish(q, t, a);
    try {
        co_await page_at(t.path())->answer(q, t, a);
    } catch (boost::system::system_error const& e) { a.problem(e); } catch (std::exception const& e) {
        a.problem(500, e.what());
    }
}

std::unique_ptr<feed> router::watch(std::string_view of, response& a) {
    request q;
    q.target = of;
    target t(with_path_as_target(q).target);
    return is_inspected(t) ? inspect(*node_, t, a) : objects_.watch(t, a);
}

} // namespace dunlin::web
