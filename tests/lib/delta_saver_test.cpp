// When the deltas that wait for cold objects are appended to rows, and when an object has to be loaded instead.
#include "stored_lamps.hpp"
#include <dunlin/lib/space/delta_saver.hpp>

namespace dunlin {
namespace {

struct saved_deltas : stored_lamps, delta_host {
    cold_objects cold{codec};
    delta_saver saver{*this, file, codec, cold};
    std::uint64_t entries = 0;
    std::uint32_t space = 1;
    bool may_append = true;
    keys loaded, failed;

    /// An entry of the peer lights a cold lamp. The entry's number is also its position in the log.
    void receive(std::string const& key) {
        ++entries;
        cold.received.add(codec.number_of(lamps), key, record(dot(slot, entries)), entries);
    }
    void replay(std::string const& key) { cold.replayed.add(codec.number_of(lamps), key, record(dot(slot, 1)), 0); }

    std::uint32_t readable_space() const override { return space; }
    bool may_append_to_row(type_and_key const&) const override { return may_append; }
    void begin_load(type_and_key const& name) override { loaded.push_back(name.key); }
    std::int64_t now_ms() const override { return owner.wall_ms; }
    void row_is_queued(std::int64_t) override {}
    void row_not_written(type_and_key const& name, write_result const&) override { failed.push_back(name.key); }
};

TEST_F(saved_deltas, leave_the_memory_in_the_order_of_their_rows_when_they_exceed_half_of_the_limit) {
    auto const order = by_hash({"a", "b"});
    receive(order[1]);
    receive(order[0]);
    saver.limit(2 * cold.received.bytes());
    EXPECT_TRUE(file.keys(1).empty());
    saver.limit(2 * cold.received.bytes() - 1);
    ASSERT_EQ(file.keys(1), keys{order[0]});
    EXPECT_EQ(lamp_of(*codec.read(lamps, order[0], row(order[0]))).lit.value(), 1);
    EXPECT_FALSE(cold.has_deltas({&lamps, order[0]}));
    EXPECT_TRUE(cold.has_deltas({&lamps, order[1]}));
}

TEST_F(saved_deltas, are_written_by_a_checkpoint_only_if_they_are_older_than_it) {
    EXPECT_FALSE(saver.oldest());
    entries = 4;
    receive("a");
    EXPECT_EQ(saver.oldest(), 5u);
    EXPECT_FALSE(saver.save_older(5));
    EXPECT_TRUE(saver.save_older(6));
    EXPECT_EQ(file.keys(1), keys{"a"});
    EXPECT_FALSE(saver.oldest());
}

TEST_F(saved_deltas, wait_while_their_row_is_in_use) {
    receive("a");
    may_append = false;
    saver.limit(0);
    EXPECT_FALSE(saver.save_all());
    EXPECT_TRUE(file.keys(1).empty() && loaded.empty());
    EXPECT_EQ(saver.oldest(), 1u);
}

TEST_F(saved_deltas, make_their_object_load_while_the_rows_are_hidden) {
    receive("a");
    space = 0;
    saver.limit(0);
    EXPECT_EQ(loaded, keys{"a"});
    EXPECT_TRUE(file.keys(1).empty());
}

TEST_F(saved_deltas, are_never_appended_if_the_row_may_have_some_of_them) {
    EXPECT_FALSE(saver.load_replayed());
    replay("a");
    receive("a");
    EXPECT_EQ(saver.oldest(), 0u) << "the checkpoint row must not rise";
    EXPECT_FALSE(saver.save_older(9));
    EXPECT_TRUE(saver.load_replayed());
    EXPECT_EQ(loaded, (keys{"a", "a"}));
    EXPECT_TRUE(file.keys(1).empty());
}

TEST_F(saved_deltas, are_all_written_at_a_stop_if_they_are_few) {
    for (int n = 0; n < 1000; ++n) receive(std::to_string(n));
    EXPECT_TRUE(saver.are_few());
    receive("one more");
    EXPECT_FALSE(saver.are_few());
    EXPECT_TRUE(saver.save_all());
    EXPECT_EQ(file.keys(1).size(), 1001u);
    replay("a");
    EXPECT_FALSE(saver.are_few()) << "a load would be needed";
}

TEST_F(saved_deltas, are_reported_if_their_write_fails) {
    receive("a");
    file.error = store_errc::too_large;
    EXPECT_TRUE(saver.save_all());
    file.run();
    EXPECT_EQ(failed, keys{"a"});
}

} // namespace
} // namespace dunlin
