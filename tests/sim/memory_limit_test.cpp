// The memory limit: which objects are evicted, how many at a time, and how much memory a node reports.
#include "cluster_fixture.hpp"
#include <dunlin/lib/sim/disk.hpp>

using namespace clusters;

namespace {
constexpr std::size_t limit = 64 << 10;
void little_room(std::size_t, dunlin::options& o) { o.memory(limit); }

std::size_t in_memory(cluster& c) { return c.node(0).space("main").body()->objects().cache().size(); }
} // namespace

// Guards against a bug: each object created while the disk was busy caused all other objects to be evicted, and their
// states filled the queue of the store.
TEST(memory, over_its_limit_lets_only_as_many_objects_leave_as_are_too_many) {
    cluster c(1, seed(71), little_room);
    change(
        c, 0, "first", [](player& p) { p.score += 1; }, true);
    c.disk(0).timing.sync = 100ms;
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        for (int k = 0; k < 400; ++k) {
            auto key = key_of(k);
            dunlin::ref<player> p = co_await n.open<player>(key);
            p->score += 1;
        }
    });
    c.disk(0).timing.sync = 1ms;
    c.advance(1min);
    auto left = in_memory(c);
    auto bytes = c.node(0).space("main").body()->objects().cache().bytes();
    EXPECT_LE(bytes, limit);
    EXPECT_GE(bytes, limit / 2) << "only " << left << " objects stayed";
    for (int k = 0; k < 400; ++k) ASSERT_EQ(score(c, 0, key_of(k)), 1) << k;
}

TEST(memory, of_an_object_that_is_always_held_is_measured_as_it_grows) {
    cluster c(1, seed(72));
    auto bytes = c.run(0, [](dunlin::node& n) -> awaitable<std::size_t> {
        dunlin::ref<player> p = co_await n.open<player>("p");
        for (int k = 0; k < 20'000; ++k) {
            p->friends.insert("a friend with a long name " + std::to_string(k));
            if (k % 100 == 99) n.seal();
        }
        co_return n.space("main").body()->objects().cache().bytes();
    });
    EXPECT_GE(bytes, 20'000u * 60);
    EXPECT_LE(bytes, 20'000u * 200);
}

// The schema and the list of runs are always in memory. They must not cause memory_full, even if they exceed the limit.
TEST(memory, what_a_space_itself_keeps_in_memory_is_no_memory_full_of_pins) {
    cluster c(1, seed(338), [](std::size_t, dunlin::options& o) { o.memory(100); });
    for (int k = 0; k < 5; ++k)
        change(
            c, 0, "p" + std::to_string(k), [](player& p) { p.score += 1; }, true);
    for (int k = 0; k < 5; ++k) EXPECT_EQ(score(c, 0, "p" + std::to_string(k)), 1);
}

// If the objects that refs keep in memory exceed the memory limit, open() fails with memory_full. The refs still work.
TEST(memory, a_memory_full_of_pins_is_a_named_error) {
    cluster c(1, seed(103), [](std::size_t, dunlin::options& o) { o.memory(32 << 10); });
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        std::vector<dunlin::ref<player>> pins;
        boost::system::error_code ec;
        for (int k = 0; k < 1000 && !ec; ++k) {
            try {
                dunlin::ref<player> p = co_await n.open<player>("p" + std::to_string(k));
                p->name = std::string(500, 'x');
                n.seal();
                pins.push_back(std::move(p));
            } catch (boost::system::system_error const& e) { ec = e.code(); }
        }
        EXPECT_EQ(ec, dunlin::make_error_code(dunlin::node_errc::memory_full));
        EXPECT_GT(pins.size(), 20u);
        EXPECT_LT(pins.size(), 200u);
        pins[0]->score += 1; // an existing ref still works
        pins.clear();
        dunlin::ref<player> more = co_await n.open<player>("one more");
        EXPECT_FALSE(more.exists());
    });
}
