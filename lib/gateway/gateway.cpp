#include "gateway.hpp"
#include "../call/any_waiter.hpp"
#include "../node/node_body.hpp"
#include "server.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/beast/http/write.hpp>
#include <sstream>

namespace dunlin {

namespace asio = boost::asio;
namespace http = boost::beast::http;

namespace {
boost::beast::string_view beast_text(std::string_view t) { return {t.data(), t.size()}; }

std::string_view text_of(gateway::request const& q, http::field f) {
    auto found = q.find(f);
    return found == q.end() ? std::string_view() : std::string_view(found->value().data(), found->value().size());
}
std::string_view text_of(gateway::request const& q, std::string_view name) {
    auto found = q.find(beast_text(name));
    return found == q.end() ? std::string_view() : std::string_view(found->value().data(), found->value().size());
}

web::request parsed(gateway::request const& q) {
    web::request out;
    out.method = q.method();
    out.target = {q.target().data(), q.target().size()};
    out.host = text_of(q, http::field::host);
    out.origin = text_of(q, http::field::origin);
    out.authorization = text_of(q, http::field::authorization);
    out.prefer = text_of(q, http::field::prefer);
    out.asked_method = text_of(q, http::field::access_control_request_method);
    out.fetch_site = text_of(q, "Sec-Fetch-Site");
    out.fetch_mode = text_of(q, "Sec-Fetch-Mode");
    out.idempotency_key = text_of(q, "Idempotency-Key");
    out.is_forwarded = q.count(http::field::forwarded) || q.count(http::field::via) || q.count("X-Forwarded-For");
    out.protocols = text_of(q, http::field::sec_websocket_protocol);
    out.upgrade = text_of(q, http::field::upgrade);
    out.body = q.body();
    out.version = q.version();
    out.keep_alive = q.keep_alive();
    return out;
}

/// Copies the header fields to `into`. If a name occurs twice, its values are joined with a comma.
void read_headers(std::string_view header, gateway_request& into) {
    while (true) {
        header.remove_prefix(std::min(header.find("\r\n") + 2, header.size())); // first drops the request line
        auto line = header.substr(0, header.find("\r\n"));
        auto colon = line.find(':');
        if (colon == line.npos) return; // the empty line at the end
        auto value = line.substr(colon + 1);
        value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
        value = value.substr(0, value.find_last_not_of(" \t") + 1);
        auto [found, is_new] = into.headers.try_emplace(std::string(line.substr(0, colon)), value);
        if (!is_new) found->second.append(", ").append(value);
    }
}

gateway_request whole(web::request const& q, web::target const& t) {
    gateway_request all;
    auto method = http::to_string(q.method);
    all.method.assign(method.data(), method.size());
    web::append_decoded(t.path(), false, all.path);
    all.body = q.body;
    for (auto& [name, value] : t.parameters()) all.query.try_emplace(name, value);
    read_headers(q.header, all);
    return all;
}

void write(gateway_page made, web::response& a) {
    a.status = made.status;
    a.type = std::move(made.type);
    a.body = std::move(made.body);
    for (auto& [name, value] : made.headers) a.add_header(name, value);
}
} // namespace

gateway::gateway(node const& n, gateway_options o) : server_(std::make_shared<web::server>(n.body(), std::move(o))) {}
gateway::~gateway() {
    if (server_) server_->drop();
}

void gateway::start() const { server_->listen(); }
std::string gateway::address() const { return server_->address(); }

call_start<nothing> gateway::stopping() const {
    return [s = server_](auto who) {
        auto ended = [s, handler = handler_of(std::move(who))](std::exception_ptr) mutable {
            std::move(handler)(boost::system::error_code());
        };
        asio::co_spawn(s->executor(), s->stop(), std::move(ended));
    };
}

void gateway::page(std::string path, std::function<void(gateway_page&)> make) const {
    auto answer = [make = std::move(make)](web::response& a) {
        gateway_page made;
        make(made);
        write(std::move(made), a);
    };
    server_->router().add({std::move(path), false, std::move(answer)});
}

void gateway::page(std::string path, answer_function answer, bool for_all) const {
    auto run = [answer = std::move(answer)](web::request const& q, web::target const& t,
                                            web::response& a) -> awaitable<void> {
        auto const asked = whole(q, t);
        gateway_page made;
        co_await answer(asked, made);
        write(std::move(made), a);
    };
    server_->router().add({std::move(path), for_all, {}, std::move(run)});
}

void gateway::add_type(struct_ops const& type) const { server_->router().declare(type); }

void gateway::add_index(struct_ops const& type, std::size_t at, void (*put)(void const*, encoder&), char kind) const {
    auto& known = type.at_offset(at);
    server_->router().add(web::served_index{&type, {at, known.number, known.type, put}, kind});
}

awaitable<gateway::response> gateway::handle(request q, asio::ip::tcp::endpoint client) const {
    auto server = server_;
    std::ostringstream header;
    header << q.base();
    auto const text = header.str();
    auto asked = parsed(q);
    asked.header = text;
    web::response a;
    auto next = server->router().begin(asked, web::is_this_machine(client.address()), a);
    if (next == web::outcome::waits) co_await server->router().finish(asked, a);
    if (next == web::outcome::watches || next == web::outcome::upgrades)
        a.problem(501, "The server of this program does not pass on connections. It can do so with gateway::serve().");
    response out(http::int_to_status(a.status), q.version());
    for (auto& [name, value] : a.headers) out.insert(beast_text(name), beast_text(value));
    out.keep_alive(q.keep_alive());
    out.set(http::field::cache_control, "no-store");
    out.set("X-Content-Type-Options", "nosniff");
    if (a.status != 204) out.set(http::field::content_type, a.type);
    out.body() = std::move(a.body);
    out.prepare_payload();
    if (q.method() == http::verb::head) out.body().clear();
    co_return out;
}

void gateway::serve(asio::ip::tcp::socket from, request const& first) const {
    std::ostringstream text;
    text << first;
    server_->serve(std::move(from), std::move(text).str());
}

} // namespace dunlin
