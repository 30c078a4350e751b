// Delta reader: how body<Content> checks and joins a delta. body.hpp has the grammar. Only body.cpp includes this.
#pragma once
#include "delta.hpp"

namespace dunlin::sequence {

/// Parses a delta and reports its parts to a visitor v. v.own(first) and v.other(writer, first) get an author of the
/// delta, and return the index to use for it in unit ids. v.next(n) gets the number of the first new unit. v.apply(op)
/// is called for each op.
template <class C> struct body<C>::delta_reader {
    decoder& in;
    std::uint32_t own = none;
    boost::container::small_vector<std::uint32_t, 6> others{};
    std::uint32_t next = 0, near = 0;
    buffer<piece> scratch{};

    unit_id id() {
        auto code = in.u();
        if (code == 0) return edge;
        auto author = code == 1 ? own : code - 2 < others.size() ? others[code - 2] : none;
        if (author == none) in.fail();
        if (!in.ok()) return edge;
        auto n = near + in.i();
        if (n < 0 || n >= units_max) in.fail();
        near = std::uint32_t(n);
        return {author, near};
    }
    void read_op(op& o) {
        auto tag = in.u();
        auto kind = tag & kind_mask, how = tag >> how_shift & kind_mask, units = tag >> op_bits;
        if (kind > op::inserts_erased || units == 0 || units > units_max) return in.fail();
        o.kind = typename op::kind_of(kind);
        o.follows = how == how_follows;
        o.under_right = how == how_under;
        o.what.units = std::uint32_t(units);
        if (kind == op::erases) {
            o.what.first = id();
            if (how || o.what.first == edge || o.what.first.n + units > units_max) in.fail();
            return;
        }
        o.what.first = {own, next};
        next += o.what.units;
        if (own == none || next > units_max) return in.fail();
        o.left = o.follows ? edge : id();
        o.right = o.follows ? edge : id();
        if (how == how_skips)
            for (auto n = in.count(2); n && in.ok(); --n) o.covered.push_back(id());
        if (kind == op::inserts && in.ok()) std::tie(o.content, o.pieces) = take(in, o.what.units, scratch);
    }
    template <class V> void read(V&& v) {
        auto head = in.u();
        auto ops = head >> head_bits;
        if (ops == 0 || ops > in.left()) return in.fail();
        if (head & has_own) own = v.own(in.u());
        if (head & has_others)
            for (auto n = in.count(2); n && in.ok(); --n) {
                auto writer = in.u();
                others.push_back(v.other(writer, in.u()));
            }
        auto from = next;
        if (head & has_inserts) {
            from = near = next = std::uint32_t(std::min<std::uint64_t>(in.u(), units_max));
            v.next(next);
        }
        for (; ops && in.ok(); --ops) {
            op o;
            read_op(o);
            if (in.ok()) v.apply(o);
        }
        if (head & has_inserts && next == from) in.fail();
    }
};

template <class C> void body<C>::check_delta(delta_validator& c, char kind) {
    struct {
        delta_validator& c;
        char kind;
        std::uint32_t authors = 0;
        bool is_new = false, inserts = false;

        std::uint32_t own(std::uint64_t first) {
            is_new = first == 0;
            if (!is_new && !c.may_name(0, first)) c.in.fail();
            return authors++;
        }
        std::uint32_t other(std::uint64_t writer, std::uint64_t first) {
            if (!c.may_name(writer, first)) c.in.fail();
            return authors++;
        }
        void next(std::uint32_t n) {
            inserts = true;
            if (is_new && n > 0) c.in.fail();
        }
        void apply(op const& o) {
            if (o.kind != op::erases && !inserts) c.in.fail();
            if (o.under_right && o.right == edge) c.in.fail();
            if (o.kind == op::inserts && !is_valid(o.content, o.pieces, kind)) c.in.fail();
        }
    } checker{c, kind};
    delta_reader{c.in}.read(checker);
}

template <class C> void body<C>::join_delta(dunlin::delta_reader& a) {
    struct {
        body& of;
        dunlin::delta_reader& a;
        std::uint32_t me = none, begin = none;

        std::uint32_t own(std::uint64_t first) { return me = of.author_of(first ? dot(a.at.slot(), first) : a.at); }
        std::uint32_t other(std::uint64_t writer, std::uint64_t first) {
            return of.author_of(dot(a.slots[writer], first));
        }
        void next(std::uint32_t n) {
            auto& end = of.authors_[me].end;
            // n may be beyond the author's last known unit. The units in between were erased and freed, so skip them.
            if (n >= end) begin = end = n;
        }
        void apply(op& o) {
            if (o.kind != op::erases && begin == none) return;
            if (o.kind == op::erases) {
                auto end = of.authors_[o.what.first.author].end;
                if (o.what.first.n >= end) return; // there is no such unit
                o.what.units = std::min(o.what.units, end - o.what.first.n);
                of.erase_units(o.what);
            } else {
                o.delta = &a;
                of.integrate(o, a.table);
            }
            if (o.kind != op::inserts) of.note_erased(a.at.slot(), {a.at.number(), o.what.first, o.what.units, 0});
        }
    } taker{*this, a};
    is_typing_ = false;
    forget_encoded();
    delta_reader{a.in}.read(taker);
    if (taker.begin == none) return;
    auto& author = authors_[taker.me];
    author.add_batch(a.at.number(), taker.begin, author.end - taker.begin);
}

} // namespace dunlin::sequence
