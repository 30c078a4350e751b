// An erase wins, in deltas and in states, whether a replica declares the struct or not.
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/sim/rig.hpp>
#include <dunlin/lib/space/core/schema/schema.hpp>
#include <gtest/gtest.h>
#include <random>

namespace lives {
namespace {

namespace rig = dunlin::sim::rig;

struct post {
    dunlin::latest<std::string> title;
    dunlin::counter likes;
    dunlin::text body;
    dunlin::map<std::string, dunlin::set<int>> tags;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(post, title, likes, body, tags, life)

dunlin::struct_ops const& post_type() { return dunlin::struct_of<post>(); }

/// Replica 3 has no struct.
struct crowd {
    dunlin::kind_registry kinds;
    std::vector<std::unique_ptr<rig::replica>> all;
    std::vector<rig::entry> entries;

    crowd() {
        for (auto const& m : post_type().members()) kinds.add("post", m.name, m.type->kind());
        for (unsigned k = 0; k < 4; ++k) all.push_back(fresh(k, k < 3));
    }
    std::unique_ptr<rig::replica> fresh(unsigned k, bool declares) {
        auto const* const type = declares ? &post_type() : kinds.object("post")->nested();
        return std::make_unique<rig::replica>(rig::writer(k + 1), std::vector{type}, k, &kinds);
    }
    template <class F> void change(std::size_t at, F f) {
        auto made = all[at]->turn([&] { f(*all[at]); });
        if (made) entries.push_back(std::move(*made));
    }
    void create(std::size_t at, std::uint64_t life, std::string const& title) {
        change(at, [&](rig::replica& r) {
            post_type().begin_life(r.at().value(), life);
            r.get<post>().title = title;
        });
    }
    void like(std::size_t at) {
        change(at, [](rig::replica& r) {
            r.get<post>().likes += 1;
            r.get<post>().body += "x";
            r.get<post>().tags["t"]->insert(int(r.get<post>().likes));
        });
    }
    void erase(std::size_t at) {
        change(at, [](rig::replica& r) { r.erase(); });
    }
    void deliver_all() {
        for (auto const& r : all)
            for (auto const& e : entries) r->absorb(e);
    }
    void expect_equal() const {
        for (auto const& r : all) EXPECT_EQ(r->save(), all[0]->save());
    }
    post& shown() { return all[0]->get<post>(); }
};

TEST(erase_wins, leaves_nothing_of_a_concurrent_change_not_even_a_tombstone) {
    crowd c;
    c.create(0, 5, "first");
    c.like(0);
    c.deliver_all();
    c.erase(3);
    c.like(1);
    c.deliver_all();
    for (auto const& r : c.all) EXPECT_TRUE(r->at().type().vacant(r->at().value()));
}

TEST(erase_wins, a_new_life_has_nothing_of_the_old_one) {
    crowd c;
    c.create(0, 9, "first");
    c.deliver_all();
    c.erase(0);
    c.create(0, 5, "second");
    c.like(1);
    c.deliver_all();
    c.expect_equal();
    EXPECT_EQ(boost::json::serialize(c.all[1]->json()), R"({"title":"second","likes":0,"body":"","tags":{}})");
}

TEST(erase_wins, of_two_creations_one_shows_and_the_other_outlives_an_erase_that_has_not_seen_it) {
    crowd c;
    c.create(0, 9, "greater");
    c.create(1, 5, "lesser");
    c.like(1);
    for (auto const& e : c.entries) c.all[2]->absorb(e);
    EXPECT_EQ(c.all[2]->get<post>().title, "greater");
    EXPECT_EQ(c.all[2]->get<post>().likes, 0);
    c.erase(0);
    c.deliver_all();
    c.expect_equal();
    EXPECT_EQ(c.shown().title, "lesser");
    EXPECT_EQ(c.shown().body, "x");
}

TEST(erase_wins, holds_for_an_object_from_before_the_rule_and_for_a_barred_creation) {
    crowd c;
    c.like(0);
    c.deliver_all();
    c.erase(0);
    c.like(1);
    c.change(0, [](rig::replica& r) { post_type().bar_life(r.at().value(), 7); });
    c.erase(2);
    c.create(2, 7, "late");
    c.deliver_all();
    c.expect_equal();
    EXPECT_FALSE(c.all[2]->live());
}

void random_step(crowd& c, std::mt19937_64& chance) {
    auto const at = chance() % 4;
    auto& r = *c.all[at];
    auto const what = chance() % 10;
    if (what < 3 && !c.entries.empty()) {
        for (std::size_t k = 0, end = 1 + chance() % c.entries.size(); k < end; ++k) r.absorb(c.entries[k]);
    } else if (what < 5) {
        r.join(c.all[chance() % 4]->save());
    } else if (what == 5 && r.live()) {
        c.erase(at);
    } else if (what == 6 && at < 3) {
        c.change(at,
                 [&](rig::replica&) { post_type().bar_life(r.at().value(), 1 + chance() % (c.entries.size() + 3)); });
    } else if (at < 3 && (r.live() || (what == 7 && !r.get<post>().life.is_barred(0)))) {
        c.like(at);
    } else if (auto const id = c.entries.size() + 1; at < 3 && post_type().is_blank(r.at().value())) {
        auto const life = chance() % 2 ? id : 1000 - id;
        r.atomic([&] { return post_type().begin_life(r.at().value(), life), false; });
        if (!r.get<post>().life.is_barred(life)) c.create(at, life, std::to_string(id));
    }
}

TEST(erase_wins, any_order_of_deltas_and_states_gives_the_same_bytes) {
    std::size_t with_hidden = 0;
    for (std::uint64_t seed = 0; seed < 1500 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        crowd c;
        std::mt19937_64 chance(seed);
        for (int step = 0; step < 30; ++step) random_step(c, chance);
        auto const by_states = c.fresh(5, seed % 2 == 0);
        for (auto const& r : c.all) by_states->join(r->save());
        c.all.push_back(c.fresh(6, true));
        c.deliver_all();
        c.expect_equal();
        EXPECT_EQ(by_states->save(), c.all[0]->save());
        with_hidden += c.shown().life.all().size() > 1;
    }
    EXPECT_GT(with_hidden, 50U);
}

struct booking {
    dunlin::erase_wins life;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(booking, life, rule)

TEST(erase_wins, beside_transactional_is_refused_with_advice) {
    try {
        dunlin::struct_of<booking>();
        ADD_FAILURE() << "the struct was accepted";
    } catch (std::exception const& e) {
        EXPECT_NE(std::string(e.what()).find("transactional includes it"), std::string::npos) << e.what();
    }
}

} // namespace
} // namespace lives
