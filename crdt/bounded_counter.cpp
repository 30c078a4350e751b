// The functions of bounded_counter that a program and its space call. Replication is in bounded_counter_ops.cpp.
#include "bounded_counter.hpp"

namespace dunlin {

void bounded_counter::share::add_gift(std::uint32_t to, std::int64_t sum) {
    auto it = std::lower_bound(gifts.begin(), gifts.end(), to, [](auto& g, auto slot) { return g.to < slot; });
    if (it != gifts.end() && it->to == to)
        it->sum = plus(it->sum, sum);
    else
        gifts.insert(it, {to, sum});
}
wide_int bounded_counter::share::given() const {
    wide_int sum = 0;
    for (auto& g : gifts) sum += g.sum;
    return sum;
}
std::int64_t bounded_counter::share::given_to(std::uint32_t slot) const {
    for (auto& g : gifts)
        if (g.to == slot) return g.sum;
    return 0;
}

bounded_counter::bounded_counter(bounded_counter&& other)
    : field(static_cast<field&&>(other)), self_(other.self_), available_(std::exchange(other.available_, 0)),
      total_(std::exchange(other.total_, 0)), low_(other.low_), body_(std::exchange(other.body_, nullptr)) {}

bounded_counter::share const* bounded_counter::find(std::uint32_t writer) const {
    auto all = shares();
    auto it = std::lower_bound(all.begin(), all.end(), writer, [](auto& s, auto slot) { return s.at.slot() < slot; });
    return it != all.end() && it->at.slot() == writer ? &*it : nullptr;
}
bounded_counter::share& bounded_counter::make(dot at) {
    auto& all = own_body().shares;
    auto it =
        std::lower_bound(all.begin(), all.end(), at.slot(), [](auto& s, auto slot) { return s.at.slot() < slot; });
    if (it == all.end() || it->at.slot() != at.slot()) {
        it = all.insert(it, share{});
        it->at = at;
    }
    return *it;
}
void bounded_counter::put(share const& s) {
    auto& mine = make(s.at);
    if (mine.at.number() <= s.at.number()) mine = s;
}

void bounded_counter::deposit(std::int64_t n) {
    if (n < 0) throw_bad_amount("deposit", n);
    auto mine = find(self_);
    auto before = plus(mine ? mine->deposited : 0, body_ ? body_->turn.deposited : 0);
    auto inside = plus(mine ? mine->pocketed : 0, body_ ? body_->turn.pocketed : 0);
    if (n > sum_max - std::max(before, inside))
        throw_out_of_bound(("deposit(" + std::to_string(n) + "): this node's deposits would overflow 63 bits").c_str());
    if (n == 0) return;
    touch();
    auto& turn = own_body().turn;
    turn.deposited += n;
    turn.pocketed += n;
    available_ = plus(available_, n);
    total_ = plus(total_, n);
    notify();
}

bool bounded_counter::miss(std::int64_t n) {
    if (is_attached()) {
        auto& b = own_body();
        b.missed = std::max(b.missed, n);
        b.lack = n - available_;
        b.notified = false; // an atomic that waits for rights must learn of each refusal
        notify();
    }
    return false;
}
void bounded_counter::run_low(std::int64_t n) {
    own_body().low_spend = n;
    notify();
}
void bounded_counter::notify() {
    low_ = 0;
    if (is_attached() && !std::exchange(own_body().notified, true)) head().up->rights_changed(head());
}
std::int64_t bounded_counter::take_missed() {
    if (!body_) return 0;
    body_->notified = false;
    return std::exchange(body_->missed, 0);
}

std::int64_t bounded_counter::deposited() const {
    wide_int sum = body_ ? body_->turn.deposited : 0;
    for (auto& s : shares()) sum += s.deposited;
    return saturated(sum);
}
std::int64_t bounded_counter::spent() const {
    wide_int sum = body_ ? body_->turn.spent : 0;
    for (auto& s : shares()) sum += s.spent;
    return saturated(sum);
}

std::int64_t bounded_counter::pocket(std::int64_t n) {
    auto mine = find(self_);
    n = std::min(n, sum_max - plus(mine ? mine->pocketed : 0, own_body().turn.pocketed));
    if (n <= 0) return 0;
    touch();
    body_->turn.pocketed += n;
    body_->held += n;
    body_->held_in_turn += n;
    return n;
}
void bounded_counter::confirm(std::int64_t n) {
    if (!body_) return;
    n = std::min(n, body_->held);
    body_->held -= n;
    available_ = plus(available_, n);
}
void bounded_counter::give_up(std::int64_t n) {
    if (!body_ || body_->held < n) return;
    touch();
    body_->held -= n;
    body_->held_in_turn -= n;
    body_->turn.pocketed -= n;
}
void bounded_counter::take_over() {
    if (!body_) return;
    auto const all = deposited(), gone = std::min(spent(), all);
    body_->shares.clear();
    recount();
    deposit(all);
    try_spend(gone);
    put_back(all - gone);
}

void bounded_counter::put_back(std::int64_t n) {
    n = std::min(n, available_);
    if (n <= 0) return;
    touch();
    available_ -= n;
    own_body().turn.pocketed -= n;
}
void bounded_counter::give(std::uint32_t to, std::int64_t n) {
    n = std::min(n, available_);
    if (n <= 0 || to == self_) return;
    touch();
    available_ -= n;
    own_body().turn.add_gift(to, n);
}
bool bounded_counter::release(std::uint32_t run) {
    auto mine = find(self_);
    if (plus(mine ? mine->pocketed : 0, own_body().turn.pocketed) == sum_max) return false;
    touch();
    ++body_->turn.pocketed;
    body_->turn.add_gift(run, 1);
    return true;
}
void bounded_counter::want(std::int64_t n) {
    auto mine = find(self_);
    auto& turn = own_body().turn;
    n = std::min(n, sum_max - plus(mine ? mine->wanted : 0, turn.wanted));
    if (n <= 0) return;
    touch();
    turn.wanted += n;
}

void bounded_counter::want_no_more() {
    auto mine = find(self_);
    if (!mine) return;
    wide_int open = wide_int(mine->wanted) + body_->turn.wanted;
    for (auto& s : shares()) open -= s.given_to(self_);
    auto less = saturated(std::min<wide_int>(open, mine->wanted));
    if (less <= 0) return;
    touch();
    body_->turn.wanted -= less;
}

/// Recomputes total_ and available_ after the shares have changed. All changes of the turn must be in the shares.
void bounded_counter::recount() {
    wide_int total = 0;
    for (auto& s : shares()) total += wide_int(s.deposited) - s.spent;
    total_ = saturated(total);
    auto mine = find(self_);
    available_ = mine ? std::max<std::int64_t>(0, saturated(mine->pocket() - body_->held)) : 0;
}
void bounded_counter::settle_turn() {
    if (body_) {
        body_->turn = {};
        body_->held_in_turn = 0;
    }
    recount();
    settle();
}

} // namespace dunlin
