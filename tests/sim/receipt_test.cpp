// Tests which changes are covered by the receipt that seal() returns.
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace receipt_tests {
using boost::asio::awaitable;
using namespace std::chrono_literals;

struct purse {
    dunlin::indexed<dunlin::counter> coins;
};
DUNLIN_OBJECT(purse, coins)

struct sealed_changes : testing::Test {
    dunlin::sim::cluster c{1, 1};

    /// Changes a purse, calls `between`, and checks that the next receipt still covers the change.
    template <class F> void expect_covered_after(F between) {
        c.run(0, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<purse> ann = co_await n.open<purse>("ann");
            c.disk(0).timing.sync = 1s;
            ann->coins += 1;
            co_await between(n);
            dunlin::receipt r = n.seal();
            EXPECT_FALSE(r.is_saved()) << "the disk cannot have it yet";
            EXPECT_FALSE(n.seal().is_saved()) << "a later receipt covers it too";
            co_await r.saved();
        });
        c.crash(0);
        c.disk(0).timing.sync = 1ms;
        c.restart(0);
        c.run(0, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<purse> ann = co_await n.open<purse>("ann");
            EXPECT_EQ(ann->coins.value(), 1);
        });
    }
};

TEST_F(sealed_changes, include_those_before_a_wait) {
    expect_covered_after([](dunlin::node& n) -> awaitable<void> { co_await n.open<purse>("ann"); });
}

TEST_F(sealed_changes, include_those_before_a_query) {
    expect_covered_after([](dunlin::node& n) -> awaitable<void> {
        (void)n.all<purse>().order_by(&purse::coins).local();
        co_return;
    });
}

TEST_F(sealed_changes, include_those_before_an_atomic_that_changed_nothing) {
    expect_covered_after([](dunlin::node& n) -> awaitable<void> {
        EXPECT_FALSE(n.atomic([] { return false; }));
        EXPECT_FALSE(n.atomic([] {}).is_saved());
        co_return;
    });
}

TEST_F(sealed_changes, include_those_of_an_earlier_atomic) {
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<purse> ann = co_await n.open<purse>("ann");
        EXPECT_FALSE(n.atomic([&] { ann->coins += 1; }).is_saved());
        EXPECT_FALSE(n.seal().is_saved());
    });
}

/// Adds a coin, and returns the result of saved().
boost::system::error_code add_and_save(dunlin::sim::cluster& c, std::size_t i) {
    boost::system::error_code result;
    c.run(i, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<purse> ann = co_await n.open<purse>("ann");
        ann->coins += 1;
        dunlin::receipt const made = n.seal();
        try {
            co_await made.saved();
        } catch (boost::system::system_error const& e) { result = e.code(); }
    });
    return result;
}

std::int64_t coins_after_power_cut(dunlin::sim::cluster& c, std::size_t survivor) {
    for (std::size_t i = 0; i < c.size(); ++i) c.crash(i);
    c.restart(survivor);
    return c.run(survivor, [](dunlin::node& n) -> awaitable<std::int64_t> {
        dunlin::ref<purse> ann = co_await n.open<purse>("ann");
        co_return ann->coins.value();
    });
}

void on_disposable_disk(std::size_t, dunlin::options& o) { o.disposable(true); }

TEST(saved, on_a_disposable_node_survives_the_loss_of_its_machine) {
    dunlin::sim::cluster c(2, 1, on_disposable_disk);
    c.advance(10s);
    c.disk(0).timing.sync = 500ms;
    EXPECT_FALSE(add_and_save(c, 1));
    EXPECT_EQ(coins_after_power_cut(c, 0), 1);
}

TEST(saved, on_a_disposable_node_fails_while_the_other_machine_is_down) {
    dunlin::sim::cluster c(2, 1, on_disposable_disk);
    c.advance(10s);
    c.crash(0);
    EXPECT_EQ(add_and_save(c, 1), dunlin::node_errc::timed_out);
}

TEST(saved, on_a_lone_disposable_node_needs_only_its_disk) {
    dunlin::sim::cluster c(1, 1, on_disposable_disk);
    EXPECT_FALSE(add_and_save(c, 0));
    EXPECT_EQ(coins_after_power_cut(c, 0), 1);
}

TEST(saved, on_a_node_with_only_join_waits_for_a_member) {
    dunlin::sim::cluster c(2, 1, [](std::size_t i, dunlin::options& o) { o.data(i ? "" : "node.db"); });
    c.advance(10s);
    c.disk(0).timing.sync = 500ms;
    EXPECT_FALSE(add_and_save(c, 1));
    EXPECT_EQ(coins_after_power_cut(c, 0), 1);
}

TEST(saved, without_any_file_succeeds_only_if_that_was_asked_for) {
    dunlin::sim::cluster c(2, 1, [](std::size_t i, dunlin::options& o) { o.data(i ? "" : ":memory:"); });
    c.advance(10s);
    EXPECT_FALSE(add_and_save(c, 0));
    EXPECT_EQ(add_and_save(c, 1), dunlin::node_errc::timed_out);
}

} // namespace receipt_tests
