// States of lists: how they are written, read and joined. list.hpp has the grammar.
#include "bytes/value.hpp"
#include "list_elements.hpp"
#include <algorithm>
#include <tuple>

namespace dunlin {

namespace {
void put(encoder& out, list_version const& v) {
    out.u(v == list_version() ? 0 : v.count + 1);
    if (v != list_version()) out.u(v.stamp);
}
list_version take_version(decoder& in) {
    auto count = in.u();
    if (count == 0) return {};
    list_version v{in.u(), count - 1};
    if (v == list_version() || v.count > list_version::count_max) in.fail(); // an empty version must be a single 0
    return v;
}
} // namespace

/// Returns the records that go into a state, sorted by the names of their elements. Leaves out blank records, which add
/// nothing to their units. For a digest, also leaves out the records of erased elements.
std::vector<list_body::record const*> list_body::elements::sorted(state_writer const& s) const {
    std::vector<std::tuple<std::uint32_t, std::uint64_t, std::uint32_t, record const*>> all;
    for (auto& [unit, r] : records_) {
        if (r->is_blank() || (s.live_only() && r->lives.empty())) continue;
        auto [first, n] = order().name(r->element);
        all.emplace_back(s.index(first.slot()), first.number(), n, r.get());
    }
    std::sort(all.begin(), all.end());
    std::vector<record const*> records;
    for (auto& one : all) records.push_back(std::get<3>(one));
    return records;
}

void list_body::elements::encode(state_writer& s) const {
    whole().encode(s);
    auto const all = sorted(s);
    s.out.u(all.size());
    dot last;
    std::uint32_t near = 0;
    auto id = [&](unit_id x) {
        auto [first, n] = order().name(x);
        if (s.live_only()) {
            s.name(first.slot());
            s.out.u(first.number());
            return s.out.u(n);
        }
        s.out.u(first == last ? 0 : s.index(first.slot()) + 1);
        if (first != last) s.out.u(first.number());
        s.out.i(std::int64_t(n) - near);
        last = first;
        near = n;
    };
    for (auto r : all) {
        // A digest leaves out a field that has only tombstones, because other nodes may have freed them.
        bool has_child = r->child && (s.live_only() ? child->live(r->child_value()) : !child->vacant(r->child_value()));
        id(r->element);
        if (!s.live_only()) {
            s.out.u8(
                std::uint8_t(r->was_moved() * record::moved + (kind != 0) * record::set + has_child * record::changed));
            s.dots(r->lives);
            if (r->was_moved()) {
                id(r->place);
                put(s.out, r->moved_at);
            }
            if (kind) put(s.out, r->set_at);
        }
        if (kind) s.out.bytes(r->value);
        if (has_child) child->encode(r->child_value(), s);
    }
}

void list_body::elements::decode_content(record& r, bool has_child, state_reader& l) {
    if (kind) {
        r.set_at = take_version(l.in);
        r.value = l.in.bytes(value_bytes_max);
        if (!l.in.ok() || !check_value(kind, r.value)) return l.in.fail();
    }
    if (has_child) {
        if (kind) return l.in.fail();
        child->decode(r.make_child(), l);
        if (child->vacant(r.child_value()) && !l.is_copy) l.in.fail();
    }
}

void list_body::elements::decode(state_reader& l) {
    order().decode(l, kind);
    if (++l.depth > depth_max) l.in.fail();
    dot last;
    std::int64_t near = 0;
    auto id = [&]() -> std::optional<unit_id> {
        if (auto index = l.in.u()) {
            auto number = l.in.u();
            if (index > l.slots.size() || number == 0 || number > dot::number_max) l.in.fail();
            auto first = l.in.ok() ? dot(l.slots[index - 1], number) : dot();
            if (first == last) l.in.fail();
            last = first;
        }
        near += l.in.i();
        auto unit =
            near < 0 || near >= body::units_max || !last ? std::nullopt : order().find(last, std::uint32_t(near));
        if (!unit) l.in.fail();
        return unit;
    };
    std::tuple<std::uint64_t, std::uint64_t, std::uint64_t> before;
    for (auto n = l.in.count(4), k = n; k && l.in.ok(); --k) {
        auto element = id();
        bool is_new = element && !records_.contains(key(*element)) && !moved_.contains(key(*element));
        if (!is_new || has_value(*element)) return l.in.fail();
        auto index = std::size_t(std::find(l.slots.begin(), l.slots.end(), last.slot()) - l.slots.begin());
        std::tuple now{std::uint64_t(index), last.number(), std::uint64_t(near)};
        if (k < n && now <= before) return l.in.fail(); // not sorted
        before = now;
        auto how = l.in.u8();
        if (how > 7 || (how & record::set) != (kind ? record::set : 0u)) return l.in.fail();
        auto& r = record_of(*element);
        r.lives = l.dots();
        if (how & record::moved) {
            auto unit = id();
            r.moved_at = take_version(l.in);
            bool is_free = unit && !records_.contains(key(*unit)) && !moved_.contains(key(*unit)) && !has_value(*unit);
            if (!is_free || r.moved_at == list_version()) return l.in.fail();
            place(r, *unit);
        }
        decode_content(r, how & record::changed, l);
        // encode() never writes a blank record, so refuse one. The exception is a copy in memory (is_copy): it skips
        // undeclared fields, which can leave a record blank.
        bool says_something = !r.is_blank() || l.is_copy;
        if (!says_something || !order().is_there(r.place) || order().is_shown(r.place) == r.lives.empty()) l.in.fail();
    }
    --l.depth;
    show_early();
}

bool list_body::elements::decode_values(state_reader& l) {
    auto const content = kind ? sequence::unread_state::content_in(l) : std::nullopt;
    if (!content) return false;
    std::vector<std::optional<std::string>> values;
    for (decoder in(*content); !in.done();) {
        auto& value = values.emplace_back();
        auto const code = in.u(); // 0: a record has the value
        if ((code && !check_value(kind, value.emplace(in.raw(code - 1)))) || !in.ok()) return false;
    }
    listed_ = std::make_shared<decltype(values)>(std::move(values));
    unread_ = sequence::unread_state::rest_of(l);
    return is_listed_ = true;
}

void list_body::elements::read_rest() {
    reading const locked(this);
    if (auto const state = std::exchange(unread_, nullptr)) state->read([this](state_reader& l) { decode(l); });
}

void list_body::elements::join(elements const& other, join_context const& j) {
    copies_.reset();
    order().join(other.whole(), j);
    // The order may have started from a copy of the other one, whose units hold values that are in records here.
    for (auto& [unit, r] : records_)
        if (has_value(r->element)) order().write(r->element, sequence::cell());
    for (auto& [unit, theirs] : other.records_) {
        auto [first, n] = other.order().name(theirs->element);
        auto mine = theirs->is_blank() ? std::nullopt : order().find(first, n);
        if (mine && !moved_.contains(key(*mine))) join_record(record_of(*mine), other, *theirs, j);
    }
    if (child) join_missing_records(other, j);
    std::vector<record*> all;
    for (auto& [unit, r] : records_) all.push_back(r.get());
    for (auto r : all) show_or_hide(*r);
    show_early();
}

/// Joins our records for which the other state has no record, or only a blank one. A state omits the record of an
/// element that was emptied and then erased. So this removes all changes of such an element that the other side has
/// seen.
void list_body::elements::join_missing_records(elements const& other, join_context const& j) {
    for (auto& [unit, r] : records_) {
        auto [first, n] = order().name(r->element);
        auto element = other.order().find(first, n);
        auto theirs = element ? other.records_.find(key(*element)) : other.records_.end();
        if (r->is_blank() || (theirs != other.records_.end() && !theirs->second->is_blank())) continue;
        r->lives.join(nullptr, j.mine, j.theirs);
        // The other side may still show the element, if a crash interrupted an erase that needed several entries. Then
        // the call below is skipped.
        bool stays = element && other.order().is_shown(*element);
        // Hide the element before joining its child. That join may make the record blank, and show_or_hide() ignores
        // blank records.
        if (!stays && order().is_there(r->place)) show_or_hide(*r);
        if (r->child) child->join(r->child_value(), nullptr, j);
    }
}

void list_body::elements::join_record(record& r, elements const& other, record const& theirs, join_context const& j) {
    r.lives.join(&theirs.lives, j.mine, j.theirs);
    if (theirs.was_moved()) {
        auto [first, n] = other.order().name(theirs.place);
        if (auto unit = order().find(first, n); unit && *unit != r.place) raise_place(r, *unit, theirs.moved_at);
    }
    if (kind) raise_value(r, theirs.value, theirs.set_at);
    if (child && (theirs.child || r.child))
        child->join(r.make_child(), theirs.child ? theirs.child_value() : nullptr, j);
}

} // namespace dunlin
