// With default settings, create() of a chosen key has one winner, and an object of a type that uses create() stays
// erased. Neither leaves anything behind.
#include "../decision_fixture.hpp"
#include <dunlin/lib/any_objects.hpp>

namespace chosen_keys {
namespace {

using namespace decided;
using dunlin::node;
using dunlin::ref;
using error_code = boost::system::error_code;

struct login {
    dunlin::latest<std::string> password, phone;
    dunlin::counter credit;
    dunlin::indexed<dunlin::latest<std::string>> page;
};
DUNLIN_OBJECT_AS("keyed_login", login, password, phone, credit, page)

struct gauge {
    dunlin::counter visits;
};
DUNLIN_OBJECT_AS("keyed_gauge", gauge, visits)

/// Caller 0 leaves out the phone, so a mix of two creations shows.
awaitable<void> sign_up(node& n, std::string key, std::size_t caller, std::optional<error_code>* outcome) {
    auto const fill = [caller](login& l) {
        l.password = "of " + std::to_string(caller);
        if (caller) l.phone = "of " + std::to_string(caller);
        l.credit += 10;
    };
    try {
        co_await n.create<login>(key, fill);
        *outcome = error_code();
    } catch (boost::system::system_error const& e) { *outcome = e.code(); }
}

void rethrow(std::exception_ptr const& failure) {
    if (failure) std::rethrow_exception(failure);
}

std::string json_of(std::size_t caller) {
    auto const of = "\"of " + std::to_string(caller) + '"';
    return R"({"password":)" + of + R"(,"phone":)" + (caller ? of : "null") + R"(,"credit":10,"page":null})";
}

struct three_nodes {
    cluster c;

    explicit three_nodes(std::uint64_t number) : c(3, seed(number)) { c.advance(10s); }

