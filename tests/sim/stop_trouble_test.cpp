// A node that is stopped while something is wrong: its disk is full, or nothing runs on the executor of a space.
#include "cluster_fixture.hpp"

using namespace clusters;

struct visit {
    dunlin::map<std::string, dunlin::counter> pages;
    dunlin::expiry ends;
};
DUNLIN_OBJECT(visit, pages, ends)

namespace {
std::size_t alarms_with(cluster& c, std::string const& text) {
    auto& all = c.alarms(0);
    return std::size_t(std::count_if(all.begin(), all.end(), [&](auto& a) { return a.find(text) != a.npos; }));
}

/// Fills the disk, and then changes ten objects. None of these changes can be saved.
void fill_disk(cluster& c) {
    change(
        c, 0, "before", [](player& p) { p.score += 1; }, true);
    c.disk(0).set_room(c.disk(0).used_bytes());
    for (int n = 0; n < 10; ++n)
        change(c, 0, "p" + std::to_string(n), [](player& p) { p.name = std::string(10'000, 'x'); });
    c.advance(5s);
    ASSERT_GT(alarms_with(c, "disk_full"), 0u);
}

std::size_t name_size(cluster& c, std::string const& key) {
    return look(c, 0, key, [](player& p) { return std::string(p.name).size(); });
}
} // namespace

TEST(stopping_in_trouble, tells_once_that_the_last_changes_are_not_saved) {
    cluster c(1, seed(7));
    fill_disk(c);
    auto before = c.alarms(0).size();
    c.stop(0);
    EXPECT_EQ(alarms_with(c, "could not be saved"), 1u);
    EXPECT_NE(c.alarms(0).back().find("make room"), std::string::npos) << c.alarms(0).back();
    EXPECT_EQ(c.alarms(0).size(), before + 1);
    c.disk(0).set_room(~std::uint64_t(0));
    c.restart(0);
    EXPECT_EQ(name_size(c, "p1"), 10'000u) << "the ring has kept it";
}

TEST(stopping_in_trouble, saves_all_if_there_is_room_again) {
    cluster c(1, seed(8));
    fill_disk(c);
    c.disk(0).set_room(~std::uint64_t(0));
    c.stop(0);
    EXPECT_EQ(alarms_with(c, "could not be saved"), 0u);
    c.restart(0);
    EXPECT_EQ(name_size(c, "p1"), 10'000u);
}

// The program stops the thread of one space before it stops the node. The other spaces must still be saved.
TEST(stopping_in_trouble, waits_a_while_for_a_space_whose_executor_does_not_run) {
    cluster c(1, seed(9));
    auto& stands = c.time().make_process("stands");
    c.time().hold(stands);
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        n.space("shop", stands.get_executor());
        dunlin::ref<player> p = co_await n.open<player>("p");
        p->score += 7;
    });
    auto before = c.time().now();
    c.stop(0);
    EXPECT_LT(c.time().now() - before, 30s);
    EXPECT_EQ(alarms_with(c, "space shop"), 1u);
    c.restart(0);
    EXPECT_EQ(score(c, 0, "p"), 7);
}

// A change of an expired object first removes its old contents. Once a stopping node accepts no more changes
// (end_changes()), it must refuse that removal too.
TEST(stopping_in_trouble, changes_nothing_of_an_expired_object_after_the_last_save) {
    cluster c(1, seed(10));
    c.run(0, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<visit> v = co_await n.open<visit>("v");
        v->pages["home"] += 1;
        v->ends.keep(1s);
        co_await n.seal().saved();
        co_await c.time().sleep(3s);
        n.space("main").body()->end_changes();
        auto before = c.vector(0);
        EXPECT_THROW(v->pages["home"] += 1, boost::system::system_error);
        co_await c.time().sleep(1s);
        EXPECT_EQ(c.vector(0), before);
    });
}
