#include "map_ops.hpp"
#include "ephemeral.hpp"
#include "type/applying.hpp"
#include <algorithm>
#include <boost/json/value.hpp>

namespace dunlin {

bool map_ops::shows(void const* v, std::int64_t now_ms) const {
    auto r = at(v).rows_.get();
    if (!r || at(v).frozen() || (!r->may_end && r->unknown_.empty())) return live(v);
    for (std::uint32_t p = 0; p < r->table_.size(); ++p)
        if (r->live(p) && (!r->ends(p) || child_.shows(r->value(p), now_ms))) return true;
    return false;
}

void map_ops::end(void* v, expiry_walk& e) const {
    auto r = at(v).rows_.get();
    if (!r || !(r->may_end || (!e.goes_at_ms && nested())) || !at(v).is_attached()) return;
    for (std::uint32_t p = 0; p < r->table_.size(); ++p) {
        ++e.looked;
        e.set_by.clear();
        auto deadline = child_.deadline_ms(r->value(p), &e.set_by);
        bool by_lease = child_.kind()[0] == 'P';
        if (by_lease && !e.set_by.empty() && e.leases_from_ms > 0) deadline = e.leases_from_ms;
        if (deadline > e.now_ms || !e.goes_at_ms) {
            e.next_ms = std::min(e.next_ms, deadline);
            child_.end(r->value(p), e);
            continue;
        }
        e.expired = e.expired || deadline > e.since_ms;
        auto goes = e.goes_at_ms(deadline, e.set_by, by_lease);
        if (goes <= e.now_ms && has_too_many_writers(child_, r->value(p))) goes = e.now_ms + 60'000;
        if (goes > e.now_ms || e.erased == e.erase_max) {
            e.next_ms = std::min(e.next_ms, goes);
            continue;
        }
        ++e.erased;
        r->change(p);
        child_.erase(r->value(p));
    }
}

bool map_ops::vacant(void const* v) const {
    if (at(v).frozen()) return false;
    auto r = at(v).rows_.get();
    if (!r || ephemerals() != ephemerals_in::some) return !r || ephemerals() == ephemerals_in::all;
    for (std::uint32_t p = 0; p < r->table_.size(); ++p)
        if (!child_.vacant(r->value(p))) return false;
    return true;
}

bool map_ops::holds_ephemeral(void const* v) const {
    auto r = ephemerals() == ephemerals_in::nothing ? nullptr : at(v).rows_.get();
    for (std::uint32_t p = 0; r && p < r->table_.size(); ++p)
        if (child_.holds_ephemeral(r->value(p))) return true;
    return false;
}

ephemeral_ops const* map_ops::ephemeral_at(decoder& below, unsigned depth) const {
    auto key = below.bytes();
    return depth < depth_max && below.ok() && check_value(key_, key) ? child_.ephemeral_at(below, depth + 1) : nullptr;
}

void map_ops::show(void* v, showing const& s) const {
    auto& x = at(v);
    auto key = s.below.bytes();
    auto p = s.value ? rows_of(x).make(key) : x.rows_ ? x.rows_->table_.find(key) : row_none;
    if (p == row_none) return;
    child_.show(x.rows_->value(p), s);
    if (x.rows_->resettle(p)) x.rows_->erase(p);
    settle_empty(x);
}

void map_ops::drop_ephemerals(void* v) const {
    auto r = ephemerals() == ephemerals_in::nothing ? nullptr : at(v).rows_.get();
    for (std::uint32_t p = 0; r && p < r->table_.size(); ++p) {
        if (!child_.holds_ephemeral(r->value(p))) continue;
        r->change(p);
        child_.drop_ephemerals(r->value(p));
    }
}

void map_ops::copy_ephemerals(void const* from, void* to) const {
    auto theirs = at(from).rows_.get();
    for (std::uint32_t q = 0; theirs && q < theirs->table_.size(); ++q) {
        if (!child_.holds_ephemeral(theirs->value(q))) continue;
        auto& r = rows_of(at(to));
        auto p = r.make(theirs->table_[q].key.view());
        child_.copy_ephemerals(theirs->value(q), r.value(p));
        r.resettle(p);
    }
}

bool map_ops::holds_sequence(void const* v) const {
    auto r = at(v).rows_.get();
    for (std::uint32_t p = 0; r && p < r->table_.size(); ++p)
        if (child_.holds_sequence(r->value(p))) return true;
    return false;
}

void map_ops::to_json(void const* v, boost::json::value& out) const {
    auto& o = out.emplace_object();
    auto r = at(v).rows_.get();
    if (!r) return;
    if (auto const* const all = at(v).frozen())
        all->each([&](auto const& one) { child_.to_json(one.child + 1, o[value_to_key(key_, one.key.view())]); });
    for (auto p : r->table_.sorted())
        if (r->shows(p)) child_.to_json(r->value(p), o[value_to_key(key_, r->table_[p].key.view())]);
}

void map_ops::apply(applying& a) const {
    if (!a.at_end()) {
        encoder path;
        path.bytes(a.next_key(key_, key_type_));
        a.go_on([this, path = path.take()](void* v) { return reach(at(v), child_, path); });
        return child_.apply(a);
    }
    if (a.choose("a map", {"erase", "clear"}) == 1) {
        a.no_argument();
        return at(a.reach()).clear();
    }
    auto text = a.argument().if_string();
    // The map may have a key that the program's type cannot hold.
    auto written = text ? a.key(key_, *text) : a.element_as_written(key_, a.argument(), {});
    if (written && at(a.reach()).erase_key(*written)) return;
    auto key = text ? a.key(key_, *text, key_type_) : a.element(key_, a.argument(), hint_of(key_type_));
    at(a.reach()).erase_key(key);
}

std::size_t map_ops::heap_bytes(void const* v) const {
    auto r = at(v).rows_.get();
    if (!r) return 0;
    std::size_t n = sizeof(rows) + r->table_.heap_bytes() + r->changes.capacity() * 4 +
                    (r->order_ ? r->order_.load()->size() * 48 : 0);
    auto const size = r->table_.size();
    n += size * ((sizeof(header) + child_.size() + 8 + 15) / 16 * 16); // malloc adds 8 bytes and rounds up
    if (r->table_.snapshot) n += size * (sizeof(header) + child_.size() + 64);
    // Measures an evenly spread sample of fewer than 512 children, because each child costs a cache miss.
    auto const step = std::max<std::uint32_t>(size / 256, 1);
    std::size_t measured = 0, below = 0;
    for (std::uint32_t p = 0; p < size; p += step) {
        below += child_.heap_bytes(r->value(p));
        ++measured;
    }
    return measured ? n + below * size / measured : n;
}

std::unique_ptr<type_ops const> make_map_ops(char key_kind, type_ops const& child, value_type_test key) {
    return std::make_unique<map_ops>(key_kind, child, key);
}

} // namespace dunlin
