// Earlier state: how body<Content> reads the first form of a state, which no program writes any more. Only body.cpp
// includes this.
//
// This form differs from the present one in the following rules. state.hpp has all other rules.
//   state      := bytes content | u a, a x author | u s, s x v {4 * units + state} | runs | s x w {n}
//                 | a x starts | a x insertions | a x batches | u e, e x erased
//   runs       := {u author, u spans} until each span has an author
//   batches    := u k, k x {v number, v n, v units}
//   obsolete, fresh := u k | k x v number | k x u author | k x w n | k x v {4 * units + step + 1}
// The n of a span is written as the difference from the end of the author's previous span. In a batch or an erasure,
// `number` and `n` are differences from the previous batch or erasure.
#pragma once
#include "state_reader.hpp"

namespace dunlin::sequence {

template <class C> struct body<C>::earlier_state_reader : state_reader {
    using now = state_reader;
    using now::authors, now::in, now::l, now::rank, now::to, now::u32, now::v32, now::within;

    std::vector<placed_span> read_spans() {
        auto count = in.count(2);
        std::vector<placed_span> spans;
        spans.reserve(count);
        for (std::uint64_t n = 0; n < count && in.ok(); ++n) {
            auto x = take_v(in);
            if (x >> 2 == 0 || x >> 2 > units_max || (x & 3) > 2) in.fail();
            spans.push_back({span({0, 0}, std::uint32_t(x >> 2), state(x & 3), false), nullptr});
        }
        std::vector<std::uint32_t> owners;
        while (owners.size() < count && in.ok()) {
            auto a = rank();
            auto n = u32(count - owners.size());
            if (n == 0 || a >= authors || (!owners.empty() && owners.back() == a)) in.fail();
            owners.insert(owners.end(), n, a);
        }
        std::vector<std::uint32_t> behind(authors);
        for (std::uint64_t k = 0; k < count && in.ok(); ++k) {
            auto& x = spans[k];
            auto n = behind[owners[k]] + take_w(in);
            if (n < 0 || n + x.length > to.authors_[owners[k]].end) in.fail();
            x = {span({owners[k], std::uint32_t(n)}, x.length, x.state(), false), nullptr};
            if (k && spans[k - 1].continues(x)) in.fail();
            behind[owners[k]] = std::uint32_t(n) + x.length;
        }
        return spans;
    }
    void read_batches(author& a) {
        auto const count = in.count(3);
        batch last{0, 0, 0};
        for (std::uint64_t k = 0; k < count && in.ok(); ++k) {
            auto number = last.number + take_v(in);
            auto n = last.n + v32(), units = v32();
            if (number < a.first.number() || number > dot::number_max || units == 0 || n + units > a.end) in.fail();
            if (k && (number <= last.number || n < last.n + last.units)) in.fail();
            last = {number, n, units};
            a.batches.push_back(last);
        }
    }
    std::vector<erasure> read_erasures() {
        std::vector<erasure> all(in.count(4));
        std::uint64_t number = 0;
        std::int64_t n = 0;
        for (auto& x : all) {
            x.number = number += take_v(in);
            if (number == 0 || number > dot::number_max) in.fail();
        }
        for (auto& x : all) x.first.author = rank();
        for (auto& x : all) {
            n += take_w(in);
            if (n < 0 || n >= units_max) in.fail();
            x.first.n = in.ok() ? std::uint32_t(n) : 0;
        }
        for (auto& x : all) {
            auto units = take_v(in);
            x.units = within(units >> 2);
            x.step = std::int32_t(units & 3) - 1;
            if (x.units == 0 || x.step > 1 || x.first.author >= authors) in.fail();
            if (in.ok() && x.first.n + x.units > to.authors_[x.first.author].end) in.fail();
        }
        return all;
    }
    void read() {
        decoder text(in.bytes());
        now::read_authors();
        auto spans = read_spans();
        if (in.ok()) now::check_ids(spans);
        auto content = now::read_content(text, spans);
        if (!in.ok()) return;
        for (std::uint32_t a = 0; a < authors; ++a) now::read_starts(to.authors_[a]);
        for (auto& s : spans) s.in = to.authors_[s.author()].find(s.n);
        now::read_insertions(spans);
        for (std::uint32_t a = 0; a < authors; ++a) read_batches(to.authors_[a]);
        now::read_erased([&](std::uint32_t) { return read_erasures(); });
        if (in.ok()) now::build(spans, content);
    }
};

} // namespace dunlin::sequence
