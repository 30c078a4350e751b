// A change that saved() has confirmed stays, whatever happens to its object or to the disk afterwards.
#include "cluster_fixture.hpp"

namespace confirmed_changes {

using namespace clusters;
using dunlin::sim::disk_fault, dunlin::sim::on_sync;

void rename(cluster& c, std::size_t i, std::size_t bytes) {
    change(
        c, i, "a", [bytes](player& p) { p.name = std::string(bytes, 'x'); }, true);
}
void add_one(cluster& c, std::size_t i, std::string const& key = "a") {
    change(
        c, i, key, [](player& p) { p.score += 1; }, true);
}
void restart_all(cluster& c) {
    for (std::size_t i = 0; i < c.size(); ++i) c.stop(i);
    for (std::size_t i = 0; i < c.size(); ++i) c.restart(i);
}

// From 64 KiB on, only the deltas of an object are saved.
TEST(confirmed_changes, stay_while_their_object_shrinks_and_grows) {
    for (auto const& sizes : {std::vector<std::size_t>{5}, {5, 100'000}, {70'000, 5, 70'000, 5}}) {
        cluster c(2, seed(1));
        rename(c, 0, 100'000);
        ASSERT_SETTLES(c);
        restart_all(c);
        EXPECT_EQ(score(c, 1, "a"), 0); // so that the peer has the object in memory too
        for (auto bytes : sizes) {
            rename(c, 0, bytes);
            for (int k = 0; k < 10; ++k) add_one(c, 0), score(c, 1, "a");
        }
        ASSERT_SETTLES(c);
        restart_all(c);
        for (std::size_t i : {0u, 1u}) EXPECT_EQ(score(c, i, "a"), 10 * long(sizes.size())) << "node " << i;
    }
}

// The next process does not know of the failed sync, and reads the dropped pages from the kernel's cache.
TEST(confirmed_changes, stay_if_an_earlier_process_had_a_failed_sync) {
    cluster c(1, seed(1));
    add_one(c, 0);
    c.disk(0).add(disk_fault(on_sync, 1).dropping());
    change(c, 0, "b", [](player& p) { p.score += 1; });
    c.advance(10ms);
    ASSERT_EQ(c.disk(0).counts.fired, 1u);
    c.kill(0);
    c.restart(0);
    add_one(c, 0);
    c.crash(0);
    c.restart(0);
    EXPECT_EQ(score(c, 0, "a"), 2);
}

// The checkpoint of the reopened file ends half way, because the database cannot grow.
TEST(confirmed_changes, stay_after_a_failed_sync_a_full_disk_and_a_power_cut) {
    for (std::uint64_t room = 0; room < 100'000; room += 8'192) {
        cluster c(1, seed(1), [](std::size_t, dunlin::options& o) { o.save_delay(0s); });
        add_one(c, 0);
        c.advance(5s); // the idle store checkpoints the WAL
        c.disk(0).add(disk_fault(on_sync, 1).dropping());
        change(c, 0, "b", [](player& p) { p.name = std::string(50'000, 'x'); });
        c.advance(10ms);
        ASSERT_EQ(c.disk(0).counts.fired, 1u);
        c.disk(0).set_room(c.disk(0).used_bytes() + room);
        c.advance(5s);
        c.crash(0);
        c.disk(0).clear_faults();
        ASSERT_NO_THROW(c.restart(0)) << room;
        EXPECT_EQ(score(c, 0, "a"), 1) << room;
    }
}

// A large object has parts, and the read of a part can fail before the listing has its first object.
TEST(confirmed_changes, stay_if_a_read_fails_in_a_listing) {
    cluster c(1, seed(1));
    for (int k = 0; k < 8; ++k)
        change(
            c, 0, key_of(k), [](player& p) { p.name = std::string(20'000, 'x'); }, true);
    auto const before = c.digest(0);
    int failed = 0;
    for (std::uint64_t n = 1; n < 12; ++n) {
        restart_all(c);
        c.disk(0).add(disk_fault(dunlin::sim::on_read, n));
        try {
            c.digest(0);
        } catch (boost::system::system_error const&) { ++failed; }
        c.disk(0).clear_faults();
        c.advance(5s);
        EXPECT_EQ(c.digest(0), before) << n;
    }
    EXPECT_GT(failed, 0);
}

} // namespace confirmed_changes
