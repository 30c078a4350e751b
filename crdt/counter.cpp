// The functions of counter that a program calls, and the code that keeps its slots and their total. Replication is in
// counter_ops.cpp.
#include "counter.hpp"
#include <limits>

namespace dunlin {

namespace {
wide_int reach_of(counter::slot const& s) {
    auto magnitude = [](wide_int n) { return n < 0 ? -n : n; };
    return magnitude(wide_int(s.sum) - s.base_sum) + magnitude(s.sum);
}

template <class Slots> auto place_of(Slots& slots, std::uint32_t writer) {
    // The slots are seldom in the CPU's cache. A count loads them all at once, and a binary search one after the other.
    constexpr std::size_t few_slots = 16;
    auto const is_before = [writer](auto& x) { return x.at.slot() < writer; };
    if (slots.size() <= few_slots) return slots.begin() + std::ranges::count_if(slots, is_before);
    return std::ranges::partition_point(slots, is_before);
}
} // namespace

counter::counter(counter&& other)
    : field(static_cast<field&&>(other)), many_(other.many_), wide_(other.wide_), erased_(other.erased_),
      self_(other.self_), total_(other.total_) {
    if (many_)
        body_ = other.body_;
    else
        one_ = other.one_;
    other.many_ = other.wide_ = other.erased_ = 0;
    other.total_ = 0;
    other.one_ = {};
}

counter::slot counter::find(std::uint32_t writer) const {
    if (!many_) return one_.at && one_.at.slot() == writer ? slot{one_.at, one_.epoch, one_.sum, 0, 0} : slot();
    auto it = place_of(body_->slots, writer);
    return it != body_->slots.end() && it->at.slot() == writer ? *it : slot();
}

void counter::own_body() {
    if (many_) return;
    auto made = new body;
    each([&](slot const& s) { made->slots.push_back(s); });
    body_ = made;
    many_ = 1;
}

void counter::borrow(std::int64_t n) {
    if (n == borrowed()) return;
    own_body();
    body_->borrowed = n;
    recount();
}

void counter::put(slot const& s) {
    if (!many_ && (!one_.at || one_.at.slot() == s.at.slot()) && !s.base_number)
        return void(one_ = {s.at, s.epoch, s.sum});
    own_body();
    if (s.cancelled()) marked_ = 0;
    auto& v = body_->slots;
    auto it = place_of(v, s.at.slot());
    if (it != v.end() && it->at.slot() == s.at.slot())
        *it = s;
    else
        v.insert(it, s);
}

wide_int counter::settled() const {
    wide_int sum = borrowed();
    each([&](slot const& s) { sum += wide_int(s.sum) - s.base_sum; });
    return sum;
}

wide_int counter::pending() const {
    if (wide_) return body_->pending;
    return wide_int(total_) - (erased_ ? 0 : settled());
}

/// Recomputes the total from the slots after they have changed. All additions of the turn must be in the slots.
void counter::recount() {
    wide_int total = borrowed(), reach = total < 0 ? -total : total;
    each([&](slot const& s) {
        total += wide_int(s.sum) - s.base_sum;
        reach += reach_of(s);
    });
    total_ = saturated(total);
    wide_ = reach >= near_max;
    if (wide_) {
        own_body();
        body_->pending = 0;
    }
    if (many_) body_->reach = wide_ ? 0 : std::int64_t(reach);
}

/// Like recount(), for the case that only one slot has changed. Usually O(1).
void counter::recount(slot const& before, slot const& after) {
    if (!many_ || wide_) return recount();
    auto reach = body_->reach - reach_of(before) + reach_of(after);
    if (reach >= near_max) return recount();
    body_->reach = std::int64_t(reach);
    total_ = std::int64_t(total_ - (wide_int(before.sum) - before.base_sum) + (wide_int(after.sum) - after.base_sum));
}

void counter::add_wide(wide_int n) {
    auto before = pending();
    auto mine = erased_ ? slot() : find(self_);
    wide_int own = mine.at && !mine.cancelled() ? mine.sum : 0;
    if (auto sum = own + before + n; saturated(sum) != sum)
        throw_out_of_bound("counter: this node's own sum would overflow 64 bits");
    wide_int base = erased_ ? 0 : settled();
    own_body();
    wide_ = 1;
    body_->pending = before + n;
    total_ = saturated(base + body_->pending);
}

counter& counter::operator-=(std::int64_t n) {
    if (n != std::numeric_limits<std::int64_t>::min()) return *this += -n;
    // Here n is the least int64_t, so -n does not fit into 64 bits.
    touch();
    add_wide(-wide_int(n));
    return *this;
}

void counter::reset() {
    touch();
    erased_ = 1;
    is_kept_ = 0;
    total_ = 0;
    if (wide_) body_->pending = 0;
}

void counter::settle_turn() {
    erased_ = is_kept_ = 0;
    recount();
    settle();
}

} // namespace dunlin
