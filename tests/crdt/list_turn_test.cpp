// Lists within a turn: undoing changes, and the size of deltas.
#include "list_plan.hpp"
#include <random>

namespace list_turn_test {
using namespace list_plan;

TEST(list_turn, an_atomic_that_fails_leaves_nothing) {
    two t{"a", "b", "c"};
    auto before = t.a.save();
    EXPECT_FALSE(t.a.atomic([&] {
        t.x.words[0] = "new";
        t.x.words.move(0, 2);
        t.x.words.erase(0, 2);
        t.x.words.push_back("d");
        t.x.words[1] = "e";
        t.x.tasks.push_back().title = "d";
        t.x.tasks[0].votes += 1;
        t.x.tasks[0].title = "other";
        t.x.tasks.move(0, 3);
        t.x.tasks.erase(0, 2);
        return false;
    }));
    EXPECT_EQ(t.a.save(), before);
    EXPECT_EQ(all_of(t.x.words), "a b c ");
    t.b.absorb(*t.a.turn([&] { t.x.tasks.push_back().title = "d"; }));
    EXPECT_EQ(t.titles(), "a b c d ");
}

TEST(list_turn, a_refused_first_change_leaves_no_trace) {
    two t{"a", "b"};
    auto before = t.a.save();
    t.a.at().refuses = true;
    EXPECT_THROW(t.x.words[0] = "x", std::runtime_error);
    EXPECT_THROW(t.x.words.push_back("x"), std::runtime_error);
    EXPECT_THROW(t.x.words.move(0, 1), std::runtime_error);
    EXPECT_THROW(t.x.words.erase(0), std::runtime_error);
    EXPECT_THROW(t.x.tasks[0].title = "x", std::runtime_error);
    t.a.at().refuses = false;
    EXPECT_EQ(t.a.save(), before);
}

TEST(list_turn, sends_little) {
    two t{"a"};
    // The size of the delta, without the 6 bytes that the struct adds.
    auto bytes = [&](auto change) { return t.a.turn([&] { change(t.x); })->bytes() - 6; };
    t.a.turn([&] {
        for (int n = 0; n < 10'000; ++n) {
            t.x.words.push_back("word");
            t.x.tasks.push_back().title = "title";
        }
    });
    EXPECT_LE(bytes([](plan& p) { p.words.push_back("word"); }), 14u);
    EXPECT_LE(bytes([](plan& p) { p.words[5000] = "word"; }), 16u);
    EXPECT_LE(bytes([](plan& p) { p.words.move(7000, 10); }), 40u);
    EXPECT_LE(bytes([](plan& p) { p.tasks[5000].votes += 1; }), 22u);
    EXPECT_LE(bytes([](plan& p) { p.words.erase(10, 5000); }), 30u);
}

TEST(list_turn, an_element_that_is_erased_twice_keeps_its_place) {
    two t{"a", "b", "c"};
    t.at_once([](plan& p) { p.words.erase(1); }, [](plan& p) { p.words[1] = "B"; }, false);
    EXPECT_EQ(all_of(t.x.words), "a B c ");
    auto gone = *t.a.turn([&] { t.x.words.erase(1); });
    auto more = *t.b.turn([&] { t.y.words.insert(2, "more"); });
    t.a.absorb(more);
    t.b.absorb(gone);
    EXPECT_EQ(all_of(t.x.words), "a more c ");
    EXPECT_EQ(all_of(t.y.words), "a more c ");
}

TEST(list_turn, loses_its_elements_to_a_state_that_has_freed_them) {
    two t{"a", "b", "c"};
    t.b.absorb(*t.a.turn([&] { t.x.words.move(0, 2), t.x.words[0] = "set"; }));
    t.a.turn([&] { t.a.erase(); });
    auto freed = t.a.save();
    freed.objects[0].clear(); // as release 0.2 does when all nodes that it knows have the erase
    t.b.turn([&] { t.y.words.push_back("d"); });
    t.b.join(freed);
    EXPECT_EQ(all_of(t.y.words), "d ");
    EXPECT_EQ(t.titles(), "");
}

TEST(list_turn, has_no_tombstones_of_its_elements_in_its_digest) {
    two t{"a"};
    t.b.absorb(*t.a.turn([&] { t.x.tasks.push_back().votes += 1; }));
    t.b.absorb(*t.a.turn([&] { t.x.tasks[1].votes.reset(); }));
    t.a.fold({writer(1)});
    ASSERT_NE(t.a.save().objects, t.b.save().objects) << "a has freed the tombstone of the counter";
    EXPECT_EQ(t.a.save().live, t.b.save().live);
}

TEST(list_turn, large_turns_go_into_several_entries) {
    two t{"a", "b"};
    t.x.words.erase(0);
    t.x.words[0] = "c";
    for (int n = 0; n < 300; ++n) t.x.words.push_back("a word that is too long to stand inline " + std::to_string(n));
    for (int n = 0; n < 300; n += 2) t.x.words[std::size_t(n)] = "set";
    for (int n = 0; n < 100; ++n) {
        t.x.tasks.push_back().title = "title " + std::to_string(n);
        t.x.tasks.move(t.x.tasks.size() - 1, 0);
    }
    auto entries = t.a.seal_in_parts(1000);
    EXPECT_GT(entries.size(), 15u);
    for (auto& e : entries) {
        EXPECT_LT(e.bytes(), 1300u);
        t.b.absorb(e);
    }
    EXPECT_EQ(t.a.save(), t.b.save());
    EXPECT_EQ(t.a.json(), t.b.json());
}

void change_some(plan& p, std::mt19937& c, unsigned times, bool erases) {
    for (; times && p.words.size() > 1 && p.tasks.size() > 1; --times) {
        auto word = c() % p.words.size(), task = c() % p.tasks.size();
        auto what = c() % (erases ? 6 : 2);
        if (what == 0) {
            p.words[word] = "set";
            p.tasks[task].votes += 1;
        } else if (what == 1) {
            p.words.move(word, 0);
            p.tasks.move(task, 0);
        } else {
            p.words.erase(word);
            p.tasks.erase(task);
        }
    }
}

TEST(list_turn, shows_a_moved_element_between_the_entries_of_a_large_erase) {
    two t{"a", "b", "c", "d", "e", "f", "g", "h"};
    for (unsigned k = 0; k < 8; ++k) {
        replica other(writer(3 + k), types);
        other.join(t.a.save());
        auto e = other.turn([&] { other.get<plan>().words[k] = k ? "erased" : "moved"; });
        t.a.absorb(*e);
        t.b.absorb(*e);
    }
    t.x.words.move(0, 7);
    t.x.words.erase(0, 7);
    auto entries = t.a.seal_in_parts(10'000, 4);
    EXPECT_GT(entries.size(), 1u);
    for (auto& e : entries) {
        ASSERT_EQ(t.b.absorb(e), absorbed::yes);
        EXPECT_NE(all_of(t.y.words).find("moved"), std::string::npos);
    }
    EXPECT_EQ(all_of(t.y.words), "moved ");
}

TEST(list_turn, erases_what_many_writers_changed_in_entries_that_name_few_of_them) {
    constexpr std::size_t writers_wanted = 6;
    for (unsigned seed = 0; seed < 40; ++seed) {
        SCOPED_TRACE(seed);
        std::mt19937 c(seed);
        two t{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};
        for (unsigned k = 3; k < 40; ++k) {
            replica other(writer(k), types);
            other.join(t.a.save());
            if (auto e = other.turn([&] { change_some(other.get<plan>(), c, 2, false); })) {
                t.a.absorb(*e);
                t.b.absorb(*e);
            }
        }
        auto const meanwhile = t.b.turn([&] { change_some(t.y, c, seed % 3, false); });
        change_some(t.x, c, 10, seed % 5 != 1);
        if (seed % 4 == 0) t.x.words.clear();
        auto const shown = t.a.json();
        for (auto& e : t.a.seal_in_parts(seed % 2 ? 30 : 10'000, writers_wanted)) {
            EXPECT_LE(e.table.size(), 2 * writers_wanted);
            ASSERT_EQ(t.b.absorb(e), absorbed::yes);
        }
        EXPECT_EQ(t.a.json(), shown);
        if (meanwhile) t.a.absorb(*meanwhile);
        EXPECT_EQ(t.a.json(), t.b.json());
        ASSERT_EQ(t.a.save(), t.b.save());
    }
}

TEST(list_turn, an_erase_of_several_entries_that_a_crash_cuts_short_leaves_all_nodes_equal) {
    for (std::size_t saved = 1; saved < 4; ++saved) {
        replica a(writer(1), types), b(writer(2), types), behind(writer(3), types), last(writer(4), types);
        auto tell = [&](entry const& e) {
            for (auto r : {&a, &b, &last}) r->absorb(e);
        };
        tell(*a.turn([&] { a.get<plan>().tasks.push_back(); }));
        tell(*b.turn([&] { b.get<plan>().tasks[0].done = true; }));
        behind.join(b.save());
        tell(*last.turn([&] { last.get<plan>().tasks[0].done = false; }));
        tell(*a.turn([&] { a.get<plan>().tasks.push_back().done = true; }));
        a.get<plan>().tasks.clear();
        auto const entries = a.seal_in_parts(1000, 2);
        ASSERT_GE(entries.size(), 3u);
        for (std::size_t n = 0; n < saved; ++n) b.absorb(entries[n]);
        behind.join(b.save());
        EXPECT_EQ(behind.json(), b.json()) << saved;
    }
}

TEST(list_turn, a_clear_does_not_name_the_ids_of_all_that_came_and_went) {
    two t{"first"};
    constexpr unsigned passed = 20'000;
    for (unsigned n = 0; n < passed; n += 1000) {
        t.b.absorb(*t.a.turn([&] { t.x.words.insert_all(1, std::vector<std::string>(1000)); }));
        t.b.absorb(*t.a.turn([&] { t.x.words.erase(1, 1000); }));
    }
    t.b.absorb(*t.a.turn([&] { t.x.words.push_back("last"); }));
    auto const cleared = *t.a.turn([&] { t.x.words.clear(); });
    dunlin::decoder in(cleared.deltas[0].second);
    in.u();
    in.u32();
    dunlin::decoder list(in.bytes());
    list.u();
    EXPECT_EQ(list.u() / 8, 2u) << "one op for each of the two elements (crdt/sequence/body.hpp)";
    t.b.absorb(cleared);
    EXPECT_TRUE(t.y.words.empty());
}

} // namespace list_turn_test
