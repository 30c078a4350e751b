// Concurrent calls of get_or_create() with one key end with one object, which has the later writes of all, and the
// initial values of one. DUNLIN_SEED is the first seed of the histories.
#include "../decision_fixture.hpp"
#include <dunlin/lib/space/space_body.hpp>
#include <random>

namespace merged {

using namespace decided;
using text = std::string;

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are declarations
#define MERGED_CART(name, more, ...)                                                                                   \
    struct name {                                                                                                      \
        dunlin::latest<text> state;                                                                                    \
        dunlin::counter points;                                                                                        \
        dunlin::set<text> items;                                                                                       \
        dunlin::list<text> steps;                                                                                      \
        dunlin::text note;                                                                                             \
        more                                                                                                           \
    };                                                                                                                 \
    DUNLIN_OBJECT(name, state, points, items, steps, note __VA_OPT__(, ) __VA_ARGS__)
// NOLINTEND(bugprone-macro-parentheses)

MERGED_CART(plain_cart, )
MERGED_CART(living_cart, dunlin::erase_wins life;, life)
MERGED_CART(named_cart, dunlin::unique<text> code; dunlin::erase_wins life;, code, life)
MERGED_CART(spread_cart, static constexpr dunlin::sharded_in home{"shop"}; dunlin::erase_wins life;, life)

namespace {

/// Makes the cart unless it exists, and then adds the item.
template <class Cart> awaitable<bool> add_item(dunlin::node& n, text item) {
    auto const fill = [&](Cart& c) {
        c.state = "new";
        c.points += 100;
        c.items.insert("gift");
        c.steps.push_back("begun");
        c.note.append("Hello");
        if constexpr (requires { c.code; }) c.code = "code of " + item;
    };
    auto const add = [&](Cart& c) {
        c.points += 1;
        c.items.insert(item);
        c.steps.push_back(item);
        c.note.append("!");
    };
    auto const found = co_await n.all<Cart>().get_or_create("ada", fill);
    if (!item.empty()) co_await n.update(found.first, add);
    co_await n.seal().saved();
    co_return found.second;
}

awaitable<void> note_creation(dunlin::node& n, text item, std::vector<bool>& is_creator) {
    bool const has_created = co_await add_item<named_cart>(n, std::move(item));
    is_creator.push_back(has_created);
}

template <class Cart> struct shop : cluster {
    explicit shop(std::uint64_t of_seed)
        : cluster(
              3, of_seed, [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); }, false) {
        before_start([](std::size_t, dunlin::node& n) {
            if (dunlin::home_of<Cart> != nullptr) n.sharded("shop", dunlin::shard_options().shards(2).copies(3));
            n.declare<Cart>();
        });
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(30s);
    }
    bool add(std::size_t i, text const& item) {
        return run(i, [&](dunlin::node& n) { return add_item<Cart>(n, item); });
    }
    /// The calls begin a millisecond apart, and no node hears of another for a while.
    void add_at_once(std::vector<text> const& items) {
        dunlin::sim::faults slow;
        slow.delay_min = 40ms;
        wire().set_faults(slow);
        for (std::size_t i = 0; i < items.size(); ++i, advance(1ms))
            spawn(i, [item = items[i]](dunlin::node& n) -> awaitable<void> { co_await add_item<Cart>(n, item); });
        advance(5s);
        wire().set_faults({});
    }
    dunlin::ref<Cart> cart(std::size_t i) {
        return run(i, [](dunlin::node& n) { return n.find<Cart>("ada"); });
    }
    template <class F> void change(std::size_t i, F f) {
        auto const found = cart(i);
        run(i, [&](dunlin::node& n) { return n.update(found, f); });
    }
    void erase(std::size_t i) {
        if (auto const found = cart(i)) run(i, [&](dunlin::node& n) { return n.erase(found); });
    }
    void isolate_all() { wire().partition({{"n0"}, {"n1"}, {"n2"}}); }
    void meet() {
        heal();
        advance(1min);
        EXPECT_TRUE(settle(2min)) << describe();
    }
    void expect_items(std::set<text> items) {
        auto const count = items.size();
        items.insert("gift");
        for (std::size_t i = 0; i < size(); ++i) {
            auto const found = cart(i);
            ASSERT_TRUE(found) << i;
            EXPECT_EQ(std::set<text>(found->items.begin(), found->items.end()), items) << i;
            EXPECT_EQ(found->points.value(), 100 + std::int64_t(count)) << i;
            EXPECT_EQ(found->steps.size(), 1 + count) << i;
            EXPECT_EQ(found->note.size(), 5 + count) << i;
        }
    }
};

template <class Cart> struct get_or_create_at_once : testing::Test {};
using all_carts = testing::Types<plain_cart, living_cart, named_cart, spread_cart>;
TYPED_TEST_SUITE(get_or_create_at_once, all_carts);

TYPED_TEST(get_or_create_at_once, keeps_all_later_writes_also_after_erases) {
    shop<TypeParam> c(seed(1));
    for (int round = 0; round < 4; ++round) {
        auto const n = std::to_string(round);
        c.add_at_once({"tea" + n, "milk" + n, "jam" + n});
        c.expect_items({"tea" + n, "milk" + n, "jam" + n});
        c.erase(std::size_t(round % 3));
        c.meet();
        EXPECT_FALSE(c.cart(0));
    }
}

TEST(get_or_create, with_different_unique_values_creates_at_only_one_node) {
    // Each of the two callers hears from the third node long before it hears of its rival.
    for (std::size_t first = 0; first < 3; ++first) {
        shop<named_cart> c(seed(6));
        auto const second = (first + 1) % 3;
        text const a = "n" + std::to_string(first), b = "n" + std::to_string(second);
        dunlin::sim::faults slow;
        slow.delay_min = 40ms;
        c.wire().set_faults(a, b, slow);
        c.wire().set_faults(b, a, slow);
        std::vector<bool> is_creator;
        c.spawn(first, [&](dunlin::node& n) { return note_creation(n, a, is_creator); });
        c.spawn(second, [&](dunlin::node& n) { return note_creation(n, b, is_creator); });
        c.advance(5s);
        EXPECT_EQ(is_creator.size(), 2U) << first;
        EXPECT_EQ(std::ranges::count(is_creator, true), 1) << first;
        c.expect_items({a, b});
    }
}

template <class Cart> struct get_or_create_offline : testing::Test {};
using offline_carts = testing::Types<plain_cart, living_cart>;
TYPED_TEST_SUITE(get_or_create_offline, offline_carts);

TYPED_TEST(get_or_create_offline, a_later_initial_value_replaces_no_write) {
    for (std::size_t const writer : {0, 1}) {
        shop<TypeParam> c(seed(2));
        c.isolate_all();
        for (std::size_t i = 0; i < 3; ++i, c.advance(1s)) {
            EXPECT_TRUE(c.add(i, ""));
            if (i == writer) c.change(i, [](auto& cart) { cart.state = "paid"; });
        }
        c.meet();
        c.expect_items({});
        EXPECT_EQ(c.cart(2)->state.value(), "paid");
    }
}

TYPED_TEST(get_or_create_offline, counts_initial_values_once_if_they_meet_on_disk) {
    shop<TypeParam> c(seed(3));
    c.isolate_all();
    c.add(0, "tea"), c.add(1, "milk");
    for (std::size_t i = 0; i < 3; ++i) c.stop(i), c.restart(i);
    c.meet();
    EXPECT_EQ(c.run(0,
                    [](dunlin::node& n) -> awaitable<std::int64_t> {
                        auto const found = co_await n.get<TypeParam>("ada");
                        co_return found->points.value();
                    }),
              102);
    c.meet();
    c.expect_items({"tea", "milk"});
}

TEST(get_or_create, loses_to_a_concurrent_erase_and_no_late_change_reaches_the_successor) {
    shop<living_cart> c(seed(4));
    for (int round = 0; round < 3; ++round) {
        c.isolate_all();
        c.add(0, "old"), c.add(1, "late");
        c.erase(0);
        if (round % 2 == 0) c.add(0, "new");
        c.meet();
        round % 2 == 0 ? c.expect_items({"new"}) : void([&] { EXPECT_FALSE(c.cart(1)); }());
        c.erase(2);
        c.meet();
    }
}

TEST(get_or_create, leaves_a_record_that_does_not_grow_with_the_erases) {
    shop<living_cart> c(seed(5));
    auto const stored = [&] {
        c.add(0, "");
        auto const found = c.cart(0);
        auto const main = c.node(0).space("main").body();
        auto const bytes =
            main->types().codec.encode_for_peers(*main->find(*main->find_type("living_cart"), "ada")).size();
        c.erase(0);
        return bytes;
    };
    stored(), stored();
    auto const early = stored();
    for (int k = 0; k < 100; ++k) stored();
    EXPECT_LT(stored(), early + 40); // the numbers of entries grow
}

/// The model counts erases: a node that has seen n of them writes to the cart of generation n, and the last one stays.
void play_history(std::uint64_t of_seed) {
    SCOPED_TRACE("seed " + std::to_string(of_seed));
    shop<living_cart> c(of_seed);
    std::mt19937_64 chance(of_seed);
    std::array<std::size_t, 3> generation{};
    std::map<std::size_t, std::set<text>> items;
    for (int round = 0, made = 0; round < 6 && !testing::Test::HasFailure(); ++round) {
        c.isolate_all();
        for (auto steps = chance() % 8; steps > 0; --steps, c.advance(chance() % 50 * 1ms)) {
            auto const i = chance() % 3, what = chance() % 8;
            if (what < 5) {
                auto const item = "item " + std::to_string(++made);
                c.add(i, item);
                items[generation.at(i)].insert(item);
            } else if (what < 7 && c.cart(i)) {
                c.erase(i);
                c.advance(1s);
                ++generation.at(i);
            } else {
                c.stop(i), c.restart(i);
            }
        }
        if (chance() % 3 == 0) fill_log(c, chance() % 3); // the others then get its state
        c.meet();
        for (std::size_t i = 0; i < 3; ++i) c.cart(i);
        c.meet();
        generation.fill(std::ranges::max(generation));
        if (items.contains(generation[0])) c.expect_items(items[generation[0]]);
        EXPECT_EQ(bool(c.cart(0)), items.contains(generation[0]));
    }
}

TEST(get_or_create, agrees_with_a_model_in_random_histories) {
    for (std::uint64_t first = seed(10), n = 0; n < 6; ++n) play_history(first + n);
}

TEST(heavy_get_or_create, agrees_with_a_model_in_random_histories) {
    for (std::uint64_t first = seed(100), n = 0; n < 100; ++n) play_history(first + n);
    expect_paths_reached("origins:");
}

} // namespace
} // namespace merged
