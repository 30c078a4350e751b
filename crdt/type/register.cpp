// length: every operation of the types that hold one value
#include "register.hpp"
#include "../expiry.hpp"
#include "applying.hpp"
#include <boost/json/value.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cmath>

namespace dunlin {

register_body::register_body(register_body&& other) noexcept
    : field(static_cast<field&&>(other)), change_(other.change_), has_beside_(std::exchange(other.has_beside_, false)),
      at_(other.at_) {
    if (has_beside_)
        beside_ = other.beside_;
    else
        stamp_ = other.stamp_;
    other.stamp_ = shown_stamp();
}

register_body::kept_beside& register_body::make_beside() {
    if (!has_beside_) {
        beside_ = new kept_beside{stamp_, {}, {}};
        has_beside_ = true;
    }
    return *beside_;
}

void register_body::free_beside() {
    std::unique_ptr<kept_beside> gone(beside_);
    stamp_ = gone->stamp;
    has_beside_ = false;
}

std::vector<bytes_view> register_body::values_of(bytes_view shown) const {
    std::vector<bytes_view> all;
    if (holds_nothing()) return all;
    bool near = beside() && beside()->near && !pending();
    all.push_back(near ? bytes_view(beside()->exact) : shown);
    if (beside() && !pending())
        for (auto& l : beside()->losers) all.push_back(l.value);
    std::sort(all.begin(), all.end());
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
}

std::optional<bytes_view> register_body::shown_by_lease() const {
    if (pending() || !beside() || !is_attached()) return std::nullopt;
    auto now = head().up->now_ms(head());
    if (lease_ms(at_, shown_stamp()) > now) return std::nullopt;
    write const* best = nullptr;
    for (auto& l : beside()->losers)
        if (lease_ms(l.at, l.stamp) > now &&
            (!best || std::pair(l.stamp, bytes_view(l.value)) > std::pair(best->stamp, bytes_view(best->value))))
            best = &l;
    return best ? std::optional<bytes_view>(best->value) : std::nullopt;
}

class register_ops final : public type_ops {
    using body = register_body;
    using change = body::change;
    value_access access_;
    register_view view_;

    bool stamped() const { return view_ == register_view::latest || view_ == register_view::presence; }

    static body& at(void* v) { return *static_cast<body*>(v); }
    static body const& at(void const* v) { return *static_cast<body const*>(v); }

    static bool says(body const& x) { return x.change_ == change::written || x.change_ == change::added; }
    static bool settle(body& x, bool said) {
        x.change_ = change::none;
        x.settle();
        return said;
    }
    std::string bytes(void const* v) const {
        if (auto b = at(v).beside(); b && b->near && at(v).change_ == change::none) return b->exact;
        encoder out;
        access_.put(v, out);
        return out.take();
    }
    /// Frees `beside()` if nothing in it is needed.
    static void tidy(body& x) {
        if (x.beside() && x.beside()->losers.empty() && !x.beside()->near) x.drop_beside();
    }
    void show(void* v, dot d, std::uint64_t stamp, bytes_view value) const {
        auto& x = at(v);
        x.at_ = d;
        x.shown_stamp() = stamp;
        bool near = access_.get(v, value) != fit::exact;
        if (near) x.make_beside().exact.assign(value);
        if (x.beside()) x.beside()->near = near;
        if (x.beside() && !near) x.beside()->exact.clear();
    }
    void show_nothing(void* v) const {
        auto& x = at(v);
        x.at_ = dot();
        x.shown_stamp() = 0;
        if (x.beside()) {
            x.beside()->near = false;
            x.beside()->exact.clear();
        }
        access_.get(v, nothing());
    }
    bytes_view nothing() const {
        switch (access_.kind) {
        case 'i':
            return "\x80";
        case 'u':
        case 'b':
            return bytes_view("\0", 1);
        case 'd':
            return bytes_view("\x80\0\0\0\0\0\0\0", 8);
        case 'v':
        case 'a':
            return bytes_view("\0", 1);
        default:
            return {};
        }
    }

public:
    register_ops(value_access const& a, register_view view)
        : type_ops(std::string{char(view), a.kind}, a.size), access_(a), view_(view) {}

