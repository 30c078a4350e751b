#include "frozen_rows.hpp"
#include "../bytes/value.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

namespace {
using frozen_row = frozen_rows::row;
using frozen_node = std::vector<frozen_row>;

bytes_view key_of_row(frozen_row const& r) { return r.key.view(); }
frozen_node const& node_below(frozen_row const& r) { return *static_cast<frozen_node const*>(r.owned.get()); }

/// An inner row has the greatest key below it.
frozen_node::const_iterator place_in(frozen_node const& n, bytes_view key) {
    auto const at = std::ranges::lower_bound(n, key, {}, key_of_row);
    return at == n.end() && !n.empty() && n[0].is_inner ? at - 1 : at;
}

/// Divides the rows evenly among nodes, and returns the rows that lead to these.
frozen_node level_above(frozen_node rows) {
    constexpr std::ptrdiff_t rows_max = 32;
    auto const size = std::ssize(rows), count = (size + rows_max - 1) / rows_max;
    auto const first = std::make_move_iterator(rows.begin());
    frozen_node above;
    for (std::ptrdiff_t k = 0; k < count; ++k) {
        auto const made = std::make_shared<frozen_node>(first + k * size / count, first + (k + 1) * size / count);
        for (std::uint32_t end = 0; auto& one : *made) one.end = end += one.is_inner ? node_below(one).back().end : 1;
        above.push_back({short_bytes(made->back().key.view()), nullptr, {}, made, 0, true});
    }
    return above;
}

/// Nodes are not merged when they shrink, but an empty one goes.
frozen_node with_row(frozen_node const& old, bytes_view key, std::optional<frozen_row>& now) {
    auto const copy = [](frozen_row const& r) {
        return frozen_row{short_bytes(r.key.view()), r.child, r.said, r.owned, 0, r.is_inner};
    };
    auto at = place_in(old, key);
    frozen_node made;
    made.reserve(old.size() + 1);
    std::transform(old.begin(), at, std::back_inserter(made), copy);
    if (at != old.end() && at->is_inner) {
        for (auto& one : level_above(with_row(node_below(*at++), key, now))) made.push_back(std::move(one));
    } else {
        if (now) made.push_back(std::move(*now));
        if (at != old.end() && at->key.view() == key) ++at;
    }
    std::transform(at, old.end(), std::back_inserter(made), copy);
    return made;
}

void drop_repeated(std::vector<std::string>& keys) {
    std::ranges::sort(keys);
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}
} // namespace

/// Keys are scattered in memory. So it compares copies of the first eight bytes in which they differ.
std::vector<std::uint32_t> order_of_keys(std::span<bytes_view const> keys) {
    auto common = keys.empty() ? bytes_view() : keys[0];
    for (auto const key : keys)
        if (!key.starts_with(common)) common = {common.begin(), std::ranges::mismatch(common, key).in1};
    std::vector<std::pair<std::uint64_t, std::uint32_t>> heads(keys.size());
    for (std::uint32_t k = 0; k < keys.size(); ++k) {
        std::uint64_t head = 0;
        for (auto at = common.size(); at < common.size() + 8; ++at)
            head = head << 8 | (at < keys[k].size() ? std::uint8_t(keys[k][at]) : 0);
        heads[k] = {head, k};
    }
    std::sort(heads.begin(), heads.end(), [&](auto const& a, auto const& b) {
        return a.first != b.first ? a.first < b.first : keys[a.second] < keys[b.second];
    });
    std::vector<std::uint32_t> order(keys.size());
    for (std::size_t k = 0; k < order.size(); ++k) order[k] = heads[k].second;
    return order;
}

frozen_rows::frozen_rows(std::vector<row> sorted) {
    if (sorted.empty()) return;
    while (sorted.size() > 1 || !sorted[0].is_inner) sorted = level_above(std::move(sorted));
    root_ = std::static_pointer_cast<frozen_node const>(sorted[0].owned);
}

std::span<frozen_row const> frozen_rows::from(std::uint32_t position) const {
    auto const* n = root_.get();
    while (n->front().is_inner) {
        auto const at = std::ranges::upper_bound(*n, position, {}, &row::end);
        if (at != n->begin()) position -= at[-1].end;
        n = &node_below(*at);
    }
    return std::span(*n).subspan(position);
}

std::uint32_t frozen_rows::rank(bytes_view key) const {
    std::uint32_t before = 0;
    for (auto const* n = root_.get(); n;) {
        auto const at = place_in(*n, key);
        if (at != n->begin()) before += at[-1].end;
        n = n->front().is_inner ? &node_below(*at) : nullptr;
    }
    return before;
}

frozen_row const* frozen_rows::find(bytes_view key) const {
    auto const at = rank(key);
    auto const* const found = at < size() ? &(*this)[at] : nullptr;
    return found && found->key.view() == key ? found : nullptr;
}

void frozen_rows::assign(bytes_view key, std::optional<row> now) {
    frozen_node const none;
    *this = frozen_rows(with_row(root_ ? *root_ : none, key, now));
}

std::array<std::vector<std::string>, 2> frozen_rows::difference(frozen_rows const& other) const {
    using level = std::vector<row const*>;
    auto const add = [](level& to, frozen_node const& all) {
        for (auto const& one : all) to.push_back(&one);
    };
    auto const name = [](row const* r) { return std::pair(r->key.view(), std::uintptr_t(r->owned.get())); };
    std::array<level, 2> sides;
    if (root_) add(sides[0], *root_);
    if (other.root_) add(sides[1], *other.root_);
    for (bool goes_down = true; std::exchange(goes_down, false);) {
        auto const above = std::exchange(sides, {});
        for (std::size_t k = 0; k < 2; ++k) {
            level own;
            std::ranges::set_difference(above[k], above[1 - k], std::back_inserter(own), {}, name, name);
            for (auto const* const r : own) r->is_inner ? add(sides[k], node_below(*r)) : sides[k].push_back(r);
            goes_down = goes_down || (!own.empty() && own[0]->is_inner);
        }
    }
    std::array<std::vector<std::string>, 2> keys;
    for (std::size_t k = 0; k < 2; ++k)
        for (auto const* const r : sides[k]) keys[k].emplace_back(r->key.view());
    return keys;
}

void frozen_rows::each_slot(slot_set& s) const {
    each([&](row const& one) { s.add(one.said.slot()); });
}

void frozen_rows::encode(char kind, bool has_erases, state_writer& s) const {
    s.out.u(size());
    each([&](row const& one) {
        dot_set inserts;
        inserts.assign(one.said);
        put_value(s.out, kind, one.key.view());
        s.dots(inserts);
        if (has_erases) s.dots(dot_set());
    });
}

void frozen_rows::to_json(char kind, boost::json::value& out) const {
    auto& all = out.emplace_array();
    each([&](row const& one) { value_to_json(kind, one.key.view(), all.emplace_back(nullptr)); });
}

void last_snapshot::set(frozen_rows all) { state_ = std::make_unique<state>(state{std::move(all)}); }

/// After many changes, it is quicker to begin again.
void last_snapshot::add(bytes_view key) {
    auto& changed = state_->changed;
    auto const most = std::size_t(rows().size()) / 16 + 8;
    changed.emplace_back(key);
    if (changed.size() < 2 * most) return;
    drop_repeated(changed);
    if (changed.size() > most) forget();
}

void last_snapshot::update(row_maker const& make) {
    drop_repeated(state_->changed);
    for (auto const& key : state_->changed) state_->rows.assign(key, make(key));
    state_->changed.clear();
}

} // namespace dunlin
