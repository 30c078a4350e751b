#include "router.hpp"
#include "../node/node_body.hpp"
#include "calls.hpp"
#include "conditions.hpp"
#include "program_pages.hpp"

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

listing_secrets draw_listing_secrets(node_body& node, secret32 const& own_key) {
    constexpr std::uint64_t dice = 4, sides = 1 << 20;
    listing_secrets drawn;
    for (auto const& key : node.members.keys().all()) drawn.keys.push_back(derive(key.psk(), "bookmark", 1));
    drawn.peers_have_others = drawn.keys.empty() && !node.context.is_unlinked();
    drawn.keys.push_back(own_key);
    auto& source = node.context.seams.chance;
    source.fill(drawn.nonce);
    for (std::uint64_t k = 0; k < dice; ++k) drawn.fraction += double(source.below(sides)) / double(dice * sides);
    return drawn;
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
    auto const setup = [this](response& a) {
        a.body = setup_json(*node_, objects_.indexes(), references_, views_, options_.serves_jobs()) + "\n";
    };
    auto const rights = [this](request const& q, response& a) { return answer_rights(*this, q, a); };
    add(page{"/inspector/setup", false, setup, {}, true});
    add(page{"/inspector/rights", false, {}, rights, true});
}

bool router::token_allows(request const& q) const {
    return !guard_.has_tokens() || (authority_ && options_.is_anonymous()) || guard_.has_token(q);
}

void router::declare(struct_ops const& type) {
    node_->spaces.named("main", node_->context.executor).body()->type_of(type);
}

void router::authorize(decltype(authority::decides) decides) {
    if (!decides) throw_bad_call("authorize() got an empty function; pass one that decides");
    auto const draw = [node = node_, own_key = make_secret(node_->context.seams.chance)] {
        return draw_listing_secrets(*node, own_key);
    };
    authority_ = std::make_shared<authority>(
        authority{std::move(decides), node_->context.executor, node_->context.seams.clock, draw});
}

std::shared_ptr<applicant const> router::applicant_of(request const& q) const {
    if (!authority_) return nullptr;
    return std::make_shared<applicant>(applicant{authority_, for_program(with_path_as_target(q)), guard_.has_token(q)});
}

bool router::is_probe(request const& q) {
    auto path = with_path_as_target(q).target;
    path = path.substr(0, path.find('?'));
    return path == "/livez" || path == "/readyz" || path == "/metrics";
}

void router::add_cors(request const& q, response& a) const {
    if (options_.origins().empty()) return;
    a.add_header("Vary", "Origin"); // also without an Origin, or a cache would give that answer to all
    if (!guard_.is_known_page(q)) return;
    a.add_header("Access-Control-Allow-Origin", q.origin);
    a.add_header("Access-Control-Allow-Credentials", "true");
    a.add_header("Access-Control-Expose-Headers",
                 "Allow, Dunlin-Token, ETag, Preference-Applied, Retry-After, WWW-Authenticate");
}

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
    add_cors(q, a); // first, so that the web page can also read a refusal
    bool is_authorized = authority_ && (is_object || (page && page->is_inspected));
    bool needs_no_token = is_authorized && (options_.is_anonymous() || !guard_.has_tokens());
    if (auto wrong = guard_.check(q, is_local, needs_no_token || (page && page->is_open))) {
        if (wrong.status == 401) a.add_header("WWW-Authenticate", "Bearer");
        a.problem(wrong);
        return outcome::answered;
    }
    if (q.method == verb::options) {
        answer_options(q, t, page, a);
        return outcome::answered;
    }
    if (t.why()) {
        a.problem(t.why());
        return outcome::answered;
    }
    if (is_call(t)) return outcome::waits;
    if (is_object) return objects_.begin(q, t, !is_authorized, a);
    if (!page) {
        a.problem(404,
                  "There is nothing here. Objects are at /v1/SPACE/TYPE/KEY, their description at /openapi.json, and a "
                  "page for browsers at /inspector.");
    } else if (page->answer) {
        return outcome::waits;
    } else if (is_write(q)) {
        a.add_header("Allow", "GET, HEAD, OPTIONS");
        a.problem(405, "This page can only be read.");
    } else if (is_authorized) {
        return outcome::waits;
    } else {
        page->write(a);
        check_conditions(q, a);
    }
    return outcome::answered;
}

/// Answers an OPTIONS request. A page from an allowed origin may use any method and any header field: the request
/// itself is checked when it comes.
void router::answer_options(request const& q, target const& t, page const* at, response& a) const {
    a.status = 204;
    a.add_header("Allow", is_call(t)   ? methods_of_call(t)
                          : !at        ? methods
                          : at->answer ? "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"
                                       : "GET, HEAD, OPTIONS");
    if (q.asked_method.empty() || !guard_.is_known_page(q)) return;
    std::string allowed(methods);
    if (std::ranges::count(items_of(methods), q.asked_method) == 0) allowed.append(", ").append(q.asked_method);
    a.add_header("Access-Control-Allow-Methods", allowed);
    auto asked = q.field("Access-Control-Request-Headers");
    a.add_header("Access-Control-Allow-Headers",
                 "Authorization, Content-Type, Idempotency-Key, Prefer, Dunlin-Retry, Dunlin-Token" +
                     (asked ? ", " + *asked : ""));
    a.add_header("Access-Control-Allow-Private-Network", "true");
    a.add_header("Access-Control-Max-Age", "600");
}

awaitable<void> router::inspect_page(request const& q, page const& at, response& a) const {
    permit asks(applicant_of(q), {.action = access::inspect});
    co_await asks.require();
    at.write(a);
}

/// For a change that begin() has made.
static awaitable<void> await_save(response& a) {
    auto const saving = std::exchange(a.saving, nullptr);
    try {
        auto const token = co_await saving->wait(a.needs_disk);
        if (!token.empty()) a.add_header(token_field, token);
    } catch (boost::system::system_error const& e) {
        if (e.code() == boost::asio::error::operation_aborted) throw;
        a.problem(e);
    }
}

awaitable<void> router::finish(request const& q, response& a) { return a.saving ? await_save(a) : answer_later(q, a); }

awaitable<void> router::answer_later(request const& sent, response& a) {
    request const q = with_path_as_target(sent);
    target t(q.target);
    if (is_call(t)) {
        call_setting const in{node_, options_};
        co_return co_await answer_call(in, q, t, applicant_of(q), a);
    }
    if (t[0] == "v1") co_return co_await objects_.finish(q, t, applicant_of(q), a);
    auto& at = *page_at(t.path());
    try {
        auto work = at.answer ? at.answer(q, a) : inspect_page(q, at, a);
        co_await std::move(work);
    } catch (std::exception const& e) {
        if (a.parts && a.parts->has_begun()) throw; // it is too late for an error as the answer
        auto known = dynamic_cast<boost::system::system_error const*>(&e);
        known ? a.problem(*known) : a.problem(500, e.what());
    }
}

bool router::has_read_token(request const& q) const { return guard_.has_token(q) && !guard_.has_write_token(q); }

std::unique_ptr<feed> router::watch(std::string_view of, std::string_view tokens, bool is_read_only,
                                    std::shared_ptr<applicant const> const& who, response& a) {
    request q;
    q.target = of;
    target t(with_path_as_target(q).target);
    if (is_read_only && t.has("holds")) return a.problem(403, "This token can only read."), nullptr;
    try {
        return objects_.watch(t, tokens, who, a);
    } catch (boost::system::system_error const& e) { return a.problem(e), nullptr; }
}

} // namespace dunlin::web
