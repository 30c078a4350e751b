#include "pending_deltas.hpp"
#include "../../../store/store_rows.hpp"
#include <algorithm>

namespace dunlin {

std::uint64_t pending_deltas::hash_of(std::uint32_t type, bytes_view key) const {
    if (names_.size() <= type) names_.resize(type + 1);
    if (names_[type].empty()) names_[type] = name_of_(type);
    return object_hash(names_[type], key);
}

std::size_t pending_deltas::part_of(std::uint64_t hash) const { return std::size_t(hash >> (hash_bits - part_bits_)); }

/// Splits each part in two.
void pending_deltas::grow() {
    std::vector<items> twice(parts_.size() * 2);
    for (auto& p : twice) p.reserve(part_items);
    ++part_bits_;
    for (auto& p : parts_)
        for (auto& i : p) twice[part_of(i.hash)].push_back(std::move(i));
    parts_ = std::move(twice);
}

pending_deltas::item const* pending_deltas::find(std::uint32_t type, bytes_view key) const {
    if (!size_) return nullptr;
    auto hash = hash_of(type, key);
    for (auto& i : parts_[part_of(hash)])
        if (i.hash == hash && i.of->where.type == type && i.of->where.key == key) return &i;
    return nullptr;
}

pending_deltas::item const* pending_deltas::find(std::pair<std::uint64_t, std::uint64_t> const& since_and_hash) const {
    for (auto& i : parts_[part_of(since_and_hash.second)])
        if (i.hash == since_and_hash.second && i.of->held.since == since_and_hash.first) return &i;
    return nullptr;
}

std::size_t pending_deltas::add(std::uint32_t type, bytes_view key, bytes_view bytes, std::uint64_t position) {
    bytes_ += bytes.size();
    auto hash = hash_of(type, key);
    auto& in = parts_[part_of(hash)];
    auto at = in.begin();
    for (; at != in.end() && at->hash <= hash; ++at)
        if (at->hash == hash && at->of->where.type == type && at->of->where.key == key)
            return at->of->held.records.append(bytes), ++at->of->count;
    at = in.insert(
        at, item{hash, std::make_unique<content>(content{{type, std::string(key)}, {std::string(bytes), position}})});
    if (by_key_) by_key_->insert(&at->of->where);
    order_.emplace_back(position, hash);
    bytes_ += overhead + key.size();
    if (++size_ > parts_.size() * part_items) grow();
    if (order_.size() > 2 * size_ + 1024) forget_taken();
    return 1;
}

bool pending_deltas::contains(std::uint32_t type, bytes_view key) const { return find(type, key); }

bytes_view pending_deltas::look(std::uint32_t type, bytes_view key) const {
    auto i = find(type, key);
    return i ? bytes_view(i->of->held.records) : bytes_view();
}

pending_deltas::waiting pending_deltas::take(std::uint32_t type, bytes_view key) {
    auto i = find(type, key);
    if (!i) return {};
    auto& in = parts_[part_of(i->hash)];
    auto at = in.begin() + (i - in.data());
    auto taken = std::move(at->of->held);
    if (by_key_) by_key_->erase(&at->of->where);
    in.erase(at);
    --size_;
    bytes_ -= overhead + key.size() + taken.records.size();
    return taken;
}

void pending_deltas::each_key(std::uint32_t type, bytes_view least,
                              std::function<bool(std::string const&)> const& f) const {
    if (!size_) return;
    if (!by_key_)
        each_after(-1, [&all = by_key_.emplace()](auto, place const& where) { return all.insert(&where).second; });
    place const first{type, std::string(least)};
    for (auto it = by_key_->lower_bound(&first); it != by_key_->end() && (*it)->type == type && f((*it)->key);) ++it;
}

void pending_deltas::clear() { *this = pending_deltas(std::move(name_of_)); }

void pending_deltas::forget_taken() {
    std::erase_if(order_, [this](auto& o) { return !find(o); });
}

bool pending_deltas::oldest(place& where, std::uint64_t& since) const {
    for (; !order_.empty(); order_.pop_front()) {
        auto i = find(order_.front());
        if (!i) continue;
        where = i->of->where;
        since = i->of->held.since;
        return true;
    }
    return false;
}

void pending_deltas::write(encoder& out, record const& r) {
    out.u(r.row);
    out.u(r.writer);
    out.u(r.number);
    out.u64(r.stamp);
    out.u(r.writers.size());
    for (auto w : r.writers) out.u(w);
    out.bytes(r.delta);
}

bool pending_deltas::read(bytes_view records, std::function<bool(record const&)> const& f) {
    decoder in(records);
    record r;
    while (in.ok() && !in.done()) {
        auto writer = [&in] {
            auto n = in.u();
            if (n > 0xFFFFFFFF) in.fail();
            return std::uint32_t(n);
        };
        r.row = in.u();
        r.writer = writer();
        r.number = in.u();
        r.stamp = in.u64();
        r.writers.clear();
        for (auto n = in.count(); n && in.ok(); --n) r.writers.push_back(writer());
        r.delta = in.bytes();
        // Entry numbers start at 1. A number above number_max would overflow into the slot bits of a dot.
        if (r.number == 0 || r.number > dot::number_max) in.fail();
        if (!in.ok() || !f(r)) return false;
    }
    return in.ok();
}

} // namespace dunlin
