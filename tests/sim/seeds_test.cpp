// Random histories. To repeat one, set DUNLIN_SEED=17 and use --gtest_filter='heavy_seeds.*'.
#include "history.hpp"
#include <dunlin/net/system/rare_path.hpp>

using namespace clusters;

namespace {
constexpr int steps = 60;

void histories(std::uint64_t from, std::uint64_t count, char const* scenario = "") {
    if (std::getenv("DUNLIN_SEED")) {
        from = seed(0);
        count = 1;
    }
    long lost = 0;
    for (auto s = from; s < from + count; ++s) {
        history h(s, find_scenario(scenario));
        EXPECT_EQ(h.run(steps), "");
        if (testing::Test::HasFailure()) return;
        lost += h.lost;
        if (count == 1)
            std::cout << "seed " << s << ", fingerprint " << h.c.time().fingerprint() << ", lost " << h.lost << '\n';
    }
    // The scenarios have few crashes.
    EXPECT_TRUE(count == 1 || *scenario || lost > 0)
        << "no crash took anything: these histories cannot show that saved is saved";
}
} // namespace

TEST(heavy_seeds, keep_every_promise_1_to_50) { histories(1, 50); }
TEST(heavy_seeds, keep_every_promise_51_to_100) { histories(51, 50); }
TEST(heavy_seeds, keep_every_promise_101_to_150) { histories(101, 50); }
TEST(heavy_seeds, keep_every_promise_151_to_200) { histories(151, 50); }
TEST(heavy_seeds, keep_every_promise_201_to_250) { histories(201, 50); }
TEST(heavy_seeds, keep_every_promise_251_to_300) { histories(251, 50); }
TEST(heavy_seeds, keep_every_promise_in_closings) { histories(1, 50, "closings"); }
TEST(heavy_seeds, keep_every_promise_in_joins) { histories(1, 50, "joins"); }

TEST(heavy_seeds, reach_every_rare_path) {
    using dunlin::path_mark;
    for (auto m = path_mark::first; m; m = m->next) m->count = 0;
    auto missed = [] {
        std::string names;
        // The tests of these features assert that they reach their paths.
        std::set<std::string> const elsewhere{"index",  "open_now", "names",      "cleanup", "alone", "jobs",
                                              "commit", "write",    "query",      "archive", "slow",  "report",
                                              "lookup", "origins",  "references", "census"};
        for (auto m = path_mark::first; m; m = m->next)
            if (std::string const name = m->name; !m->count && !elsewhere.contains(name.substr(0, name.find(':'))))
                names += name + "\n";
        return names;
    };
    ASSERT_NE(missed(), "");
    // A random bit hits a row that is then joined only once in 400 histories.
    for (std::uint64_t s = 1; s <= 20; ++s) ASSERT_EQ(history(s, find_scenario("rows")).run(steps), "");
    for (std::uint64_t s = 501; s <= 1500 && !missed().empty(); ++s) ASSERT_EQ(history(s).run(steps), "");
    EXPECT_EQ(missed(), "");
}

TEST(heavy_seeds, run_equally_when_they_are_equal) {
    auto run = [](std::uint64_t s) {
        history h(s);
        EXPECT_EQ(h.run(30), "");
        return h.c.time().fingerprint();
    };
    std::set<std::uint64_t> different;
    for (auto s : {110, 17, 5}) {
        auto first = run(std::uint64_t(s));
        std::vector<std::unique_ptr<char[]>> elsewhere; // so that the second run gets other heap addresses
        for (std::size_t n = 1; n < 5000; ++n) elsewhere.push_back(std::make_unique<char[]>(n));
        EXPECT_EQ(run(std::uint64_t(s)), first) << "seed " << s;
        different.insert(first);
    }
    EXPECT_EQ(different.size(), 3u);
}
