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
