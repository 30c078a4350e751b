// Deltas of lists. list.hpp has the grammar.
#include "bytes/value.hpp"
#include "list_elements.hpp"
#include <algorithm>

namespace dunlin {

// ---- writing --------------------------------------------------------------------------------------------------------

struct list_body::elements::id_writer {
    body const& order;
    delta_writer& f;
    dot last{};
    std::uint32_t near = 0;

    void put(unit_id x) {
        auto [first, n] = order.name(x);
        if (first == last) {
            f.out.u(0);
        } else {
            f.out.u(f.table.index(first.slot()) + 1);
            f.out.u(first == f.at ? 0 : first.number());
            last = first;
        }
        f.out.i(std::int64_t(n) - near);
        near = n;
    }
    void put(list_version const& v) {
        f.out.u(v == list_version() ? 0 : v.count + 1);
        if (v != list_version()) f.out.i(std::int64_t(f.stamp - v.stamp));
    }
};

/// Every delta of a turn repeats `seen_`, the dots that the turn's erases and moves remove. If `seen_` names too many
/// writers, this function first sends a part of it in a separate delta, which lists only the erased elements that lose
/// those dots. Returns false, and writes nothing, if `seen_` is small enough.
bool list_body::elements::flush_part_of_seen(delta_writer& f) {
    // An entry may name only so many writers. `seen_` may use half of them; the ids of the elements need the rest.
    auto const most = std::max<std::size_t>(f.full_at_writers / 2, 1);
    // A sweep marks the elements that it changes as ended (write_change), so a delta with them must remove no dots.
    bool alone =
        f.is_sweep && std::any_of(steps.begin(), steps.end(), [](auto& s) { return !(s.of->marks & record::ended); });
    for (; seen_.size() > (alone ? 0 : most); seen_.drop_first(std::min(most, seen_.size()))) {
        removal part;
        std::for_each_n(seen_.begin(), std::min(most, seen_.size()), [&](dot d) { part.add(d); });
        std::vector<record*> erased;
        for (auto& s : steps) {
            bool loses_any = false;
            s.of->lives.each([&](dot d) { loses_any |= part.covers(d); });
            if (loses_any && s.of->marks & record::ended) erased.push_back(s.of);
        }
        if (erased.empty()) continue;
        write_ends(erased, part, f);
        return f.more = true;
    }
    return false;
}

/// Writes one piece of an erase that names too many writers for one delta. `part` has some of the dots in `seen_`. The
/// delta removes these dots from the `erased` elements. It lists as many elements as fit into the entry.
void list_body::elements::write_ends(std::span<record* const> erased, removal const& part, delta_writer& f) {
    auto start = f.out.size();
    f.out.u8(0);
    f.out.u(part.size());
    f.put(part);
    id_writer ids{order(), f};
    std::size_t n = 0;
    for (; n < erased.size() && (n == 0 || !f.full()); ++n) {
        ids.put(erased[n]->element);
        f.out.u8(record::ended);
        erased[n]->lives.drop(part);
    }
    f.out.patch(start, n * 4 + 1);
}

bool list_body::elements::flush(delta_writer& f) {
    f.more = false;
    if (flush_part_of_seen(f)) return true;
    auto start = f.out.size();
    f.out.u8(0);
    bool removes = !seen_.empty();
    if (removes) {
        f.out.u(seen_.size());
        f.put(seen_);
    }
    // f.erased tells a field that an erase of its container already names the removed dots. A list always names what it
    // removes in its own delta, so the flag is cleared while the list is written.
    auto above = std::exchange(f.erased, false);
    if (order().has_changed() && order().is_undone()) changing().order().rollback();
    bool edits = order().flush(f);
    if (next_entry && (order().own_first_entry() || !f.more))
        *std::exchange(next_entry, {}) = order().own_first_entry();
    auto changes = f.more ? 0 : write_changes(f, edits);
    f.erased = above;
    bool written = edits || changes;
    if (written)
        f.out.patch(start, changes * 4 + edits * 2 + removes);
    else
        f.out.resize(start);
    if (!f.more) end_turn();
    return written;
}

std::uint64_t list_body::elements::write_changes(delta_writer& f, bool written) {
    id_writer ids{order(), f};
    std::uint64_t n = 0;
    for (; written_ < steps.size(); ++written_) {
        f.more = (written || n) && f.full();
        if (f.more) break;
        n += write_change(steps[written_], ids, f);
        if (f.more) break;
    }
    return n;
}

/// Returns false, and writes nothing, if the record has no change to send.
bool list_body::elements::write_change(step& s, id_writer& ids, delta_writer& f) {
    auto& r = *s.of;
    bool has_ended = r.marks & record::ended;
    if (has_ended && r.marks & record::fresh) return false;
    // If the element was erased, a move or a set of this turn is not sent.
    if (has_ended) {
        r.marks &= ~unsigned(record::moved | record::set);
        place(r, s.place);
        r.value = s.value;
    }
    auto const start = f.out.size();
    auto const last = ids.last;
    auto const near = ids.near;
    ids.put(r.element);
    auto const at = f.out.size();
    f.out.u8(0);
    auto how = r.marks & (record::moved | record::set | record::ended);
    if (how & record::moved) {
        r.moved_at = s.moved_at.next(f.stamp);
        ids.put(r.place);
        ids.put(r.moved_at);
        // A move also sends the value: it brings the element back on a node that has erased it and freed the value.
        if (kind) how |= record::set;
    }
    if (how & record::set) {
        if (r.marks & record::set) r.set_at = s.set_at.next(f.stamp);
        ids.put(r.set_at);
        f.out.bytes(r.value);
    }
    // If the change continues in another entry, that entry must not repeat the move or the set.
    r.marks &= ~unsigned(record::moved | record::set);
    if (r.marks & record::changed) {
        if (flush_child(r, f)) how |= record::changed;
        if (!f.more) r.child->dirty = 0;
    }
    if (how == 0 || (how == record::ended && s.place == r.element)) {
        f.out.resize(start);
        ids.last = last;
        ids.near = near;
        return false;
    }
    // A sweep must not keep the element alive. `ended` without dots to remove leaves `lives` as it is.
    if (f.is_sweep) how |= record::ended;
    f.out.buffer()[at] = char(how);
    if (!(how & record::ended)) r.lives.put(f.at);
    return true;
}

/// Ends the turn. A node that receives the erase of an element's first unit removes the dots in `seen_` from the
/// element's `lives` (drop_seen). This function does the same here, and deletes records that no other node has.
void list_body::elements::end_turn() {
    for (auto& s : steps) {
        auto& r = *s.of;
        bool has_ended = r.marks & record::ended;
        if (has_ended && (r.marks & record::fresh || (kind && s.is_new))) {
            drop(r);
            continue;
        }
        if (has_ended || (s.place == r.element && r.was_moved())) r.lives.drop(seen_);
        note_for_snapshots(r);
        r.marks = 0;
    }
    steps.clear();
    seen_ = {};
    written_ = 0;
}

// ---- reading --------------------------------------------------------------------------------------------------------

void list_body::elements::check_delta(delta_validator& c, char kind, type_ops const* child) {
    auto head = c.in.u();
    if (head < 2 || c.depth >= depth_max) return c.in.fail();
    if (head & 1) {
        auto m = c.in.u();
        if (m == 0) return c.in.fail();
        c.pairs(m);
    }
    if (head & 2) body::check_delta(c, kind);
    std::uint64_t last = 0; // the writer of the previous id, plus 1; 0: there was no id yet
    auto id = [&] {
        auto writer = c.in.u();
        auto number = writer ? c.in.u() : 0;
        if (writer ? !(number ? c.may_name(writer - 1, number) : writer == 1) : !last) c.in.fail();
        if (writer) last = writer;
        c.in.i();
    };
    auto version = [&] {
        auto count = c.in.u();
        if (count > list_version::count_max + 1) c.in.fail();
        if (count) c.in.i();
    };
    ++c.depth;
    for (auto n = head / 4; n && c.in.ok(); --n) {
        id();
        unsigned how = c.in.u8();
        bool is_known = kind ? how == record::set || how == (record::set | record::moved) || how == record::ended
                        : how & record::ended ? (how & ~unsigned(record::changed)) == record::ended
                                              : how && (how & ~unsigned(record::changed | record::moved)) == 0;
        if (!is_known) return c.in.fail();
        if (how & record::moved) {
            id();
            if (last != 1) return c.in.fail(); // the new unit must be one that the author has inserted
            version();
        }
        if (how & record::set) {
            version();
            auto value = c.in.bytes(value_bytes_max);
            if (!c.in.ok() || !check_value(kind, value)) return c.in.fail();
        }
        if (how & record::changed) child->check(c);
    }
    --c.depth;
}

struct list_body::elements::id_reader {
    body const& order;
    delta_reader& a;
    dot last{};
    std::int64_t near = 0;

