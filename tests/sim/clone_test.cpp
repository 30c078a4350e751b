// One writer in two processes: a copy of a running machine. Both start from the same file and draw the same random
// numbers, so they are the same run of the same node. Each makes its own entries under the same entry numbers.
#include "cluster_fixture.hpp"

using namespace clusters;

namespace {

/// Node 0 and a copy that was made while node 0 ran. Both have written, on different sides of a partition.
struct cloned {
    cluster c;
    std::size_t copy;

    explicit cloned(std::uint64_t seed) : c(4, seed) {
        c.stop(0);
        auto file = c.disk(0).contents();
        c.restart(0);
        copy = c.twin(0, file, true);
        c.wire().partition({{"n0", "n1"}, {"n4", "n2"}, {"n3"}});
        c.restart(copy, 10s);
        for (auto [node, name] : {std::pair<std::size_t, char const*>{0, "the original"}, {copy, "the copy"}})
            for (int k = 0; k < 3; ++k) {
                auto write = [name, k](player& p) {
                    p.name = name + std::to_string(k);
                    p.score += k + 1;
                };
                change(c, node, std::string(node ? "b" : "a") + std::to_string(k), write);
            }
        c.advance(5s);
    }
    bool told(std::size_t i, char const* text) {
        for (auto& a : c.alarms(i))
            if (a.find(text) != a.npos) return true;
        return false;
    }
    bool told_of_clone(std::size_t i) {
        return told(i, "was cloned") || told(i, "two different versions of one log entry");
    }
};

} // namespace

TEST(clone, is_one_writer_in_two_processes) {
    cloned w(seed(11));
    EXPECT_EQ(score(w.c, 1, "a1"), 2);
    EXPECT_EQ(score(w.c, 2, "b1"), 2);
    auto numbers = [&](std::size_t i) { return w.c.vector(i); };
    EXPECT_EQ(numbers(1), numbers(2)) << "the same writers, the same numbers: only their contents differ\n"
                                      << w.c.describe();
}

TEST(clone, is_found_frozen_and_told_on_both_sides) {
    cloned w(seed(12));
    w.c.heal();
    auto found = [&] { return w.told_of_clone(0) && w.told_of_clone(w.copy) && w.told(3, "was cloned"); };
    for (int s = 0; s < 120 && !found(); ++s) w.c.advance(1s);
    EXPECT_TRUE(w.told_of_clone(0)) << w.c.describe();
    EXPECT_TRUE(w.told_of_clone(w.copy)) << w.c.describe();
    EXPECT_TRUE(w.told(1, "was cloned") || w.told(2, "was cloned") || w.told(3, "was cloned")) << w.c.describe();
}

TEST(clone, stops_nobody_else) {
    cloned w(seed(13));
    w.c.heal();
    w.c.advance(60s);
    change(w.c, 1, "by one", [](player& p) { p.score += 1; });
    change(w.c, 3, "by three", [](player& p) { p.score += 3; });
    w.c.advance(30s);
    EXPECT_EQ(score(w.c, 3, "by one"), 1) << w.c.describe();
    EXPECT_EQ(score(w.c, 1, "by three"), 3) << w.c.describe();
    // No node mixes the two histories: none has both the original's object "a0" and the copy's object "b0".
    for (std::size_t i = 1; i < 4; ++i) EXPECT_FALSE(exists(w.c, i, "a0") && exists(w.c, i, "b0")) << w.c.describe();
}

TEST(clone, that_is_started_from_the_file_later_is_another_writer) {
    cluster c(3, seed(14));
    change(c, 0, "a", [](player& p) { p.score += 1; }, true);
    auto copy = c.twin(0, c.disk(0).contents());
    c.restart(copy, 10s);
    for (int k = 0; k < 3; ++k) {
        change(c, 0, "a", [](player& p) { p.score += 1; }, true);
        change(c, copy, "a", [](player& p) { p.score += 10; }, true);
    }
    c.advance(60s); // the two processes have one node id, so they keep taking over each other's links
    c.kill(copy);
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 1, "a"), 34);
    for (std::size_t i = 0; i < 3; ++i)
        for (auto& a : c.alarms(i)) EXPECT_EQ(a.find("cloned"), a.npos) << a;
}

TEST(clone, with_a_copied_identity_is_told_by_all_who_notice_with_both_addresses) {
    cluster c(3, seed(15));
    change(c, 1, "a", [](player& p) { p.score += 1; }, true);
    ASSERT_SETTLES(c);
    auto copy = c.twin(1, c.disk(1).contents());
    c.restart(copy, 10s);
    c.advance(5min);
    std::size_t told = 0;
    for (std::size_t i = 0; i < 4; ++i) {
        std::size_t here = 0;
        for (auto& a : c.alarms(i)) {
            if (a.find("dunlin.net.copied") == a.npos) continue;
            ++here;
            EXPECT_TRUE(a.find("n1:1") != a.npos && a.find("n3:1") != a.npos && a.find("FILE.identity") != a.npos) << a;
        }
        EXPECT_LE(here, 2u) << c.describe();
        told += here > 0;
        if (i == 1 || i == copy) { EXPECT_GE(here, 1u) << c.describe(); }
    }
    EXPECT_GE(told, 3u) << c.describe();
}
