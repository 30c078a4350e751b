// Tests the reports of a watch of a type. The node runs in the simulator, so a missing report makes the test fail
// instead of hang.
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/gateway/feed.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <gtest/gtest.h>

namespace gateway_feed {
struct leaf {
    dunlin::counter n;
};
DUNLIN_OBJECT(leaf, n)

using leaves = std::vector<dunlin::ref<leaf>>;

dunlin::awaitable<std::string> next(dunlin::web::feed& from) {
    bool changed = co_await from.changed();
    std::string text;
    if (changed) co_await from.read(text);
    co_return text;
}

dunlin::awaitable<void> grow(dunlin::node& n, leaves& all, int count) {
    for (int k = 0; k < count; ++k) {
        std::string key = "leaf " + std::to_string(k);
        dunlin::ref<leaf> one = co_await n.open<leaf>(key);
        one->n += 1;
        all.push_back(one);
    }
}

/// Reads until each of these texts was reported.
dunlin::awaitable<void> expect(dunlin::web::feed& from, std::set<std::string> missing) {
    while (!missing.empty()) {
        auto text = co_await next(from);
        missing.erase(text);
    }
}

TEST(gateway_feed, tells_which_objects_were_erased_among_more_changes_than_it_can_name) {
    dunlin::sim::cluster c(1, 1);
    auto watches = [](dunlin::node& n) -> dunlin::awaitable<void> {
        constexpr int count = 1500; // a watch remembers the keys of at most 1,024 changed objects
        leaves all;
        co_await grow(n, all, count);
        auto from = dunlin::web::feed_of(n.space("main"), "leaf");
        co_await from->begin();
        for (int k = 0; k < count; ++k) co_await next(*from);
        for (auto& one : all) one->n += 1;
        std::set<std::string> missing;
        for (int k = count - 300; k < count; ++k) {
            all[std::size_t(k)].erase();
            missing.insert(R"({"key":"leaf )" + std::to_string(k) + R"(","value":null})");
        }
        for (int k = 0; k < count - 300; ++k)
            missing.insert(R"({"key":"leaf )" + std::to_string(k) + R"(","value":{"n":2}})");
        co_await expect(*from, missing);
    };
    c.run(0, watches);
}

TEST(gateway_feed, ends_with_an_error_if_it_cannot_name_all_that_were_erased) {
    dunlin::sim::cluster c(1, 1);
    auto watches = [](dunlin::node& n) -> dunlin::awaitable<void> {
        constexpr int count = 18'000; // a watch remembers at most 1,024 keys, and 16,384 more of erased objects
        leaves all;
        co_await grow(n, all, count);
        auto from = dunlin::web::feed_of(n.space("main"), "leaf");
        co_await from->begin();
        co_await next(*from);
        for (auto& one : all) one.erase();
        int told = 0;
        try {
            for (; told <= 2 * count; ++told) co_await next(*from);
        } catch (boost::system::system_error const& e) {
            EXPECT_EQ(e.code(), dunlin::node_errc::overloaded) << e.what();
            co_return;
        }
        ADD_FAILURE() << told << " reports and no error";
    };
    c.run(0, watches);
}
} // namespace gateway_feed
