#include "kept_reply.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../space/space_body.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::service {

awaitable<reply_keeper> reply_keeper::open(space in, write_repeat of) {
    using boost::asio::use_awaitable;
    auto const& body = in.body();
    auto& type = body->type_of(struct_of<kept_reply>(), true);
    auto begin = [&](auto handler) { body->open(type, of.key, std::move(handler)); };
    using opened = void(boost::system::error_code, object*);
    auto* const found = co_await boost::asio::async_initiate<decltype(use_awaitable), opened>(begin, use_awaitable);
    reply_keeper out;
    out.in_ = in;
    out.kept_ = ref<kept_reply>(body, found);
    out.of_ = std::move(of);
    co_return out;
}

bool reply_keeper::is_full() const {
    auto& context = in_.body()->context();
    return context.kept_replies.sum(context.setup.clock->wall_now()) > of_.kept_max;
}

void reply_keeper::count(write_result const& done) const {
    auto& context = in_.body()->context();
    context.kept_replies.add(200 + done.problem.size() + (done.json ? done.json->size() + 1 : 0),
                             context.setup.clock->wall_now());
}

/// Increments `repeats` to get a new entry, and a receipt for it. That entry depends on the original change, so when
/// the receipt confirms it on a node, that node has the original change too.
void reply_keeper::repeat(write_result& to) const {
    std::string const& request = kept_->request.value(); // a reply that 0.2 has stored has no `change`
    if (request != of_.request && request != of_.change && kept_->change.value() != of_.change) {
        to.is = verdict::key_reused;
        return;
    }
    auto body = kept_->body.value();
    if (body.ends_with('\n')) body.pop_back();
    if (kept_->status.value() >= 300)
        to.problem = std::move(body);
    else if (!body.empty())
        to.json = std::move(body);
    to.made = in_.atomic([&] { kept_->repeats += 1; });
}

void reply_keeper::keep(write_result& done) const {
    constexpr std::chrono::hours kept_for{24};
    if (done.json && done.json->size() >= body_max) done.json.reset();
    bool const is_refused = !done.problem.empty();
    kept_->request = of_.request;
    if (of_.change != of_.request) kept_->change = of_.change;
    kept_->status = is_refused ? 409 : done.json ? 200 : 204;
    kept_->type = is_refused ? "application/problem+json" : "application/json";
    kept_->body = is_refused ? done.problem + '\n' : done.json ? *done.json + '\n' : "";
    kept_->ends(kept_for);
}

void reply_keeper::keep_refused_spend(std::string const& why, write_result& done) const {
    auto const text = make_error_code(crdt_errc::too_few_rights).message();
    auto const colon = text.find(": ");
    done.problem = json_text(boost::json::object{{"type", "about:blank"},
                                                 {"title", "Conflict"},
                                                 {"status", 409},
                                                 {"code", text.substr(0, colon)},
                                                 {"detail", why + text.substr(colon)}});
    keep(done);
}

} // namespace dunlin::service
