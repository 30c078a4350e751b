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

} // namespace receipt_tests
