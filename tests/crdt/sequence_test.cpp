// Sequences: compares one replica with a plain string, and several replicas with a simple second implementation
// (sequence_plain.hpp).
#include "sequence_plain.hpp"
#include "sequence_rig.hpp"
#include <gtest/gtest.h>

namespace sequence_test {
using namespace sequence_rig;

// ---- one replica ----------------------------------------------------------------------------------------------------

TEST(sequence, edits_like_a_plain_list) {
    for (unsigned seed = 0; seed < 24; ++seed) {
        chance c(seed);
        replica<> r(1);
        std::u32string text;
        bool ascii = seed % 2 == 0;
        auto length = seed % 8 == 0 ? 3000u : 1 + seed % 7;
        for (int step = 0; step < 2000; ++step) {
            auto at = draw(c, text.size() + 1);
            if (draw(c, 100) < 60) {
                auto more = some_text(c, length, ascii);
                r.insert(at, utf8(more));
                text.insert(at, more);
            } else {
                auto n = draw(c, std::min<std::size_t>(text.size() - at, draw(c, 20) ? 3 : 2000) + 1);
                r.body.erase(at, n);
                text.erase(at, n);
            }
            if (draw(c, 10) == 0) r.seal();
            if (step % 50 == 0) r.body.check();
            ASSERT_EQ(r.body.size(), text.size()) << "seed " << seed;
        }
        r.body.check();
        ASSERT_EQ(r.text(), utf8(text)) << "seed " << seed;
    }
}

TEST(sequence, a_turn_can_be_taken_back) {
    for (unsigned seed = 0; seed < 200; ++seed) {
        chance c(seed);
        replica<> r(1), other(2);
        for (int turn = 0; turn < 30; ++turn) {
            auto before = r.text();
            for (auto n = draw(c, 6); n; --n) {
                r.insert(draw(c, r.body.size() + 1), utf8(some_text(c, draw(c, 9) ? 5 : 4000, false)));
                auto at = draw(c, r.body.size());
                r.body.erase(at, draw(c, std::min(r.body.size() - at, 3000u) + 1));
            }
            if (draw(c, 2)) {
                r.body.rollback();
                r.body.check();
                ASSERT_EQ(r.text(), before) << "seed " << seed;
                ASSERT_FALSE(r.seal());
            } else if (auto m = r.seal()) {
                ASSERT_TRUE(other.take(*m)) << "seed " << seed;
            }
            ASSERT_EQ(other.text(), r.text()) << "seed " << seed;
        }
    }
}

TEST(sequence, offsets_in_utf8_and_utf16_never_split_a_code_point) {
    using in = seq::tree<seq::code_points>::measured_in;
    for (unsigned seed = 0; seed < 20; ++seed) {
        chance c(seed);
        replica<> r(1);
        std::u32string text;
        for (int step = 0; step < 40; ++step) {
            auto at = draw(c, text.size() + 1);
            auto more = some_text(c, seed % 2 ? 60 : 3, seed % 5 == 0);
            r.insert(at, utf8(more));
            text.insert(at, more);
        }
        std::uint32_t bytes = 0, wide = 0;
        auto& units = r.body.units();
        for (std::uint32_t n = 0; n < text.size(); ++n) {
            auto size = std::uint32_t(utf8(text.substr(n, 1)).size()), places = text[n] >= 0x10000 ? 2u : 1u;
            auto before = units.extent_before(n);
            ASSERT_EQ(before.utf8(), bytes);
            ASSERT_EQ(before.utf16(), wide);
            for (std::uint32_t k = 0; k < size; ++k) ASSERT_EQ(units.position_of(bytes + k, in::utf8), n);
            for (std::uint32_t k = 0; k < places; ++k) ASSERT_EQ(units.position_of(wide + k, in::utf16), n);
            bytes += size;
            wide += places;
        }
        EXPECT_EQ(units.position_of(bytes, in::utf8), text.size());
        for (int n = 0; n < 50; ++n) {
            auto from = draw(c, text.size() + 1), count = draw(c, text.size() - from + 1);
            std::string part;
            units.read(from, count, [&](char const* p, std::uint32_t size) { part.append(p, size); });
            ASSERT_EQ(part, utf8(text.substr(from, count)));
        }
    }
}

// ---- several replicas -----------------------------------------------------------------------------------------------

/// Replicas, a plain list for each to compare with, and the changes that they send each other.
struct cluster {
    std::deque<replica<>> all;
    std::vector<plain> plains;
    struct sent {
        message m;
        plain::change c;
        std::vector<std::size_t> seen;
    };
    std::vector<std::vector<sent>> log; // the changes that each replica has made
    std::vector<std::vector<std::size_t>> seen;

