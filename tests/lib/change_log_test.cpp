// Readers of a change log, each at its own pace, must miss no change and end with the right objects.
#include <dunlin/lib/space/core/watch/change_log.hpp>
#include <gtest/gtest.h>
#include <random>
#include <set>

namespace change_log_test {
using namespace dunlin;

struct follower {
    change_log::reader place;
    std::set<std::string> shown;
    std::map<std::string, std::uint64_t> unreported; // the changed members of each key

    void take(change_log& log, thresholds const& t, std::set<std::string> const& objects) {
        auto c = log.take(place, t);
        for (auto& [key, members] : unreported)
            if (c.key.empty() || c.key == key) members &= ~c.members;
        if (c.key.empty() && c.erased) shown.clear();
        if (c.key.empty())
            shown.insert(objects.begin(), objects.end());
        else if (c.erased || !objects.contains(c.key))
            shown.erase(c.key);
        else
            shown.insert(c.key);
    }
};

void play(unsigned seed) {
    std::mt19937 chance(seed);
    thresholds t;
    t.watch_keys = 1 + chance() % 8;
    std::array<follower, 4> all;
    change_log log;
    for (auto& one : all) log.add(one.place);
    std::set<std::string> objects;
    for (int step = 0; step < 1000; ++step) {
        auto key = std::to_string(chance() % (1 + seed % 60));
        change_record c{key, std::uint64_t(1) << chance() % 8, chance() % 3 == 0, false, dot()};
        c.erased ? void(objects.erase(key)) : void(objects.insert(key));
        for (auto& one : all) one.unreported[key] |= c.members;
        if (chance() % 50 == 0) c.key.clear(); // the node cannot tell which object it was
        log.append(c, t);
        for (std::size_t n = 0; n < all.size(); ++n)
            if (chance() % (1 + n * n * n * n) == 0 && log.has_news(all[n].place)) all[n].take(log, t, objects);
        ASSERT_LE(log.size(), 2 * (19 * t.watch_keys + 4) + 1);
    }
    for (auto& one : all) {
        while (log.has_news(one.place)) one.take(log, t, objects);
        EXPECT_EQ(one.shown, objects);
        for (auto& [key, members] : one.unreported) EXPECT_EQ(members, 0u) << key;
    }
    EXPECT_EQ(log.size(), 0u);
}

TEST(change_log, readers_miss_nothing) {
    for (unsigned seed = 1; seed <= 120 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        play(seed);
    }
}

TEST(change_log, a_reader_that_keeps_up_gets_only_what_has_changed) {
    change_log::reader fast, idle;
    change_log log;
    log.add(fast);
    log.add(idle);
    for (std::uint64_t n = 0; n < 5000; ++n) {
        log.append({std::to_string(n % 3), std::uint64_t(1) << n % 7, false, false, dot()}, usual_thresholds);
        ASSERT_EQ(log.take(fast, usual_thresholds).members, std::uint64_t(1) << n % 7);
        ASSERT_FALSE(log.has_news(fast));
    }
    EXPECT_LT(log.size(), 200u);
}
} // namespace change_log_test
