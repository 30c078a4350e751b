#include "register_ops.hpp"
#include "kept_members.hpp"
#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cmath>

namespace dunlin {

constexpr std::uint64_t stamp_of_yielding = ~std::uint64_t(0); // as a difference in a delta

std::string register_ops::keeping_members(void const* v, bytes_view value, logical_type const* as) const {
    encoder room;
    if (view_ != register_view::latest || !live(v) || is_borrowed(at(v))) return std::string(value);
    return with_kept_members(access_.kind, bytes(v, room), value, as);
}

std::int64_t register_ops::deadline_ms(void const* v, deadline_setters* set_by) const {
    if (!may_end() || !live(v)) return never_ms;
    if (view_ == register_view::presence) return lease_ms(at(v), set_by);
    auto shown = bytes(v);
    if (set_by) {
        set_by->push_back(at(v).at_);
        if (auto b = at(v).beside())
            for (auto& l : b->losers)
                if (l.value == shown) set_by->push_back(l.at);
    }
    return decoder(shown).i();
}

bool register_ops::shows(void const* v, std::int64_t now_ms) const {
    return live(v) && deadline_ms(v, nullptr) > now_ms;
}

void register_ops::sweep(void* v, tombstone_walk& w) const {
    if (w.frees_erased_elements && view_ == register_view::latest && has_concurrent_writes(v))
        w.with_losers.push_back(&at(v));
}

/// To write the shown value again would beat a concurrent assignment.
void register_ops::drop_losers(body& x) {
    x.touch();
    x.change_ = change::loses_losers;
}

bool register_ops::flush(void* v, delta_writer& f) const {
    auto& x = at(v);
    if (x.change_ == change::loses_losers) {
        removal r;
        for (auto const& l : std::exchange(x.make_beside().losers, {})) r.add(l.at);
        f.out.u(r.size() * 2);
        f.put(r);
        return settle(x, true);
    }
    bool written = says(x);
    if (x.change_ == change::none || (!written && !x.at_)) return settle(x, false);
    removal r;
    bool first = !x.at_;
    auto seen = first ? 0 : x.shown_stamp();
    auto replaces = [&](dot d) {
        if (!f.erased && !(written && d.slot() == f.self())) r.add(d);
    };
    auto stay = f.erased || x.change_ != change::added ? std::vector<body::write>() : not_held(x, f.self());
    if (x.at_) replaces(x.at_);
    if (x.beside())
        for (auto& l : x.beside()->losers) {
            replaces(l.at);
            seen = std::max(seen, l.stamp);
        }
    auto const least = x.beside() ? std::max(x.beside()->least_stamp, f.stamp) : f.stamp;
    bool const is_yielding = yields(v);
    std::string whole; // with the members that the type of this program lacks
    if (auto const* const kept = x.beside(); kept && kept->near && !kept->is_borrowed && written && !f.erased)
        if (encoder room; view_ == register_view::latest && has_length() && access_.kind != 's')
            if (auto const own = face_bytes(v, room);
                (whole = with_kept_members(access_.kind, kept->exact, own)) == own)
                whole.clear();
    x.drop_beside();
    if (!stay.empty()) x.make_beside().losers = std::move(stay);
    if (!written) {
        show_nothing(v);
        if (!r.empty()) {
            f.out.u(r.size() * 2);
            f.put(r);
        }
        return settle(x, !r.empty());
    }
    f.out.u(r.size() * 2 + 1);
    f.put(r);
    x.at_ = f.at;
    if (stamped()) {
        x.shown_stamp() = is_yielding ? 0 : std::max(least, first || seen == ~std::uint64_t(0) ? seen : seen + 1);
        f.out.u(is_yielding && f.stamp ? stamp_of_yielding : x.shown_stamp() - f.stamp);
    }
    if (!whole.empty()) {
        x.make_beside().exact = std::move(whole);
        x.beside()->near = true;
        x.change_ = change::none;
    }
    put_own(v, f.out);
    return settle(x, true);
}

std::size_t register_ops::weigh(void const* v) const {
    auto& x = at(v);
    if (x.change_ == change::none) return 0;
    return 96 + heap_bytes(v) + (x.beside() ? 16 * x.beside()->losers.size() : 0);
}

void register_ops::borrow(void* v, std::optional<std::string> const& value) const {
    auto own = bytes(v);
    auto& kept = at(v).make_beside();
    kept.exact = std::move(own);
    kept.near = kept.is_borrowed = true;
    access_.get(v, value ? *value : default_);
}

void register_ops::give_back(void* v) const {
    auto& x = at(v);
    if (!is_borrowed(x)) return;
    x.at_ ? show(v, x.at_, x.shown_stamp(), bytes(v)) : show_nothing(v);
    tidy(x);
}

void register_ops::collect(void const* v, removal& r) const {
    if (at(v).at_) r.add(at(v).at_);
    if (auto b = at(v).beside())
        for (auto& l : b->losers) r.add(l.at);
}

void register_ops::check(delta_validator& c) const {
    auto head = c.in.u();
    if (head == 0) return c.in.fail();
    c.pairs(head / 2);
    if (!(head & 1)) return;
    if (stamped()) c.in.u();
    auto value = cut_value(c.in, access_.kind);
    if (c.in.ok() && !check_bytes(value)) c.in.fail();
}

void register_ops::join_delta(void* v, delta_reader& a) const {
    auto head = a.in.u();
    auto r = a.pairs(head / 2);
    // A write replaces its author's older write, so add the delta's own dot to the removal. That also covers a write of
    // this same entry, which exists if a malicious delta has the same map key twice.
    if (head & 1) r.add(a.at);
    drop(v, r);
    if (!(head & 1)) return;
    std::uint64_t ahead = stamped() ? a.in.u() : 0, stamp = 0;
    bool const is_yielding = ahead == stamp_of_yielding && a.stamp;
    if (stamped() && !is_yielding) stamp = ahead > ~a.stamp ? ~std::uint64_t(0) : a.stamp + ahead;
    add(v, a.at, stamp, cut_value(a.in, access_.kind));
}

void register_ops::drop(void* v, removal const& r) const {
    keep(v, [&](dot d) { return !r.covers(d); });
}

/// Keeps each write that both sides hold, or that the other side has not seen yet. A hash set makes this take linear
/// time, which matters because there may be as many writes as writers.
void register_ops::join(void* v, void const* other, join_context const& j) const {
    boost::unordered_flat_set<std::uint64_t> held;
    auto number = [](dot d) { return std::uint64_t(d.slot()) << 44 | d.number(); };
    auto theirs = other ? writes(other) : std::vector<body::write>();
    for (auto& w : theirs) held.insert(number(w.at));
    keep(v, [&](dot d) { return !j.theirs.covers(d) || held.contains(number(d)); });
    std::erase_if(theirs, [&](auto& w) { return j.mine.covers(w.at); });
    if (!theirs.empty()) take(v, std::move(theirs));
}

void register_ops::each_slot(void const* v, slot_set& s) const {
    auto& x = at(v);
    if (x.at_) s.add(x.at_.slot());
    if (x.beside())
        for (auto& l : x.beside()->losers) s.add(l.at.slot());
}

void register_ops::encode(void const* v, state_writer& s) const {
    struct numbered_write {
        std::uint32_t index;
        dot at;
        std::uint64_t stamp;
        bytes_view value;
    };
    auto& x = at(v);
    boost::container::small_vector<numbered_write, 1> sorted;
    encoder room;
    if (x.at_) sorted.push_back({s.index(x.at_.slot()), x.at_, x.shown_stamp(), bytes(v, room)});
    if (x.beside()) {
        for (auto& l : x.beside()->losers) sorted.push_back({s.index(l.at.slot()), l.at, l.stamp, l.value});
        std::ranges::sort(sorted, {}, &numbered_write::index);
    }
    s.out.u(sorted.size());
    for (auto const& w : sorted) {
        s.name(w.at.slot());
        s.out.u(w.at.number());
        if (stamped()) s.out.u(w.stamp);
        put_value(s.out, access_.kind, w.value);
    }
}

void register_ops::decode(void* v, state_reader& l) const {
    std::uint64_t after = 0;
    std::vector<body::write> all;
    boost::unordered_flat_set<std::uint32_t> slots;
    auto const count = l.in.count(3);
    for (auto n = count; n && l.in.ok(); --n) {
        auto index = decoder(l.in).u();
        auto d = l.one();
        auto stamp = stamped() ? l.in.u() : 0;
        auto value = cut_value(l.in, access_.kind);
        if (!l.in.ok() || index < after || !check_bytes(value)) return l.in.fail();
        if (count == 1) { // nearly always, and then there is nothing to choose
            add(v, d, stamp, value);
            break;
        }
        after = index + 1;
        if (!slots.insert(d.slot()).second) return l.in.fail(); // at most one write for each writer
        all.push_back({d, stamp, std::string(value)});
    }
    if (l.in.ok() && !all.empty()) take(v, std::move(all));
    if (l.is_copy && access_.read) access_.read(v); // later, several threads may read it
}

void register_ops::freeze(void const* from, void* to, owner& refusing) const {
    if (at(from).beside() || !access_.copy) {
        type_ops::freeze(from, to, refusing);
        // A snapshot knows no leases, so it gets the value that they select now.
        if (auto const shown = view_ == register_view::presence ? at(from).shown_by_lease() : std::nullopt)
            access_.get(to, *shown);
        return;
    }
    at(to).at_ = at(from).at_;
    at(to).shown_stamp() = at(from).shown_stamp();
    access_.copy(from, to);
}

std::size_t register_ops::heap_bytes(void const* v) const {
    auto b = at(v).beside();
    std::size_t n = b ? sizeof(*b) + b->exact.capacity() : 0;
    if (b && b->together) n += size();
    if (b)
        for (auto& l : b->losers) n += sizeof(l) + l.value.capacity();
    if (has_length()) {
        encoder room;
        auto size = bytes(v, room).size(); // assume that a value takes about as much heap as its encoding
        if (size > 15) n += size + 16;
    }
    return n;
}

/// For `joined`: removes and returns the writes of other writers that this program could not decode completely. The
/// write that this turn makes does not include their data, so it must not replace them.
std::vector<register_body::write> register_ops::not_held(body& x, std::uint32_t self) const {
    std::vector<body::write> all;
    auto stays = [&](dot d, bytes_view value) { return d.slot() != self && access_.holds && !access_.holds(value); };
    if (!x.beside()) return all;
    for (auto& l : x.beside()->losers)
        if (stays(l.at, l.value)) {
            all.push_back({l.at, l.stamp, std::move(l.value)});
            l.at = dot();
        }
    std::erase_if(x.beside()->losers, [](auto& l) { return !l.at; });
    if (x.at_ && x.beside()->near && stays(x.at_, x.beside()->exact)) {
        all.push_back({x.at_, x.shown_stamp(), std::move(x.beside()->exact)});
        x.at_ = dot();
    }
    return all;
}

/// The latest end of a lease among all runs that have announced this presence.
inline std::int64_t register_ops::lease_ms(body const& x, deadline_setters* set_by) {
    if (x.pending()) return never_ms;
    auto longest = x.at_;
    auto until = x.lease_ms(x.at_, x.shown_stamp());
    if (x.beside())
        for (auto& l : x.beside()->losers)
            if (auto t = x.lease_ms(l.at, l.stamp); t > until) {
                until = t;
                longest = l.at;
            }
    if (set_by) set_by->push_back(longest);
    return until;
}

/// True if the bytes are canonical. A maximum or minimum also refuses NaN, which has no order and would stay for
/// ever.
bool register_ops::check_bytes(bytes_view value) const {
    bool ordered = view_ == register_view::maximum || view_ == register_view::minimum;
    if (ordered && access_.kind == 'd' && value.size() == 8 && std::isnan(bits_double(decoder(value).u64())))
        return false;
    if (view_ == register_view::expiry && decoder(value).i() < 0) return false; // a deadline before 1970 is invalid
    return check_value(access_.kind, value);
}

/// Adds one write. A later write of the same writer replaces the earlier one.
void register_ops::add(void* v, dot d, std::uint64_t stamp, bytes_view value) const {
    auto& x = at(v);
    if (!x.at_ && !x.beside()) return show(v, d, stamp, value);
    if (later_held(x, d)) return;
    keep(v, [&](dot other) { return other.slot() != d.slot(); });
    if (!x.at_) return show(v, d, stamp, value);
    auto mine = bytes(v);
    if (beats(stamp, value, x.shown_stamp(), mine)) {
        x.make_beside().losers.push_back({x.at_, x.shown_stamp(), std::move(mine)});
        show(v, d, stamp, value);
    } else
        x.make_beside().losers.push_back({d, stamp, std::string(value)});
}

template <class Keep> void register_ops::keep(void* v, Keep kept) const {
    auto& x = at(v);
    if (x.beside()) {
        x.beside()->together.reset();
        std::erase_if(x.beside()->losers, [&](auto& l) { return !kept(l.at); });
    }
    if (x.at_ && !kept(x.at_)) {
        std::vector<body::write> left;
        if (x.beside()) left.swap(x.beside()->losers);
        show_nothing(v);
        if (!left.empty()) take(v, std::move(left));
    }
    tidy(x);
}

/// A copy of all writes that are kept.
std::vector<register_body::write> register_ops::writes(void const* v) const {
    auto& x = at(v);
    std::vector<body::write> all;
    if (x.beside()) all = x.beside()->losers;
    if (x.at_) all.push_back({x.at_, x.shown_stamp(), bytes(v)});
    return all;
}

/// Adds several writes, at most one per writer. Keeps the later write of each writer, and shows the write that wins
/// over all others (see `beats`).
void register_ops::take(void* v, std::vector<body::write>&& more) const {
    auto& x = at(v);
    boost::unordered_flat_map<std::uint32_t, std::size_t> by_slot;
    auto all = writes(v);
    for (std::size_t k = 0; k < all.size(); ++k) by_slot.emplace(all[k].at.slot(), k);
    for (auto& w : more) {
        auto [it, fresh] = by_slot.emplace(w.at.slot(), all.size());
        if (fresh)
            all.push_back(std::move(w));
        else if (all[it->second].at.number() < w.at.number())
            all[it->second] = std::move(w);
    }
    auto best = std::max_element(all.begin(), all.end(),
                                 [&](auto& a, auto& b) { return beats(b.stamp, b.value, a.stamp, a.value); });
    std::swap(*best, all.back());
    auto shown = std::move(all.back());
    all.pop_back();
    if (x.beside()) x.beside()->together.reset();
    if (!all.empty())
        x.make_beside().losers = std::move(all);
    else if (x.beside())
        x.beside()->losers.clear();
    show(v, shown.at, shown.stamp, shown.value);
    tidy(x);
}

std::unique_ptr<type_ops const> make_register_ops(value_access const& access, register_view view) {
    return std::make_unique<register_ops>(access, view);
}

std::unique_ptr<type_ops const> make_register_ops(value_access const& access, register_view view,
                                                  std::string default_value) {
    return std::make_unique<register_ops>(access, view, std::move(default_value));
}

type_ops const& with_constructor(type_ops const& base, void (*make)(void* at)) {
    auto const& of = static_cast<register_ops const&>(base);
    if (of.may_end()) return of; // it has no value that rules could check
    auto access = of.access_;
    access.make = make;
    return *new register_ops(access, of.view_, of.default_);
}

redo_step register_ops::redo(void const* v) const {
    return [this, how = at(v).change_, value = says(at(v)) ? bytes(v) : std::string()](void* to) {
        if (how == change::none) return;
        how == change::erased ? erase(to) : write(to, value);
        at(to).change_ = how;
    };
}

} // namespace dunlin