    explicit cluster(unsigned n) : log(n), seen(n, std::vector<std::size_t>(n)) {
        for (unsigned k = 0; k < n; ++k) {
            all.emplace_back(k + 1);
            plains.push_back({k});
        }
    }
    void edit(unsigned k, chance& c, bool ascii) {
        plain::change done;
        auto& r = all[k];
        auto const before = plains[k];
        for (auto n = 1 + draw(c, 4); n; --n) {
            auto size = r.body.size();
            if (size == 0 || draw(c, 10) < 6) {
                // Most insertions go to position 3, so that concurrent ones collide.
                auto at = draw(c, 3) ? std::min(size, 3u) : draw(c, size + 1);
                auto text = some_text(c, 4, ascii);
                r.insert(at, utf8(text));
                plains[k].insert(at, text, done);
            } else {
                auto at = draw(c, size), count = 1 + draw(c, std::min(size - at, 4u));
                r.body.erase(at, count);
                plains[k].erase(at, count, done);
            }
        }
        auto m = r.seal();
        if (!m) return void(plains[k] = before); // the turn erased all that it had inserted
        ++seen[k][k];
        log[k].push_back({*m, done, seen[k]});
    }
    /// Delivers the next change of `from` to `to`. Returns false if there is none, or if `to` lacks a dependency.
    bool deliver(unsigned to, unsigned from) {
        if (seen[to][from] == log[from].size()) return false;
        auto& next = log[from][seen[to][from]];
        for (std::size_t k = 0; k < seen.size(); ++k)
            if (k != from && next.seen[k] > seen[to][k]) return false;
        EXPECT_TRUE(all[to].take(next.m));
        plains[to].take(next.c);
        ++seen[to][from];
        return true;
    }
    /// Joins the whole state of `from` into `to`.
    void join(unsigned to, unsigned from) {
        dunlin::version_vector mine;
        for (unsigned k = 0; k < seen.size(); ++k)
            if (seen[to][k]) mine.raise(all[to].table.intern(writer(k + 1)), log[k][seen[to][k] - 1].m.number);
        EXPECT_TRUE(all[to].join(all[from].save(), mine));
        for (bool again = true; again;) { // the plain list gets the same changes one by one
            again = false;
            for (unsigned k = 0; k < seen.size(); ++k)
                while (seen[to][k] < seen[from][k]) {
                    auto& next = log[k][seen[to][k]];
                    bool ready = true;
                    for (unsigned j = 0; j < seen.size(); ++j) ready &= j == k || next.seen[j] <= seen[to][j];
                    if (!ready) break;
                    plains[to].take(next.c);
                    ++seen[to][k];
                    again = true;
                }
        }
    }
    void deliver_all(chance& c) {
        auto n = unsigned(all.size());
        for (unsigned idle = 0; idle < 40 * n * n;) idle = deliver(draw(c, n), draw(c, n)) ? 0 : idle + 1;
        for (auto& s : seen)
            for (unsigned k = 0; k < n; ++k) ASSERT_EQ(s[k], log[k].size());
    }
};

TEST(sequence, replicas_agree_with_a_second_implementation) {
    for (unsigned seed = 0; seed < 400; ++seed) {
        chance c(seed);
        auto n = 2 + seed % 4;
        cluster all(n);
        for (int step = 0; step < 60; ++step) {
            auto k = draw(c, n);
            bool survives = draw(c, 20) != 0 || reload(all.all[k]);
            ASSERT_TRUE(survives) << "seed " << seed << " step " << step;
            if (auto from = draw(c, n); from != k && draw(c, 12) == 0)
                all.join(k, from);
            else if (draw(c, 2))
                all.edit(k, c, seed % 3 != 0);
            else
                for (auto times = draw(c, 6); times; --times) all.deliver(k, draw(c, n));
            ASSERT_EQ(all.all[k].text(), all.plains[k].text()) << "seed " << seed << " step " << step;
        }
        all.deliver_all(c);
        auto state = all.all[0].save();
        for (unsigned k = 0; k < n; ++k) {
            all.all[k].body.check();
            ASSERT_EQ(all.all[k].text(), all.plains[0].text()) << "seed " << seed;
            ASSERT_TRUE(all.all[k].save() == state) << "equal states differ: seed " << seed;
        }
    }
}

// Each insertion must find its place among all the text that the others have inserted there concurrently.
TEST(sequence, many_replicas_agree_after_a_long_time_apart) {
    for (unsigned seed = 0; seed < 4; ++seed) {
        chance c(seed);
        // author_index scans the 16 latest authors and hashes all others. With 20 authors, both ways are tested.
        constexpr unsigned n = 20;
        cluster all(n);
        all.edit(0, c, true);
        for (unsigned k = 1; k < n; ++k) all.deliver(k, 0);
        for (int step = 0; step < 40; ++step)
            for (unsigned k = 0; k < n; ++k) all.edit(k, c, true);
        all.deliver_all(c);
        for (unsigned k = 0; k < n; ++k) ASSERT_EQ(all.all[k].text(), all.plains[0].text()) << "seed " << seed;
    }
}

TEST(sequence, a_state_that_has_a_unit_twice_is_refused) {
    // The grammar is in crdt/sequence/state.hpp. One author has inserted two units, in its first entry.
    auto state = [](std::string const& content, std::string const& spans) {
        std::string const before{"\xFF\1\0\1\2\0\1\0\1\0\2\2", 12}, behind{"\0\0", 2};
        return replica<>::saved{{writer(1)}, char(content.size()) + content + before + spans + behind};
    };
    replica<> r(2);
    EXPECT_TRUE(r.load(state("ab", {"\1\1\1\0\1\0", 6}))) << "both";
    EXPECT_EQ(r.text(), "ab");
    EXPECT_FALSE(r.load(state("abb", {"\2\1\4\1\0\2\0\0", 8}))) << "both, and the second one again";
    EXPECT_FALSE(r.load(state("abab", {"\2\1\3\1\0\2\0\0", 8}))) << "both, and both again";
}

TEST(sequence, neighbours_in_the_wrong_order_do_no_harm) {
    replica<> typed(1), typed_backwards(1), other(2), receiver(3);
    typed.insert(0, "ab");
    typed_backwards.insert(0, "b");
    typed_backwards.insert(0, "a");
    ASSERT_TRUE(other.take(*typed_backwards.seal()));
    other.insert(1, "x");
    ASSERT_TRUE(receiver.take(*typed.seal()));
    // `other` put "x" between the same two ids, but in reverse order. So for `receiver`, the left neighbour of "x" is
    // the last unit, and its right neighbour is the first unit.
    ASSERT_TRUE(receiver.take(*other.seal()));
    receiver.body.check();
    EXPECT_EQ(receiver.text(), "abx");
}

TEST(sequence, an_anchor_stays_beside_its_unit) {
    replica<> a(1), b(2);
    a.insert(0, "Hello world");
    ASSERT_TRUE(b.take(*a.seal()));
    auto before_w = a.body.hold(6, false), behind_o = a.body.hold(5, true);
    auto start = a.body.hold(0, true), end = a.body.hold(11, false);
    b.insert(0, ">> ");
    b.insert(9, "my ");
    b.insert(15, "!");
    ASSERT_EQ(b.text(), ">> Hello my wor!ld");
    ASSERT_TRUE(a.take(*b.seal()));
    EXPECT_EQ(a.body.position(before_w), 12u);
    EXPECT_EQ(a.body.position(behind_o), 8u);
    EXPECT_EQ(a.body.position(start), 0u);
    EXPECT_EQ(a.body.position(end), 18u);
    a.body.erase(5, 9); // erases "llo my wo"
    ASSERT_EQ(a.text(), ">> Her!ld");
    EXPECT_EQ(a.body.position(before_w), 5u);
    EXPECT_EQ(a.body.position(behind_o), 5u);
    auto [author, n] = a.body.name(before_w.beside);
    EXPECT_EQ(a.body.find(author, n), before_w.beside);
}

} // namespace sequence_test
