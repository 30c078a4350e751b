// Deltas of a map. map.hpp has their grammar.
#include "map_ops.hpp"

namespace dunlin {

bool map_ops::flush(void* v, delta_writer& f) const {
    auto& x = at(v);
    if (!x.rows_) return settle(x, false);
    auto& r = *x.rows_;
    auto start = f.out.size();
    removal gone;
    if (r.cleared && !f.erased) collect(v, gone);
    if (f.put_part_of(gone)) return true;
    auto below = f.erased;
    f.erased = below || r.cleared;
    r.cleared = false;
    f.out.u8(0);
    if (!gone.empty()) {
        f.out.u(gone.size());
        f.put(gone);
    }
    std::uint64_t written = 0;
    std::vector<std::uint32_t> vacant;
    std::size_t done = 0;
    for (; done < r.changes.size() && !(written && f.full()); ++done) {
        auto p = r.changes[done];
        written += flush_child(r, p, f);
        if (f.more) break;
        r.table_[p].payload->dirty = 0;
        if (!r.past_.empty()) r.past_.erase(r.table_[p].payload);
        if (r.resettle(p)) vacant.push_back(p);
    }
    f.erased = below;
    f.more = done < r.changes.size();
    drop_positions(r.changes, done);
    // If the changes continue in another entry, do not delete the empty rows yet. Deleting moves other rows, and the
    // positions in `r.changes` would become wrong.
    if (f.more) {
        r.changes.insert(r.changes.end(), vacant.begin(), vacant.end());
        f.out.patch(start, written * 2 + !gone.empty());
        return true;
    }
    r.sweep(vacant);
    if (!written && gone.empty()) {
        f.out.resize(start);
        return settle(x, false);
    }
    f.out.patch(start, written * 2 + !gone.empty());
    return settle(x, true);
}

redo_step map_ops::redo(void const* v) const {
    auto const* const r = at(v).rows_.get();
    std::vector<std::pair<std::string, redo_step>> changes; // by the path of the element
    for (std::size_t k = 0; r && k < r->changes.size(); ++k) {
        auto const p = r->changes[k];
        if (r->was_only_looked_at(p)) continue;
        encoder path;
        path.bytes(r->table_[p].key.view());
        if (!changes.emplace_back(path.take(), child_.redo(r->value(p))).second) return {};
    }
    return [this, clears = r && r->cleared, changes = std::move(changes)](void* to) {
        if (clears) at(to).clear();
        for (auto const& [path, change] : changes) change(at(to).reach_path(child_, path));
    };
}

void map_ops::rollback(void* v) const {
    auto& x = at(v);
    if (x.rows_) {
        auto& r = *x.rows_;
        std::vector<std::uint32_t> vacant;
        for (auto p : r.changes) {
            r.take_past_back(p);
            child_.rollback(r.value(p));
            r.table_[p].payload->dirty = 0;
            if (r.resettle(p)) vacant.push_back(p);
        }
        r.cleared = false;
        drop_positions(r.changes, r.changes.size());
        r.sweep(vacant);
    }
    settle(x, false);
}

std::size_t map_ops::weigh(void const* v) const {
    auto r = at(v).rows_.get();
    std::size_t bytes = 16;
    if (!r || ephemerals() == ephemerals_in::all) return bytes;
    for (auto p : r->changes) bytes += r->table_[p].key.view().size() + 16 + child_.weigh(r->value(p));
    return bytes + (r->cleared ? removal_bytes(*this, v) : 0);
}

void map_ops::collect(void const* v, removal& gone) const {
    if (auto r = at(v).rows_.get())
        for (std::uint32_t p = 0; p < r->table_.size(); ++p) child_.collect(r->value(p), gone);
}

void map_ops::check(delta_validator& c) const {
    auto head = c.in.u();
    if (head == 0 || c.depth >= depth_max || ephemerals() == ephemerals_in::all) return c.in.fail();
    if (head & 1) {
        auto m = c.in.u();
        if (m == 0) return c.in.fail();
        c.pairs(m);
    }
    ++c.depth;
    for (auto n = head / 2; n && c.in.ok(); --n) {
        auto key = cut_value(c.in, key_);
        if (!c.in.ok() || !check_value(key_, key)) return c.in.fail();
        child_.check(c);
    }
    --c.depth;
}

void map_ops::join_delta(void* v, delta_reader& a) const {
    auto& x = at(v);
    auto head = a.in.u();
    if (head & 1) drop(v, a.pairs(a.in.u()));
    auto& r = rows_of(x);
    for (auto n = head / 2; n && a.in.ok(); --n) {
        auto p = r.make(cut_value(a.in, key_));
        child_.join_delta(r.value(p), a);
        if (r.resettle(p)) r.erase(p);
    }
    settle_empty(x);
}

void map_ops::drop(void* v, removal const& gone) const {
    auto& x = at(v);
    if (!x.rows_) return;
    for (auto p = x.rows_->table_.size(); p--;) {
        child_.drop(x.rows_->value(p), gone);
        if (x.rows_->resettle(p)) x.rows_->erase(p);
    }
    settle_empty(x);
}

/// Writes the key and the delta of a child. Returns false if there is nothing to write.
bool map_ops::flush_child(rows& r, std::uint32_t p, delta_writer& f) const {
    if (r.was_only_looked_at(p)) {
        r.take_past_back(p);
        child_.rollback(r.value(p));
    }
    auto before = f.out.size(), here = f.path.size();
    put_value(f.out, key_, r.table_[p].key.view());
    f.more = false;
    if (child_.ephemerals() != ephemerals_in::nothing) f.path.bytes(r.table_[p].key.view());
    bool wrote = child_.flush(r.value(p), f);
    if (!wrote) f.out.resize(before);
    f.path.resize(here);
    return wrote;
}

} // namespace dunlin
