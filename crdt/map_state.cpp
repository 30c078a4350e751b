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

/// True if an element of this type has collections whose own elements may expire.
static bool may_end_inside(type_ops const& element) {
    auto const is_collection = [](type_ops const& type) { return type.kind()[0] == 'M' || type.kind()[0] == 'L'; };
    if (element.nested() != &element) return element.may_end() && is_collection(element);
    return std::ranges::any_of(element.nested()->members(), [](auto const& m) { return may_end_inside(*m.type); });
}

frozen_rows map_ops::freeze_rows(rows& r, owner& refusing) const {
    return r.table_.frozen([&](std::uint32_t p) -> std::optional<frozen_rows::row> {
        if (!r.live(p)) return std::nullopt;
        auto const copy = make_element(child_, refusing);
        child_.freeze(r.value(p), copy.get() + 1, refusing);
        return frozen_rows::row{short_bytes(r.table_[p].key.view()), copy.get(), {}, copy};
    });
}

/// The clock does not know the deadlines inside an element. So such elements are copied for each snapshot, and only
/// their own maps are shared.
frozen_rows map_ops::freeze_timed_rows(rows& r, owner& refusing) const {
    auto const now = r.now_ms();
    auto const lease_ms = [&](std::uint32_t writer, std::uint64_t stamp) { return r.lease_ms(writer, stamp); };
    if (!r.table_.snapshot || !r.clock->advance_to(now, lease_ms)) {
        r.table_.snapshot.forget();
        r.clock = std::make_shared<map_clock>(refusing, now);
    }
    r.clock->is_copying = true;
    auto all = r.table_.frozen([&](std::uint32_t p) -> std::optional<frozen_rows::row> {
        if (!r.live(p) || !child_.shows(r.value(p), now)) return std::nullopt;
        r.clock->note_deadline(child_.deadline_ms(r.value(p)));
        auto const copy = make_element(child_, *r.clock);
        child_.freeze(r.value(p), copy.get() + 1, refusing);
        auto const both = std::make_shared<std::pair<std::shared_ptr<owner>, std::shared_ptr<header>>>(r.clock, copy);
        return frozen_rows::row{short_bytes(r.table_[p].key.view()), copy.get(), {}, both};
    });
    r.clock->is_copying = false;
    if (may_end_inside(child_)) r.table_.snapshot.forget();
    return all;
}

void map_ops::freeze(void const* from, void* to, owner& refusing) const {
    if (!live(from)) return;
    auto& r = *at(from).rows_;
    if (r.table_.has_alikes() || !r.unknown_.empty()) return copy_field(*this, from, to);
    auto const all = r.may_end && !at(from).frozen() ? freeze_timed_rows(r, refusing) : freeze_rows(r, refusing);
    if (all.size() == 0) return;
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