    void make(void* v) const override { access_.make(v); }
    void destroy(void* v) const override { access_.destroy(v); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override {
        auto& x = at(v);
        return x.change_ == change::none ? bool(x.at_) : says(x);
    }
    bool vacant(void const* v) const override { return !at(v).at_ && !says(at(v)); }
    bool may_end() const override { return view_ == register_view::expiry || view_ == register_view::presence; }
    std::int64_t deadline_ms(void const* v, deadline_setters* set_by) const override {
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
    bool shows(void const* v, std::int64_t now_ms) const override {
        return live(v) && deadline_ms(v, nullptr) > now_ms;
    }

    bool flush(void* v, delta_writer& f) const override {
        auto& x = at(v);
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
            x.shown_stamp() = std::max(f.stamp, first || seen == ~std::uint64_t(0) ? seen : seen + 1);
            f.out.u(x.shown_stamp() - f.stamp);
        }
        put_own(v, f.out);
        return settle(x, true);
    }
    std::size_t weigh(void const* v) const override {
        auto& x = at(v);
        if (x.change_ == change::none) return 0;
        return 96 + heap_bytes(v) + (x.beside() ? 16 * x.beside()->losers.size() : 0);
    }
    void rollback(void* v) const override { settle(at(v), false); }
    void erase(void* v) const override { access_.reset(v); }
    void collect(void const* v, removal& r) const override {
        if (at(v).at_) r.add(at(v).at_);
        if (auto b = at(v).beside())
            for (auto& l : b->losers) r.add(l.at);
    }

    void check(delta_validator& c) const override {
        auto head = c.in.u();
        if (head == 0) return c.in.fail();
        c.pairs(head / 2);
        if (!(head & 1)) return;
        if (stamped()) c.in.u();
        auto value = cut_value(c.in, access_.kind);
        if (c.in.ok() && !check_bytes(value)) c.in.fail();
    }
    void join_delta(void* v, delta_reader& a) const override {
        auto head = a.in.u();
        auto r = a.pairs(head / 2);
        if (head & 1) r.add(a.at); // the author's older dot; and this one, if a malicious delta names a key twice
        drop(v, r);
        if (!(head & 1)) return;
        std::uint64_t ahead = stamped() ? a.in.u() : 0, stamp = 0;
        if (stamped()) stamp = ahead > ~a.stamp ? ~std::uint64_t(0) : a.stamp + ahead;
        add(v, a.at, stamp, cut_value(a.in, access_.kind));
    }
    void drop(void* v, removal const& r) const override {
        keep(v, [&](dot d) { return !r.covers(d); });
    }
    /// Joins by dots, in linear time: there may be as many writes as writers.
    void join(void* v, void const* other, join_context const& j) const override {
        boost::unordered_flat_set<std::uint64_t> held;
        auto number = [](dot d) { return std::uint64_t(d.slot()) << 44 | d.number(); };
        auto theirs = other ? writes(other) : std::vector<body::write>();
        for (auto& w : theirs) held.insert(number(w.at));
        keep(v, [&](dot d) { return !j.theirs.covers(d) || held.contains(number(d)); });
        std::erase_if(theirs, [&](auto& w) { return j.mine.covers(w.at); });
        if (!theirs.empty()) take(v, std::move(theirs));
    }

    void each_slot(void const* v, slot_set& s) const override {
        auto& x = at(v);
        if (x.at_) s.add(x.at_.slot());
        if (x.beside())
            for (auto& l : x.beside()->losers) s.add(l.at.slot());
    }
    void encode(void const* v, state_writer& s) const override {
        auto& x = at(v);
        std::vector<std::pair<std::uint32_t, body::write const*>> sorted;
        body::write winner;
        if (x.at_) {
            winner = {x.at_, x.shown_stamp(), bytes(v)};
            sorted.emplace_back(s.index(x.at_.slot()), &winner);
        }
        if (x.beside())
            for (auto& l : x.beside()->losers) sorted.emplace_back(s.index(l.at.slot()), &l);
        std::sort(sorted.begin(), sorted.end());
        s.out.u(sorted.size());
        for (auto& [index, w] : sorted) {
            s.name(w->at.slot());
            s.out.u(w->at.number());
            if (stamped()) s.out.u(w->stamp);
            put_value(s.out, access_.kind, w->value);
        }
    }
    void decode(void* v, state_reader& l) const override {
        std::uint64_t after = 0;
        std::vector<body::write> all;
        boost::unordered_flat_set<std::uint32_t> slots;
        for (auto n = l.in.count(3); n && l.in.ok(); --n) {
            auto index = decoder(l.in).u();
            auto d = l.one();
            auto stamp = stamped() ? l.in.u() : 0;
            auto value = cut_value(l.in, access_.kind);
            if (!l.in.ok() || index < after || !check_bytes(value)) return l.in.fail();
            after = index + 1;
            if (!slots.insert(d.slot()).second) return l.in.fail(); // at most one write a writer
            all.push_back({d, stamp, std::string(value)});
        }
        if (l.in.ok() && !all.empty()) take(v, std::move(all));
    }

    void to_json(void const* v, boost::json::value& out) const override {
        if (view_ == register_view::siblings) return all_to_json(v, out.emplace_array());
        if (view_ == register_view::expiry && deadline_ms(v, nullptr) == never_ms) return void(out = nullptr);
        auto other = view_ == register_view::presence ? at(v).shown_by_lease() : std::nullopt;
        if (live(v))
            value_to_json(access_.kind, other ? std::string(*other) : bytes(v), out);
        else
            out = nullptr;
    }
    void apply(applying& a) const override {
        if (view_ == register_view::expiry) return apply_to_expiry(a);
        if (view_ == register_view::presence) {
            a.choose("a presence", {"announce"});
            auto value = argument(a);
            auto& x = at(a.reach());
            write(&x, value);
            if (x.is_attached()) x.head().up->announced(x.head());
            return;
        }
        bool greatest = view_ == register_view::maximum, least = view_ == register_view::minimum;
        auto write_name = greatest ? "raise" : least ? "lower" : access_.join ? "join" : "set";
        auto type = greatest                           ? "a maximum"
                    : least                            ? "a minimum"
                    : access_.join                     ? "a joined value"
                    : view_ == register_view::siblings ? "a value with siblings"
                                                       : "a value";
        if (a.choose(type, {write_name, "reset"}) == 1) {
            a.no_argument();
            return access_.reset(a.reach());
        }
        auto value = argument(a);
        auto v = a.reach();
        if (access_.join)
            access_.join(v, value);
        else if ((!greatest && !least) || exceeds(v, value))
            write(v, value);
    }
    std::size_t heap_bytes(void const* v) const override {
        auto b = at(v).beside();
        std::size_t n = b ? sizeof(*b) + b->exact.capacity() : 0;
        if (b && b->together) n += size();
        if (b)
            for (auto& l : b->losers) n += sizeof(l) + l.value.capacity();
        if (has_length()) {
            auto size = bytes(v).size(); // of a described struct: about the size of its strings
            if (size > 15) n += size + 16;
        }
        return n;
    }

private:
    class old_value final : public undo_step {
        register_ops const& part_;
        void* of_;
        std::string bytes_;

    public:
        old_value(register_ops const& p, void* of) : part_(p), of_(of) {
            encoder out;
            part_.access_.put(of_, out);
            bytes_ = out.take();
        }
        void undo() override { part_.access_.get(of_, bytes_); }
    };
    /// As register_body::write_to, for bytes that the type can hold.
    void write(void* v, bytes_view value) const {
        auto& x = at(v);
        if (x.touch())
            if (auto log = x.undo()) log->push_back(std::make_unique<old_value>(*this, v));
        access_.get(v, value);
        x.change_ = change::written;
    }
    std::string argument(applying const& a) const {
        auto of = hint_of(access_);
        if (!access_.is_declared && has_length() && access_.kind != 's')
            of.like = bytes(a.reach()); // only the present value tells what is in it
        auto list = view_ == register_view::siblings && access_.kind != 'y' ? a.argument().if_array() : nullptr;
        return a.value(access_.kind, list && list->size() == 1 ? list->front() : a.argument(), of); // it shows a list
    }
    /// True if a maximum or minimum takes this value in place of the one that it shows. NaN never.
    bool exceeds(void const* v, bytes_view value) const {
        auto shown = bytes(v);
        bool greatest = view_ == register_view::maximum, empty = at(v).holds_nothing();
        if (access_.kind != 'd') return empty || (greatest ? shown < value : value < shown);
        auto mine = bits_double(decoder(shown).u64()), other = bits_double(decoder(value).u64());
        return empty ? other == other : greatest ? mine < other : other < mine;
    }
    void apply_to_expiry(applying& a) const {
        auto what = a.choose("an expiry", {"set", "after", "keep", "never"});
        if (what == 3) a.no_argument();
        bool ends = what != 3 && !(what == 0 && a.argument().is_null());
        auto ms = ends ? a.integer() : 0;
        if (ms < 0) a.fail(std::to_string(ms) + " is negative: give milliseconds" + (what ? "" : " since 1970"));
        auto& x = *static_cast<expiry*>(a.reach());
        if (!ends)
            x.never();
        else if (what == 0)
            write(&x, a.value('i'));
        else if (what == 1)
            x(std::chrono::milliseconds(ms));
        else
            x.keep(std::chrono::milliseconds(ms));
    }
    /// True if values are encoded with their length. So are those of later kinds.
    bool has_length() const {
        auto k = access_.kind;
        return k != 'i' && k != 'u' && k != 'b' && k != 'd';
    }
    /// Takes out the writes of other writers that a joined value does not contain whole, so that it does not replace
    /// them.
    std::vector<body::write> not_held(body& x, std::uint32_t self) const {
        std::vector<body::write> all;
        auto stays = [&](dot d, bytes_view value) {
            return d.slot() != self && access_.holds && !access_.holds(value);
        };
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
    /// The longest lease of all runs that have announced it.
    static std::int64_t lease_ms(body const& x, deadline_setters* set_by) {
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
    void all_to_json(void const* v, boost::json::array& out) const {
        auto shown = bytes(v);
        for (auto b : at(v).values_of(shown)) value_to_json(access_.kind, b, out.emplace_back(nullptr));
    }
    void put_own(void const* v, encoder& out) const {
        if (!has_length()) return access_.put(v, out);
        out.bytes(bytes(v));
    }
    /// True if the bytes are canonical. A maximum or minimum also refuses NaN, which has no order and would stay for
    /// ever.
    bool check_bytes(bytes_view value) const {
        bool ordered = view_ == register_view::maximum || view_ == register_view::minimum;
        if (ordered && access_.kind == 'd' && value.size() == 8 && std::isnan(bits_double(decoder(value).u64())))
            return false;
        if (view_ == register_view::expiry && decoder(value).i() < 0) return false; // before 1970
        return check_value(access_.kind, value);
    }
    /// True if the register holds this write, or a later one of the same writer.
    static bool later_held(body const& x, dot d) {
        auto as_late = [&](dot mine) { return mine.slot() == d.slot() && mine.number() >= d.number(); };
        if (as_late(x.at_)) return true;
        if (x.beside())
            for (auto& l : x.beside()->losers)
                if (as_late(l.at)) return true;
        return false;
    }
    /// The write with the greatest (stamp, bytes) is shown; in a minimum, the one with the least bytes.
    bool beats(std::uint64_t stamp, bytes_view value, std::uint64_t shown_stamp, bytes_view shown) const {
        if (view_ == register_view::minimum) return value < shown;
        return std::pair(stamp, value) > std::pair(shown_stamp, shown);
    }
    /// Adds one write. A later write of the same writer replaces the earlier one.
    void add(void* v, dot d, std::uint64_t stamp, bytes_view value) const {
        auto& x = at(v);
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
    template <class Keep> void keep(void* v, Keep kept) const {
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
    std::vector<body::write> writes(void const* v) const {
        auto& x = at(v);
        std::vector<body::write> all;
        if (x.beside()) all = x.beside()->losers;
        if (x.at_) all.push_back({x.at_, x.shown_stamp(), bytes(v)});
        return all;
    }
    /// Adds several writes, at most one a writer. Of each writer the later write is kept, and the best of all is shown.
    void take(void* v, std::vector<body::write>&& more) const {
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
};

std::unique_ptr<type_ops const> make_register_ops(value_access const& access, register_view view) {
    return std::make_unique<register_ops>(access, view);
}

} // namespace dunlin
