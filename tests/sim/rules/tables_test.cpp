// A type that looks like a table behaves like one: references that are cleared, cycles, and keys from a sequence.
#include "../decision_fixture.hpp"
#include <dunlin/lib/space/space_body.hpp>

namespace tables {

using text = std::string;
constexpr auto set_none = dunlin::on_erase::set_none;

struct athlete;
struct squad {
    dunlin::unique<text> name;
    dunlin::optional_reference<athlete, set_none> captain;
    dunlin::reference_set<athlete, set_none> bench;
    dunlin::erase_wins life;
};
struct athlete {
    dunlin::optional_reference<squad, dunlin::cascade> team;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(squad, name, captain, bench, life)
DUNLIN_OBJECT(athlete, team, life)

struct invoice {
    dunlin::latest<int> total;
};
struct far_invoice {
    static constexpr dunlin::sharded_in home{"books"};
    dunlin::latest<int> total;
    dunlin::transactional life;
};
struct notice {
    dunlin::with_rules<dunlin::latest<text>, "required"> title;
};

} // namespace tables

template <> inline constexpr auto dunlin::keys_of_type<tables::invoice> = dunlin::key_form::sequence;
template <> inline constexpr auto dunlin::keys_of_type<tables::far_invoice> = dunlin::key_form::sequence;

namespace tables {

DUNLIN_OBJECT(invoice, total)
DUNLIN_OBJECT(far_invoice, total, life)
DUNLIN_OBJECT(notice, title)

namespace {

using namespace decided;

struct league : cluster {
    league() : cluster(3, clusters::seed(1), {}, false) {
        before_start([](std::size_t, dunlin::node& n) {
            n.sharded("books", dunlin::shard_options().shards(3).copies(2));
            n.declare<squad, athlete, invoice, far_invoice>();
        });
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(30s);
    }
    template <class T, class F> dunlin::ref<T> make(std::size_t i, text const& key, F fill) {
        return run(i, [&](dunlin::node& n) { return key.empty() ? n.create<T>(fill) : n.create<T>(key, fill); });
    }
    template <class T> dunlin::ref<T> make(std::size_t i, text const& key = "") {
        return make<T>(i, key, [](T&) {});
    }
    template <class T> dunlin::ref<T> find(std::size_t i, text const& key) {
        return run(i, [&](dunlin::node& n) { return n.find<T>(key); });
    }
};

awaitable<void> appoint(dunlin::node& n, text key) {
    auto const change = [&](squad& s) {
        s.name = "of " + key;
        s.captain = key;
    };
    auto const found = co_await n.get<squad>("reds");
    try {
        co_await n.update(found, change);
    } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), node_errc::not_found); }
}

TEST(set_none, keeps_its_object_whenever_the_target_is_erased_during_an_update) {
    league c;
    c.make<squad>(0, "reds", [](squad& s) { s.name = "first"; });
    for (int step = 0; step < 40; ++step) {
        auto const captain = c.make<athlete>(0);
        c.spawn(0, [key = captain.key()](dunlin::node& n) { return appoint(n, key); });
        c.advance(step * 500us);
        c.run(0, [&](dunlin::node& n) { return n.erase(captain); });
        c.advance(2s);
        auto const found = c.find<squad>(1, "reds");
        ASSERT_TRUE(found) << step;
        EXPECT_EQ(found->captain.value(), std::nullopt) << step;
    }
    expect_paths_reached("references:");
}

TEST(set_none, takes_an_erased_target_out_of_a_set_also_if_it_was_added_meanwhile) {
    league c;
    for (auto const* const key : {"ada", "bob"}) c.make<athlete>(0, key);
    c.make<squad>(0, "reds", [](squad& s) { s.name = "reds", s.bench.insert("ada"), s.bench.insert("bob"); });
    c.make<squad>(0, "blues", [](squad& s) { s.name = "blues"; });
    c.advance(2s);
    c.partition({0, 1}, {2});
    auto const blues = c.find<squad>(2, "blues");
    c.run(2, [&](dunlin::node& n) { return n.update(blues, [](squad& s) { s.bench.insert("ada"); }); });
    auto const ada = c.find<athlete>(0, "ada");
    c.run(0, [&](dunlin::node& n) { return n.erase(ada); });
    c.advance(1min);
    c.heal();
    c.advance(2min);
    auto const with = [&](text const& key) {
        auto const query = c.node(1).all<squad>().where(&squad::bench, key);
        return c.run(1, [&](dunlin::node&) { return query.page(); }).size();
    };
    EXPECT_EQ(with("ada"), 0);
    EXPECT_EQ(with("bob"), 1);
    EXPECT_TRUE(c.find<squad>(1, "blues"));
}

TEST(references, with_rules_can_form_a_cycle) {
    league c;
    auto const reds = c.make<squad>(0, "reds", [](squad& s) { s.name = "reds"; });
    c.make<athlete>(0, "ada", [](athlete& a) { a.team = "reds"; });
    c.run(0, [&](dunlin::node& n) { return appoint(n, "ada"); });
    c.run(0, [&](dunlin::node& n) { return n.erase(reds); });
    c.advance(2s);
    EXPECT_FALSE(c.find<athlete>(1, "ada"));
}

template <class T> struct key_sequence : testing::Test {};
using invoices = testing::Types<invoice, far_invoice>;
TYPED_TEST_SUITE(key_sequence, invoices);

TYPED_TEST(key_sequence, counts_from_one_at_any_node_and_skips_keys_that_are_taken) {
    league c;
    for (std::size_t k = 1; k < 7; ++k) EXPECT_EQ(c.make<TypeParam>(k % 3).key(), std::to_string(k));
    c.make<TypeParam>(0, "7"), c.make<TypeParam>(0, "50");
    EXPECT_EQ(c.make<TypeParam>(0).key(), "51");
}

TYPED_TEST(key_sequence, begins_behind_the_keys_from_before_it_but_not_behind_random_ones) {
    league c;
    c.make<TypeParam>(0, "120"), c.make<TypeParam>(0, "9007199254740001");
    c.advance(1s);
    EXPECT_EQ(c.make<TypeParam>(1).key(), "121");
}

} // namespace
} // namespace tables
