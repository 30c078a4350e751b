#include "program_pages.hpp"
#include "conditions.hpp"
#include "guard.hpp"
#include <boost/beast/core/string.hpp>

namespace dunlin::web {

namespace {
/// Only the gateway knows these fields. A second one would let a proxy and a client read different answers.
bool is_field_of_gateway(std::string_view name) {
    for (auto one : {"Content-Length", "Transfer-Encoding", "Connection", "Date", "X-Content-Type-Options"})
        if (boost::beast::iequals(name, one)) return true;
    return false;
}

void take_header(gateway_page const& made, response& a) {
    if (made.status < 200 || made.status > 599)
        throw std::range_error("A page has the status " + std::to_string(made.status) + ". Use 200 to 599.");
    a.status = made.status;
    a.type = made.type;
    bool const is_for_other_origin = !a.header("Access-Control-Allow-Origin").empty();
    std::string exposed;
    for (auto& [name, value] : made.headers) {
        bool is_set = boost::beast::iequals(name.substr(0, 21), "Access-Control-Allow-") && !a.header(name).empty();
        if (boost::beast::iequals(name, "Content-Type")) {
            a.type = value;
        } else if (!is_field_of_gateway(name) && !is_set) {
            a.add_header(name, value);
            exposed += (exposed.empty() ? "" : ", ") + name;
        }
    }
    if (is_for_other_origin && !exposed.empty()) a.add_header("Access-Control-Expose-Headers", exposed);
    std::erase_if(a.type, [](char c) { return std::uint8_t(c) < 0x20 || c == 0x7f; });
}

awaitable<void> flush_page(gateway_page& made, response& a) {
    if (made.status == 204 || made.status == 304) co_return;
    if (!a.parts->has_begun()) take_header(made, a);
    a.body = std::exchange(made.body, {});
    co_await a.parts->send_part();
}
} // namespace

gateway_request for_program(request const& q) {
    target const t(q.target);
    gateway_request all;
    all.method = q.header.substr(0, q.header.find(' '));
    append_decoded(t.path(), false, all.path);
    all.body = q.body;
    all.parameters = t.parameters();
    all.query.insert(all.parameters.begin(), all.parameters.end());
    for (auto [name, value] : q.fields()) {
        auto [found, is_new] = all.headers.try_emplace(std::string(name), value);
        if (!is_new) found->second.append(boost::beast::iequals(name, "Cookie") ? "; " : ", ").append(value);
    }
    all.token = secret_in(q);
    return all;
}

page program_page(std::string path, std::function<void(gateway_page&)> write) {
    auto answer = [write = std::move(write)](response& a) {
        gateway_page made;
        write(made);
        take_header(made, a);
        a.body = std::move(made.body);
    };
    return {std::move(path), false, std::move(answer)};
}

page program_page(std::string path, std::function<awaitable<void>(gateway_request const&, gateway_page&)> answer,
                  bool for_all) {
    auto run = [answer = std::move(answer)](request const& q, response& a) -> awaitable<void> {
        auto const asked = for_program(q);
        gateway_page made;
        if (a.parts) made.sender = [&made, &a] { return flush_page(made, a); };
        co_await answer(asked, made);
        a.body = std::move(made.body);
        if (a.parts && a.parts->has_begun()) co_return;
        take_header(made, a);
        if (!a.header("ETag").empty()) check_conditions(q, a);
    };
    return {std::move(path), for_all, {}, std::move(run)};
}

} // namespace dunlin::web