    std::optional<unit_id> unit() {
        if (auto writer = a.in.u()) {
            auto number = a.in.u();
            last = number ? dot(a.slots[writer - 1], number) : a.at;
        }
        near += a.in.i();
        if (near < 0 || near >= body::units_max) return {};
        return order.find(last, std::uint32_t(near));
    }
    list_version version() {
        auto count = a.in.u();
        if (count == 0) return {};
        return {a.stamp - std::uint64_t(a.in.i()), count - 1};
    }
};

void list_body::elements::join_delta(delta_reader& a) {
    auto head = a.in.u();
    removal seen;
    if (head & 1) seen = a.pairs(a.in.u());
    std::vector<record*> changed;
    if (head & 2) {
        std::vector<sequence::range> erased;
        if (!records_.empty()) order().tell_erased(&erased);
        order().join_delta(a);
        order().tell_erased(nullptr);
        for (auto& r : erased) drop_seen(r, seen, changed);
    }
    id_reader ids{order(), a};
    for (auto n = head / 4; n && a.in.ok(); --n) {
        auto unit = ids.unit();
        unsigned how = a.in.u8();
        bool is_known = unit && !moved_.contains(key(*unit)) && (how != record::ended || records_.contains(key(*unit)));
        // If no node can refer to the element any more, its change is read into this dummy record and discarded.
        record unused(*this, sequence::edge);
        auto& r = is_known ? record_of(*unit) : unused;
        join_change(ids, r, how, seen);
        if (is_known) changed.push_back(&r);
    }
    std::sort(changed.begin(), changed.end());
    changed.erase(std::unique(changed.begin(), changed.end()), changed.end());
    for (auto r : changed) show_or_hide(*r);
    if (head & 2) show_early(a.at.slot());
}

/// Updates the records after a delta has erased a range of units. If an element's first unit is in the range, removes
/// the dots in `seen` from its `lives`, and adds its record to `changed`. Also adds the records of elements that were
/// moved to a unit in the range, so that the caller shows them again if they are still alive.
void list_body::elements::drop_seen(sequence::range const& erased, removal const& seen, std::vector<record*>& changed) {
    auto drop = [&](record& r) {
        r.lives.drop(seen);
        changed.push_back(&r);
    };
    auto [author, n] = erased.first;
    auto is_in = [&](unit_id x) { return x.author == author && x.n - n < erased.units; };
    if (erased.units > records_.size()) {
        for (auto& [unit, r] : records_)
            if (is_in(r->element))
                drop(*r);
            else if (is_in(r->place))
                changed.push_back(r.get());
        return;
    }
    for (std::uint32_t k = 0; k < erased.units; ++k) {
        if (auto it = records_.find(key({author, n + k})); it != records_.end()) drop(*it->second);
        if (auto it = moved_.find(key({author, n + k})); it != moved_.end()) changed.push_back(it->second);
    }
}

void list_body::elements::join_change(id_reader& ids, record& r, unsigned how, removal const& seen) {
    auto& a = ids.a;
    if (how & record::ended)
        r.lives.drop(seen);
    else
        r.lives.put(a.at);
    if (how & record::moved) {
        auto unit = ids.unit();
        auto at = ids.version();
        if (unit && r.element != sequence::edge) raise_place(r, *unit, at);
    }
    if (how & record::set) {
        auto at = ids.version();
        raise_value(r, a.in.bytes(), at);
    }
    if (how & record::changed) child->join_delta(r.make_child(), a);
}

/// Joins a move to `unit` with the element's current place. The move with the later version wins. If the versions are
/// equal, the place that comes first in the list wins.
void list_body::elements::raise_place(record& r, unit_id unit, list_version at) {
    bool is_free = !records_.contains(key(unit)) && !moved_.contains(key(unit)) && !has_value(unit);
    if (!is_free || !order().is_there(unit) || at == list_version())
        return; // only a malicious delta names such a place
    bool wins = at != r.moved_at ? at > r.moved_at : !order().is_there(r.place) || order().is_before(unit, r.place);
    auto other = wins ? r.place : unit;
    if (order().is_shown(other)) order().hide(other);
    if (!wins) return;
    place(r, unit);
    r.moved_at = at;
}

void list_body::elements::raise_value(record& r, bytes_view value, list_version at) {
    if (at < r.set_at || (at == r.set_at && value <= r.value)) return;
    r.value = value;
    r.set_at = at;
}

} // namespace dunlin
