// States of a map. map.hpp has their grammar.
#include "map_ops.hpp"

namespace dunlin {

void map_ops::join(void* v, void const* other, join_context const& j) const {
    auto& x = at(v);
    auto theirs = other ? at(other).rows_.get() : nullptr;
    auto in_theirs = [&](bytes_view key) -> void const* {
        auto q = theirs ? theirs->table_.find(key) : row_none;
        return q == row_none ? nullptr : theirs->value(q);
    };
    if (x.rows_)
        for (auto p = x.rows_->table_.size(); p--;) {
            child_.join(x.rows_->value(p), in_theirs(x.rows_->table_[p].key.view()), j);
            if (x.rows_->resettle(p)) x.rows_->erase(p);
        }
    if (theirs)
        for (std::uint32_t q = 0; q < theirs->table_.size(); ++q) {
            auto key = theirs->table_[q].key.view();
            auto& r = rows_of(x);
            if (r.table_.find(key) != row_none) continue;
            auto p = r.make(key);
            child_.join(r.value(p), theirs->value(q), j);
            if (r.resettle(p)) r.erase(p);
        }
    settle_empty(x);
}

void map_ops::fold(void* v, folded_runs const& d) const {
    trim(at(v), [&](void* child) { child_.fold(child, d); });
}

void map_ops::sweep(void* v, tombstone_walk& w) const {
    trim(at(v), [&](void* child) { child_.sweep(child, w); });
}

/// Which elements with deadlines are shown depends on the time, so snapshots cannot share those.
void map_ops::freeze(void const* from, void* to, owner& refusing) const {
    if (!live(from)) return;
    auto& r = *at(from).rows_;
    if (r.may_end || r.table_.has_alikes() || !r.unknown_.empty()) return copy_field(*this, from, to);
    auto const& all = r.table_.frozen([&](std::uint32_t p) -> std::optional<frozen_rows::row> {
        if (!r.live(p)) return std::nullopt;
        auto const copy = make_element(child_, refusing);
        child_.freeze(r.value(p), copy.get() + 1, refusing);
        return frozen_rows::row{short_bytes(r.table_[p].key.view()), copy.get(), {}, copy};
    });
    rows_of(at(to)).table_.snapshot.set(all);
    at(to).size_ = all.size();
    at(to).set_type_flag(true);
}

void map_ops::each_slot(void const* v, slot_set& s) const {
    if (auto const* const all = at(v).frozen()) all->each([&](auto const& one) { child_.each_slot(one.child + 1, s); });
    if (auto r = at(v).rows_.get())
        for (std::uint32_t p = 0; p < r->table_.size(); ++p) child_.each_slot(r->value(p), s);
}

void map_ops::encode(void const* v, state_writer& s) const {
    if (auto const* const all = at(v).frozen()) {
        s.out.u(all->size());
        return all->each([&](auto const& one) {
            put_value(s.out, key_, one.key.view());
            child_.encode(one.child + 1, s);
        });
    }
    auto r = at(v).rows_.get();
    auto start = s.out.size();
    s.out.u8(0);
    std::uint64_t n = 0;
    if (r)
        for (auto p : r->table_.sorted()) {
            if (s.live_only() ? !child_.live(r->value(p)) : child_.vacant(r->value(p)) || (s.is_copy && !r->shows(p)))
                continue;
            put_value(s.out, key_, r->table_[p].key.view());
            child_.encode(r->value(p), s);
            ++n;
        }
    s.out.patch(start, n);
}

void map_ops::decode(void* v, state_reader& l) const {
    auto& x = at(v);
    auto n = l.in.count(2);
    if (n == 0) return;
    if (++l.depth > depth_max || ephemerals() == ephemerals_in::all) return l.in.fail();
    auto& r = rows_of(x);
    r.is_copy = l.is_copy;
    std::string last;
    for (std::uint64_t k = 0; k < n && l.in.ok(); ++k) {
        auto key = cut_value(l.in, key_);
        if (!l.in.ok() || !check_value(key_, key) || (k && key <= last)) return l.in.fail();
        last.assign(key);
        auto p = r.make(key);
        child_.decode(r.value(p), l);
        if (r.resettle(p)) l.is_copy ? r.erase(p) : l.in.fail();
    }
    --l.depth;
    settle_empty(x);
}

} // namespace dunlin
