#include "change_log.hpp"
#include "../../../../net/system/rare_path.hpp"
#include <algorithm>
#include <utility>

namespace dunlin {

namespace {
/// How many records may have a key. A user finds other changed objects by listing them, but not erased ones. So the
/// limit is higher for those.
std::size_t keys_max(change_record const& c, thresholds const& t) {
    return t.watch_keys + (c.erased ? 1 + 16 * t.watch_keys : 0);
}

/// So many of the latest records are never compacted. A reader that keeps up gets exactly the members that changed.
std::size_t exact_records(thresholds const& t) { return std::min<std::size_t>(64, t.watch_keys); }

constexpr std::uint64_t dropped = ~std::uint64_t(0); // the number of an item that a compaction has merged into another
} // namespace

void change_record::join(change_record const& later) {
    members |= later.members;
    // For one object, the later change decides whether it is erased. A record without a key covers several objects, and
    // stays marked if any of them was erased. An ephemeral creates no object.
    erased = later.erased || (erased && (key.empty() || later.ephemeral));
    ephemeral = ephemeral && later.ephemeral;
    remote |= later.remote;
    if (later.last) last = later.last;
}

void changes_by_key::erase(std::string const& key) { records_.erase(key); }
bool changes_by_key::contains(std::string const& key) const { return records_.contains(key); }

void changes_by_key::add(change_record const& c, thresholds const& t) {
    bool fits = records_.size() < keys_max(c, t) || records_.contains(c.key);
    auto [it, fresh] = records_.try_emplace(fits ? c.key : std::string(), c);
    if (rare_path<"watch: a change is reported without its key">(!fits)) it->second.key.clear();
    if (!fresh) it->second.join(c);
}

void change_log::add(reader& r) {
    readers_.push_back(r);
    r.from_ = r.at_ = r.to_ = end_;
    ++up_to_date_;
    is_last_unread_ = false;
}

void change_log::remove(reader& r) {
    readers_.erase(readers_.iterator_to(r));
    up_to_date_ -= !has_news(r);
    clear_if_read();
}

void change_log::clear_if_read() {
    if (up_to_date_ < readers_.size()) return;
    items_.clear();
    if (compacted_) items_.shrink_to_fit();
    last_.clear();
    compacted_ = 0;
    is_last_unread_ = false;
}

void change_log::push(change_record c, std::uint64_t number) {
    auto [last, is_new] = last_.try_emplace(c.key, items_.size());
    auto earlier = is_new ? none : std::exchange(last->second, items_.size());
    if (!is_new) items_[earlier].later = items_.size();
    items_.push_back({std::move(c), number, earlier});
}

void change_log::append(change_record const& c, thresholds const& t) {
    if (readers_.empty()) return;
    if (is_last_unread_ && items_.back().change.key == c.key) return items_.back().change.join(c);
    push(c, end_++);
    up_to_date_ = 0;
    is_last_unread_ = true;
    if (items_.size() > 2 * std::max(compacted_, exact_records(t))) compact(t);
}

std::size_t change_log::index_of(std::uint64_t number) const {
    return std::size_t(std::ranges::lower_bound(items_, number, {}, &item::number) - items_.begin());
}

change_record change_log::take(reader& r, thresholds const& t) {
    auto is_in_batch = [&](std::size_t n) { return n < items_.size() && items_[n].number < r.to_; };
    auto n = index_of(r.at_);
    if (!is_in_batch(n)) {
        if (items_.size() - n > t.watch_keys && items_.size() > compacted_) compact(t);
        r.from_ = r.at_;
        r.to_ = end_;
        is_last_unread_ = false;
        n = index_of(r.at_);
    }
    while (is_in_batch(items_[n].later)) ++n;
    auto first = n;
    while (items_[first].earlier != none && items_[items_[first].earlier].number >= r.from_)
        first = items_[first].earlier;
    auto all = items_[first].change;
    while (first != n) {
        first = items_[first].later;
        all.join(items_[first].change);
    }
    r.at_ = items_[n].number + 1;
    if (r.at_ == r.to_) r.from_ = r.at_;
    up_to_date_ += !has_news(r);
    clear_if_read();
    return all;
}

void change_log::compact(thresholds const& t) {
    auto needed = end_;
    for (auto& r : readers_) needed = std::min(needed, r.from_);
    for (auto n = index_of(needed); n; --n) items_[n - 1].number = dropped;
    auto old = items_.size() - std::min(items_.size(), exact_records(t));
    merge_before(old);
    fold_before(old, t);
    last_.clear();
    for (auto& one : std::exchange(items_, {}))
        if (one.number != dropped) push(std::move(one.change), one.number);
    compacted_ = items_.size();
}

/// Among the items before `end`, leaves only the last one of each key.
void change_log::merge_before(std::size_t end) {
    for (std::size_t n = 0; n < end; ++n) {
        auto& one = items_[n];
        if (one.number == dropped || one.later >= end) continue;
        one.change.join(items_[one.later].change);
        items_[one.later].change = std::move(one.change);
        one.number = dropped;
    }
}

/// Counts the keys from the latest to the oldest. Joins the items before `end` whose keys are too many.
void change_log::fold_before(std::size_t end, thresholds const& t) {
    std::size_t keys = 0;
    change_record* folded = nullptr;
    for (auto n = items_.size(); n--;) {
        auto& one = items_[n];
        if (one.number == dropped || one.later != none || one.change.key.empty()) continue;
        if (n >= end || keys < keys_max(one.change, t)) {
            ++keys;
            continue;
        }
        rare_path<"watch: the log forgets a key">();
        one.change.key.clear();
        if (!folded) {
            folded = &one.change;
            continue;
        }
        one.change.join(*folded);
        *folded = std::move(one.change);
        one.number = dropped;
    }
}

} // namespace dunlin
