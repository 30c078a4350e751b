#include "kept_reply.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../../net/explain.hpp"
#include "../../space/space_body.hpp"
#include "../rules/places.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::service {

namespace {
constexpr std::chrono::hours reply_kept_for{24};

[[noreturn]] void throw_unknown_attempt(char const* why) {
    throw boost::system::system_error(reworded(node_errc::unknown_outcome, why));
}
} // namespace

awaitable<reply_keeper> reply_keeper::open(space in, write_repeat of, std::chrono::milliseconds patience) {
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
    bool const is_retry = out.of_.is_retry || out.kept_->retry.value() != 0;
    if (is_retry && !out.has_answer()) co_await out.shut_out_other_attempts(patience);
    co_return out;
}

awaitable<void> reply_keeper::shut_out_other_attempts(std::chrono::milliseconds patience) {
    auto const& context = in_.body()->context();
    attempt_ = context.setup.chance->next() | 1;
    if (is_full()) co_return; // keep() refuses an id that is not written
    in_.atomic([&] {
        kept_->retry = attempt_;
        kept_->ends(reply_kept_for);
    });
    count(write_result());
    for (auto const end = context.now() + patience; !has_answer();) {
        auto const left = std::chrono::ceil<std::chrono::seconds>(end - context.now());
        if (left.count() <= 0)
            throw_unknown_attempt("an earlier attempt may have made this change at a node that does not respond; retry "
                                  "it with the same Idempotency-Key when that node is back or removed");
        bool const is_level = co_await rules::level_with_holders(in_, left);
        if (is_level) co_return;
        co_await rules::pause(in_, std::chrono::milliseconds(100));
    }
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
    if (kept_->retry.value() != attempt_)
        throw_unknown_attempt("another attempt with this Idempotency-Key is under way; retry it to learn the result");
    if (done.json && done.json->size() >= body_max) done.json.reset();
    bool const is_refused = !done.problem.empty();
    kept_->request = of_.request;
    if (of_.change != of_.request) kept_->change = of_.change;
    kept_->status = is_refused ? 409 : done.json ? 200 : 204;
    kept_->type = is_refused ? "application/problem+json" : "application/json";
    kept_->body = is_refused ? done.problem + '\n' : done.json ? *done.json + '\n' : "";
    kept_->ends(reply_kept_for);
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
