#include "gateway.hpp"
#include "../call/any_waiter.hpp"
#include "../node/node_body.hpp"
#include "program_pages.hpp"
#include "server.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/beast/http/write.hpp>
#include <sstream>

namespace dunlin {

namespace asio = boost::asio;
namespace http = boost::beast::http;

namespace {
boost::beast::string_view for_beast(std::string_view t) { return {t.data(), t.size()}; }

std::string_view plain_text(boost::beast::string_view t) { return {t.data(), t.size()}; }

/// False if a header field is there twice that must not be.
bool parse(gateway::request const& q, web::request& out) {
    out.method = q.method();
    out.target = plain_text(q.target());
    out.body = q.body();
    out.version = q.version();
    out.keep_alive = q.keep_alive();
    return std::all_of(q.begin(), q.end(), [&](auto& f) {
        return out.take_field(f.name(), plain_text(f.name_string()), plain_text(f.value()));
    });
}
} // namespace

gateway::gateway(node const& n, gateway_options o) : server_(std::make_shared<web::server>(n.body(), std::move(o))) {
    server_->router().serve_shards();
    server_->follow_token_files();
}
gateway::~gateway() {
    if (server_) server_->drop();
}

void gateway::start() const { server_->listen(); }
void gateway::reload() const { server_->reload(); }
std::string gateway::address() const { return server_->address(); }

call_start<nothing> gateway::stopping() const {
    return [s = server_](auto who) {
        auto ended = [s, handler = handler_of(std::move(who), s->executor())](std::exception_ptr) mutable {
            std::move(handler)(boost::system::error_code());
        };
        asio::co_spawn(s->executor(), s->stop(), std::move(ended));
    };
}

void gateway::page(std::string path, std::function<void(gateway_page&)> make) const {
    server_->router().add(web::program_page(std::move(path), std::move(make)));
}

void gateway::page(std::string path, answer_function answer, bool for_all) const {
    server_->router().add(web::program_page(std::move(path), std::move(answer), for_all));
}

void gateway::authorize(authorize_function decides) const { server_->router().authorize(std::move(decides)); }

void gateway::add_type(struct_ops const& type) const { server_->router().declare(type); }

void gateway::add_index(struct_ops const& type, indexed_fields fields) const {
    server_->router().add(web::served_index{&type, std::move(fields)});
}

void gateway::add_reference(char const* type, char const* field, char const* target) const {
    server_->router().add(web::served_reference{type, field, target});
}

void gateway::order_by(struct_ops const& type, std::vector<std::string> const& fields) const {
    if (fields.empty()) throw_bad_call("order_by() needs at least one field");
    indexed_fields found;
    for (auto const& name : fields) found.push_back(indexed_field_named(type, name));
    add_index(type, std::move(found));
}

void gateway::show(struct_ops const& type, inspector_view how) const {
    server_->router().add(web::served_view(type, std::move(how)));
}

awaitable<gateway::response> gateway::handle(request q, asio::ip::tcp::endpoint client) const {
    auto server = server_;
    std::ostringstream header;
    header << q.base();
    auto const text = header.str();
    web::request asked;
    asked.header = text;
    web::response a;
    auto next = web::outcome::answered;
    if (parse(q, asked))
        next = server->router().begin(asked, web::is_this_machine(client.address()), a);
    else
        a.problem(400, "This is not a valid HTTP request: a header field is there twice.");
    if (next == web::outcome::waits) co_await server->router().finish(asked, a);
    if (next == web::outcome::watches || next == web::outcome::upgrades)
        a.problem(501, "The server of this program does not pass on connections. It can do so with gateway::serve().");
    response out(http::status::ok, q.version());
    out.result(a.status);
    for (auto& [name, value] : a.headers) out.insert(for_beast(name), for_beast(value));
    out.keep_alive(q.keep_alive());
    if (a.header("Cache-Control").empty()) out.set(http::field::cache_control, "no-store");
    out.set("X-Content-Type-Options", "nosniff");
    if (!a.has_body()) co_return out;
    out.set(http::field::content_type, a.type);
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