    error_code create(std::size_t i, std::string const& key) {
        std::optional<error_code> outcome;
        c.run(i, [&](node& n) { return sign_up(n, key, i, &outcome); });
        return outcome.value();
    }
    template <class T = login, class F> auto with(std::size_t i, std::string const& key, F f) {
        return c.run(i, [&](node& n) -> awaitable<std::invoke_result_t<F, ref<T> const&>> {
            ref<T> const one = co_await n.open<T>(key);
            co_return f(one);
        });
    }
    std::string shown(std::size_t i, std::string const& key) {
        return with(i, key, [](ref<login> const& one) { return one.exists() ? one.json() : std::string(); });
    }
    void erase(std::size_t i, std::string const& key) {
        with(i, key, [](ref<login> const& one) { return one.erase(), 0; });
    }
    void visit(std::size_t i, std::string const& key) {
        with(i, key, [](ref<login> const& one) { return one->page = "/cart", one->credit += 1, 0; });
    }
    std::size_t count(std::size_t i, std::string const& space, std::string const& type) {
        return c.run(i, [&](node& n) -> awaitable<std::size_t> {
            auto const page = co_await dunlin::any_objects(n.space(space)).list(type, {}, 100);
            co_return page.first.size();
        });
    }
    bool has_hidden_rest(std::size_t i, std::string const& key) {
        return with(i, key, [](ref<login> const& one) { return object_in(pinned_in(one)).is_hidden(); });
    }
    void heal() {
        c.heal();
        c.advance(5s);
        EXPECT_SETTLES(c);
    }
};

TEST(chosen_key, has_one_winner_whose_values_are_not_mixed) {
    three_nodes t(1);
    for (auto const* const key : {"a", "b", "c", "d"}) {
        std::array<std::optional<error_code>, 3> outcomes;
        for (std::size_t i = 0; i < 3; ++i)
            boost::asio::co_spawn(t.c.node(i).executor(), sign_up(t.c.node(i), key, i, &outcomes[i]), rethrow);
        t.c.advance(12s);
        ASSERT_EQ(std::ranges::count(outcomes, std::optional(error_code())), 1);
        EXPECT_EQ(std::ranges::count(outcomes, std::optional(error_code(node_errc::taken))), 2);
        auto const winner = std::size_t(std::ranges::find(outcomes, std::optional(error_code())) - outcomes.begin());
        for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(t.shown(i, key), json_of(winner));
    }
}

TEST(chosen_key, stays_taken_when_its_claim_is_gone_and_is_free_after_an_erase) {
    three_nodes t(2);
    EXPECT_FALSE(t.create(0, "ada"));
    t.c.advance(60s);
    EXPECT_EQ(t.count(1, "main", "dunlin.cleanup"), 0U);
    EXPECT_EQ(t.create(1, "ada"), node_errc::taken);
    t.erase(1, "ada");
    EXPECT_FALSE(t.create(1, "ada"));
    t.c.advance(60s);
    EXPECT_EQ(t.shown(2, "ada"), json_of(1));
}

TEST(chosen_key, is_refused_without_a_majority_while_the_local_calls_work) {
    three_nodes t(3);
    EXPECT_FALSE(t.create(0, "first"));
    t.c.advance(30s);
    t.c.partition({0}, {1, 2});
    EXPECT_EQ(t.create(0, "ada"), node_errc::no_majority);
    EXPECT_EQ(t.shown(0, "ada"), "");
    auto const fill = [](login& l) { l.credit += 10; };
    for (std::size_t i = 0; i < 2; ++i)
        t.c.run(i, [&](node& n) -> awaitable<void> {
            co_await n.create<login>(fill);
            co_await n.all<login>().get_or_create("bo", fill);
            std::vector<std::string> const keys{"first", "cy"};
            auto const fill_row = [](login& l, std::string const&) { l.credit += 10; };
            auto const made = co_await n.all<login>().create_missing(keys, fill_row, std::identity());
            EXPECT_EQ(made, 1U);
        });
    t.heal();
    for (auto const* const key : {"first", "bo", "cy"})
        EXPECT_EQ(t.with(2, key, [](ref<login> const& one) { return one->credit.value(); }), 10) << key;
}

TEST(chosen_key, cannot_be_created_in_an_atomic_even_on_a_lone_node) {
    cluster c(1, seed(4), make_lone);
    c.advance(1s);
    auto const fill = [](login& l) { l.credit += 10; };
    EXPECT_THROW(c.node(0).create_now<login>("ada", fill), boost::system::system_error);
    for (int k = 0; k < 2; ++k) EXPECT_EQ(c.node(0).get_or_create_now<login>("ada", fill)->credit.value(), 10);
}

/// The first caller is cut off at each moment of its call, so it may have the claim, and may have written.
TEST(chosen_key, shows_only_the_values_of_a_call_that_has_succeeded) {
    int overtaken = 0;
    for (auto delay = 0us; delay < 12ms; delay += 400us) {
        three_nodes t(5);
        EXPECT_FALSE(t.create(0, "first"));
        t.c.advance(20s);
        std::optional<error_code> first;
        boost::asio::co_spawn(t.c.node(2).executor(), sign_up(t.c.node(2), "ada", 2, &first), rethrow);
        t.c.advance(delay);
        t.c.partition({2}, {0, 1});
        t.c.advance(15s);
        auto const second = t.create(0, "ada");
        overtaken += !second && !t.shown(2, "ada").empty();
        EXPECT_TRUE(second || first.value()) << "both have succeeded";
        t.heal();
        for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(t.shown(i, "ada"), json_of(second ? 2 : 0)) << delay.count();
    }
    EXPECT_GT(overtaken, 0) << "no caller was cut off after its write";
}

TEST(erased_object, stays_erased_however_late_a_write_comes_and_is_then_removed) {
    for (bool const is_older : {false, true}) {
        three_nodes t(6);
        if (is_older) t.visit(0, "ada");
        EXPECT_FALSE(t.create(0, is_older ? "other" : "ada"));
        t.c.advance(30s);
        t.c.partition({2}, {0, 1});
        t.erase(0, "ada");
        t.c.advance(10min);
        EXPECT_TRUE(t.has_hidden_rest(1, "ada"));
        t.visit(2, "ada");
        t.heal();
        for (std::size_t i = 0; i < 3; ++i) {
            EXPECT_EQ(t.shown(i, "ada"), "");
            EXPECT_EQ(t.with(i, "ada", [](ref<login> const& one) { return one->page.value(); }), "");
            EXPECT_EQ(listed<login>(t.c, i).size(), std::size_t(is_older));
        }
        t.c.advance(2min);
        for (std::size_t i = 0; i < 3; ++i) EXPECT_FALSE(t.has_hidden_rest(i, "ada"));
    }
}

TEST(erased_object, can_be_written_again_without_its_hidden_rest_and_outlasts_a_late_second_erase) {
    three_nodes t(7);
    EXPECT_FALSE(t.create(0, "ada"));
    t.c.advance(30s);
    t.c.partition({2}, {0, 1});
    t.visit(1, "ada");
    t.erase(0, "ada");
    t.erase(2, "ada");
    t.c.advance(2s);
    t.with(0, "ada", [](ref<login> const& one) { return one->phone = "new", 0; });
    t.heal();
    t.c.advance(2min);
    for (std::size_t i = 0; i < 3; ++i)
        EXPECT_EQ(t.shown(i, "ada"), R"({"password":null,"phone":"new","credit":0,"page":null})");
}

TEST(erased_object, that_is_written_in_the_same_turn_exists_and_a_rollback_undoes_the_erase) {
    three_nodes t(8);
    EXPECT_FALSE(t.create(0, "ada"));
    t.with(0, "ada", [&](ref<login> const& one) { return t.c.node(0).atomic([&] { return one.erase(), false; }), 0; });
    t.c.advance(2min);
    EXPECT_EQ(t.shown(1, "ada"), json_of(0));
    t.with(0, "ada", [](ref<login> const& one) { return one.erase(), one->phone = "new", 0; });
    t.c.advance(2min);
    EXPECT_EQ(t.shown(1, "ada"), R"({"password":null,"phone":"new","credit":0,"page":null})");
}

TEST(erased_object, of_a_type_that_is_only_opened_keeps_a_concurrent_write) {
    three_nodes t(9);
    auto const add = [](ref<gauge> const& one) { return one->visits += 1, 0; };
    t.with<gauge>(0, "home", add);
    t.c.advance(2s);
    t.c.partition({2}, {0, 1});
    t.with<gauge>(0, "home", [](ref<gauge> const& one) { return one.erase(), 0; });
    t.with<gauge>(2, "home", add);
    t.heal();
    EXPECT_EQ(t.with<gauge>(1, "home", [](ref<gauge> const& one) { return one->visits.value(); }), 1);
}

TEST(erased_object, is_neither_read_nor_revived_through_the_result_of_get) {
    three_nodes t(10);
    EXPECT_FALSE(t.create(0, "ada"));
    auto const held = t.c.run(0, [](node& n) { return n.get<login>("ada"); });
    t.erase(0, "ada");
    EXPECT_THROW(static_cast<void>(held->password.value()), boost::system::system_error);
    EXPECT_THROW(held->page = "/cart", boost::system::system_error);
    EXPECT_EQ(t.shown(0, "ada"), "");
}

TEST(erased_object, does_not_become_the_next_object_of_its_key) {
    three_nodes t(21);
    EXPECT_FALSE(t.create(0, "ada"));
    t.c.advance(1s);
    std::vector<ref<login>> held;
    held.reserve(2);
    for (std::size_t i = 0; i < 2; ++i) held.push_back(t.c.run(i, [](node& n) { return n.get<login>("ada"); }));
    t.erase(0, "ada");
    EXPECT_FALSE(t.create(0, "ada"));
    t.c.advance(1s);
    for (std::size_t i = 0; i < 2; ++i) {
        EXPECT_THROW(held[i]->page = "/cart", boost::system::system_error);
        auto const update = [&](node& n) { return n.update(held[i], [](login& l) { l.page = "/cart"; }); };
        EXPECT_THROW(t.c.run(i, update), boost::system::system_error);
        held[i].erase();
        EXPECT_EQ(t.shown(i, "ada"), json_of(0));
    }
}

TEST(erased_object, stays_erased_in_a_space_that_has_only_older_objects) {
    three_nodes t(22);
    auto const use = [&](std::size_t i, auto f) {
        return t.c.run(i, [&](node& n) -> awaitable<bool> {
            auto const tenant = n.space("tenant");
            ref<login> const one = co_await tenant.open<login>("ada");
            f(one);
            co_return one.exists();
        });
    };
    auto const visit = [](ref<login> const& one) { one->page = "/cart"; };
    use(0, visit), use(2, visit);
    EXPECT_FALSE(t.create(1, "other"));
    t.c.advance(5s);
    t.c.partition({2}, {0, 1});
    use(0, [](ref<login> const& one) { one.erase(); });
    use(2, visit);
    t.heal();
    EXPECT_FALSE(use(2, [](ref<login> const&) {}));
}

/// Nobody writes a key that its node shows as missing, so each erase is final.
TEST(erased_object, stays_erased_in_random_histories) {
    for (std::uint64_t number = 11; number < 21; ++number) {
        three_nodes t(number);
        dunlin::sim::generator chance(seed(number), "erases");
        std::vector<std::string> const keys{"a", "b", "c", "d", "e", "f"};
        for (auto const& key : keys) EXPECT_FALSE(t.create(0, key));
        t.c.advance(5s);
        std::set<std::string> erased;
        for (int step = 0; step < 40; ++step) {
            auto const i = std::size_t(chance.below(3));
            auto const& key = keys[chance.below(keys.size())];
            auto const what = chance.below(10);
            if (what < 5 && !t.shown(i, key).empty()) t.visit(i, key);
            if (what == 5) t.erase(i, key), erased.insert(key);
            if (what == 6) t.c.partition({i}, {(i + 1) % 3, (i + 2) % 3});
            if (what == 7) t.c.heal();
            if (what == 8) t.c.kill(i), t.c.restart(i);
            t.c.advance(std::chrono::milliseconds(chance.below(what == 9 ? 40'000 : 3)));
        }
        t.heal();
        for (auto const wait : {0min, 3min}) {
            t.c.advance(wait);
            for (auto const& key : keys)
                for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(t.shown(i, key).empty(), erased.contains(key)) << key;
        }
    }
}

} // namespace
} // namespace chosen_keys
