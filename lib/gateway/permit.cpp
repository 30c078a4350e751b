#include "permit.hpp"
#include "../../crdt/bytes/digits.hpp"
#include "../call/awaited.hpp"
#include "../call/run_on.hpp"
#include "../error.hpp"
#include "../jobs/job_ids.hpp"

namespace dunlin::web {

namespace {
constexpr std::chrono::seconds permit_lasts{60};

awaitable<listing_secrets> secrets_of(authority const& judge) { co_return judge.draw_secrets(); }
} // namespace

bool is_of_jobs(std::string_view type) {
    return type == struct_of<job_entry>().name() || type == struct_of<job_id_entry>().name();
}

permit::permit(std::shared_ptr<applicant const> who, access a) : who_(std::move(who)), what(std::move(a)) {
    what.has_token = who_->has_token;
}

boost::system::system_error permit::refusal() {
    return boost::system::system_error(make_error_code(node_errc::forbidden));
}

awaitable<bool> permit::ask_here(access a) const {
    // Jobs are objects too. A rule that lets everybody read the program's objects does not mean these.
    if (is_of_jobs(a.type)) a.action = access::inspect;
    try {
        co_return co_await who_->judge->decides(who_->request, std::move(a));
    } catch (...) { co_return false; }
}

awaitable<bool> permit::ask(access a) const { return run_on(who_->judge->executor, ask_here(std::move(a))); }

awaitable<void> permit::require() {
    bool is_allowed = co_await ask(what);
    if (!is_allowed) throw refusal();
    granted_ = who_->judge->time.steady_now();
}

awaitable<bool> permit::allows(access::action_type action) const {
    return ask({what.space, what.type, what.key, action, {}, what.has_token});
}

awaitable<bool> permit::allows_key(std::string key) const {
    return ask({what.space, what.type, std::move(key), what.action, {}, what.has_token});
}

awaitable<bool> permit::allows_reading(std::string key) const {
    return ask({what.space, what.type, std::move(key), access::read, {}, what.has_token});
}

awaitable<bool> permit::allows_inspecting_all() const {
    bool const is_allowed = co_await allows(access::inspect);
    if (!is_allowed) co_return false;
    auto const drawn = co_await secrets();
    access const any{what.space, what.type, to_hex(view_of(drawn.nonce)), access::inspect, {}, what.has_token};
    co_return co_await ask(any);
}

awaitable<bool> permit::allows_name(std::string const& name) const {
    auto below = what;
    (below.space.empty() ? below.space : below.type) = name;
    return ask(std::move(below));
}

awaitable<listing_secrets> permit::secrets() const { return run_on(who_->judge->executor, secrets_of(*who_->judge)); }

bool permit::is_old() const { return who_->judge->time.steady_now() - granted_ >= permit_lasts; }

awaitable<void> permit::until_refused() {
    auto& judge = *who_->judge;
    auto alarm = judge.time.make_timer(judge.executor);
    auto const pause = [&](auto done) { alarm->expires_after(permit_lasts / 2, [done] { done({}); }); };
    for (;;) {
        co_await awaited(pause);
        bool is_allowed = co_await ask(what);
        if (!is_allowed) co_return;
        granted_ = judge.time.steady_now();
    }
}

} // namespace dunlin::web
