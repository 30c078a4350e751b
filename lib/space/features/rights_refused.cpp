// Atomics that wait for rights (rights.hpp). Such an atomic runs, is refused a spend, and is undone. It then waits like
// a call of spend(), but the rights are only held for it, and its next attempt spends them.
#include "../../error.hpp"
#include "rights.hpp"

namespace dunlin {

/// `name` has no object if the counter got no account, because nothing pins the object then.
void rights::note_refusal(counter_name const& name, std::int64_t lack) {
    constexpr std::size_t refusals_max = 64;
    if (refusals_.size() < refusals_max) refusals_.push_back({name, lack});
}

/// The atomic may have spent from the same counter before the refusal. That was undone, so it needs all that is in the
/// pocket now, and what it lacked.
rights::refusal_in_atomic const* rights::open_refusal() const {
    for (auto const& r : refusals_) {
        auto it = r.name.of ? accounts_.find(r.name) : accounts_.end();
        if (it == accounts_.end() || !gossip_.synced()) return &r; // without an account, the wait reports the overload
        auto const& c = *it->second.counter;
        if (c.value() >= wide_int(c.available()) + r.lack) return &r;
    }
    return nullptr;
}

void rights::meet_refusal(instant until, spend_handler handler) {
    spender s{0, std::make_shared<spend_handler>(std::move(handler)), until, true};
    if (stopped_) return end(s, context_.stop_reason, dot());
    auto const* refused = open_refusal();
    if (!refused) return end(s, {}, dot());
    auto it = refused->name.of ? accounts_.find(refused->name) : accounts_.end();
    if (it == accounts_.end()) return end(s, node_errc::overloaded, dot());
    s.amount = saturated(wide_int(it->second.counter->available()) + refused->lack);
    enqueue(it->second, it->first, std::move(s));
}

/// Keeps n rights from gifts and other waiting spends, until the handlers that are posted by now have run.
void rights::hold(account& a, std::int64_t n) {
    a.held += n;
    holds_.emplace_back(counter_name{a.of, a.place}, n);
    context_.post([this] {
        auto const [name, amount] = holds_.front();
        holds_.pop_front();
        if (!name.of || stopped_) return;
        auto& held = accounts_.at(name);
        held.held -= amount;
        make_busy(held, name);
    });
}

} // namespace dunlin
