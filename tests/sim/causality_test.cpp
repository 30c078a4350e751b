// Causes are seen before effects, and an atomic is one entry, whatever messages the network delays.
#include "cluster_fixture.hpp"
#include <dunlin/lib/space/space_body.hpp>

using namespace clusters;

// n0 writes causes, and n1 answers each with an effect. n2 receives the entries of n1 at once. It gets the entries of
// n0 only by asking n1 for them.
TEST(cluster, shows_no_effect_before_its_cause) {
    cluster c(3, seed(21));
    ASSERT_SETTLES(c);
    c.wire().block("n0", "n2");
    c.wire().block("n2", "n0");
    std::size_t early = 0, looked = 0;
    c.spawn(2, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> cause = co_await n.open<player>("cause");
        dunlin::ref<player> effect = co_await n.open<player>("effect");
        for (;;) {
            if (long(effect->score) > long(cause->score)) ++early;
            if (long(effect->score) > 0) ++looked;
            co_await c.time().sleep(1ms);
        }
    });
    c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> cause = co_await n.open<player>("cause");
        dunlin::ref<player> effect = co_await n.open<player>("effect");
        auto changes = cause.watch();
        for (;;) {
            auto one = co_await changes.next();
            if (!one) break;
            effect->score += long(cause->score) - long(effect->score);
        }
    });
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<player> cause = co_await n.open<player>("cause");
        for (int k = 0; k < 400; ++k) {
            cause->score += 1;
            co_await c.time().sleep(7ms);
        }
    });
    ASSERT_SETTLES(c);
    EXPECT_EQ(early, 0u);
    EXPECT_GT(looked, 100u);
    EXPECT_EQ(score(c, 2, "effect"), 400);
}

TEST(cluster, makes_one_entry_of_an_atomic) {
    cluster c(1, seed(22));
    auto made = [&] {
        auto& body = *c.node(0).space("main").body();
        return body.known()[body.self()].number;
    };
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        std::vector<dunlin::ref<player>> all;
        for (int k = 0; k < 50; ++k) {
            dunlin::ref<player> p = co_await n.open<player>("p" + std::to_string(k));
            all.push_back(std::move(p));
        }
        all[0]->score += 1; // the first change also writes the type's schema, so it is not counted
        n.seal();
        auto before = made();
        n.atomic([&] {
            for (auto& p : all) {
                p->name = std::string(20'000, 'x');
                p->score += 1;
            }
        });
        EXPECT_EQ(made(), before + 1);
    });
}

// A turn has not seen the entries that are absorbed after it began. So a clear removes only the elements
// that it saw.
TEST(cluster, a_clear_removes_what_it_saw_and_nothing_that_came_later) {
    for (std::uint64_t s = 90; s < 100; ++s) {
        cluster c(2, seed(s));
        ASSERT_SETTLES(c);
        std::set<std::string> inserted, cleared;
        c.spawn(1, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("p");
            for (int k = 0; k < 300; ++k) {
                auto e = std::to_string(k);
                p->friends.insert(e);
                inserted.insert(e);
                co_await c.time().sleep(1ms);
            }
        });
        c.run(0, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<player> p = co_await n.open<player>("p");
            for (int k = 0; k < 100; ++k) {
                for (auto& e : inserted)
                    if (p->friends.contains(e)) cleared.insert(e);
                p->friends.clear();
                co_await c.time().sleep(3ms); // entries arrive before the turn is sealed, or after
            }
        });
        ASSERT_SETTLES(c);
        for (std::size_t i : {0, 1})
            for (auto& e : inserted)
                EXPECT_EQ(look(c, i, "p", [&](player& p) { return p.friends.contains(e); }), !cleared.contains(e)) << e;
        EXPECT_GT(cleared.size(), 100u);
    }
}

// The end of a turn writes the schema. On threads, any statement ends the turns that handlers have left open.
TEST(cluster, a_turn_of_another_space_may_end_inside_an_atomic) {
    cluster c(1, seed(102));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        auto shop = n.space("shop");
        dunlin::ref<player> here = co_await n.open<player>("p");
        dunlin::ref<player> there = co_await shop.open<player>("p");
        there->score += 1;
        n.atomic([&] {
            here->score += 2;
            shop.seal();
            EXPECT_THROW(there->score += 4, boost::system::system_error);
        });
        EXPECT_EQ(long(here->score + there->score), 3);
    });
}

// An atomic may change only one space. Changing two is a programming error, whose message names both.
TEST(cluster, an_atomic_over_two_spaces_is_refused_by_the_names_of_both) {
    cluster c(1, seed(101));
    auto work = [](dunlin::node& n) -> awaitable<void> {
        auto shop = n.space("shop");
        dunlin::ref<player> here = co_await n.open<player>("p");
        dunlin::ref<player> there = co_await shop.open<player>("p");
        auto refused = [&](auto f, char const* text) {
            try {
                n.atomic(f);
            } catch (boost::system::system_error const& e) { return std::strstr(e.what(), text) && !here.exists(); }
            return false;
        };
        EXPECT_TRUE(refused([&] { here->score -= 1, there->score += 1; }, "main changes the space shop"));
        EXPECT_TRUE(refused([&] { shop.atomic([&] { there->score += 1; }); }, "main changes the space shop"));
        try {
            n.atomic([&] { throw 1; });
        } catch (int) {}
        there->score += 1; // the atomic has ended by an exception, so the other space can be changed again
        shop.atomic([&] { there->score += 1; });
        EXPECT_EQ(long(there->score), 2);
    };
    c.run(0, work);
}
