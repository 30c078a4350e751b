// Reads of rows wait for earlier writes, so that they miss nothing.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct rows_of_objects : stored_lamps {
    object_rows& rows = objects().rows();

    void write_delta(std::string const& key, std::string delta = "delta") {
        rows.write_cold({&lamps(), key}, delta_write{name_of(key), std::move(delta), 0, 0}, 0);
    }
    /// Returns the record of an entry in which the peer lights the lamp once more.
    std::string record(std::string const& key) {
        add_deltas(key);
        space.settle();
        return cold().received.take(codec().number_of(lamps()), key).records;
    }
    /// Adds a pending delta that the space writes as soon as it looks for room.
    void add_surplus_delta(std::string const& key) {
        add_deltas(key);
        space.settle();
        setup().thresholds.pending_bytes = 0;
    }
};

TEST_F(rows_of_objects, are_read_with_the_deltas_that_were_being_written) {
    add_surplus_delta("b");
    write_delta("a");
    std::optional<list_page> read;
    rows.read_page({0, 0, -1, 256, 1 << 20, true}, [&](auto ec, list_page const& page) {
        EXPECT_FALSE(ec);
        EXPECT_TRUE(cold().has_deltas({&lamps(), "b"})) << "no delta is written before the page is read";
        read = page;
    });
    space.settle();
    ASSERT_EQ(read.value().items.size(), 1u);
    EXPECT_EQ(read->items[0].object.deltas, "delta");
    EXPECT_EQ(lit_in_row("b"), 1) << "it is written after the page";
}

TEST_F(rows_of_objects, let_more_deltas_follow_when_they_are_written) {
    add_surplus_delta("b");
    write_delta("a");
    EXPECT_EQ(lit_in_row("b"), 1);
}

TEST_F(rows_of_objects, delay_a_load_until_all_writes_of_the_object_are_done) {
    auto first = record("a"), second = record("a");
    write_delta("a", first);
    space.world.step(); // the second write misses this commit
    write_delta("a", second);
    EXPECT_FALSE(rows.load_after({&lamps(), "c"})) << "its row is not being written";
    auto const loads = space->context().counts.loads;
    EXPECT_EQ(space.get<stored_lamp>("a").lit.value(), 2);
    EXPECT_EQ(space->context().counts.loads, loads + 1);
}

TEST_F(rows_of_objects, resume_a_checkpoint_when_half_of_many_writes_are_done) {
    int queued = 0, written = 0;
    for (; !rows.is_writing_much(); ++queued) rows.write(erase_write{name_of("a")}, 0, [&](auto&) { ++written; });
    bool resumed = false;
    rows.wait([&] { resumed = true; });
    space.wait([&] { return resumed; });
    EXPECT_GE(written, queued / 2);
    EXPECT_FALSE(rows.is_writing_much());
    space.settle();
    EXPECT_EQ(written, queued);
}

TEST_F(rows_of_objects, are_loaded_in_the_order_of_their_names) {
    write_delta("a");
    std::vector<object_state> found;
    rows.load({name_of("b"), name_of("a")}, [&](std::vector<object_state>&& all) { found = std::move(all); });
    space.settle();
    ASSERT_EQ(found.size(), 2u);
    EXPECT_EQ(found[0].is, row_presence::absent);
    EXPECT_EQ(found[1].deltas, "delta");
}

TEST_F(rows_of_objects, are_all_erased_in_one_space) {
    int written = 0;
    auto count = [&](write_result const& r) { written += !r.error; };
    for (int n = 0; n < 1000; ++n) rows.write_other(state_write{name_of(std::to_string(n), staging()), "state"}, count);
    rows.write_other(state_write{name_of("a"), "state"}, count);
    std::optional<bool> erased;
    rows.erase_all(staging(), [&](bool) { ADD_FAILURE() << "the later call goes on"; });
    rows.erase_all(staging(), [&](bool ok) { erased = ok; });
    space.settle();
    EXPECT_EQ(erased, true);
    EXPECT_EQ(written, 1001);
    EXPECT_EQ(row_keys(), keys{"a"});
    EXPECT_EQ(row_keys(staging()), keys{});
}

TEST_F(rows_of_objects, are_left_alone_while_the_file_has_failed) {
    add_row("z");
    space->file().fail(store_errc::unknown_outcome); // the store works, as if the node had opened it again already
    std::optional<bool> erased;
    rows.erase_all(space->file().number(), [&](bool ok) { erased = ok; });
    EXPECT_EQ(erased, false);
    rows.when_written([] { ADD_FAILURE(); });
    int cancelled = 0;
    auto count = [&](write_result const& r) { cancelled += r.error == boost::system::errc::operation_canceled; };
    rows.write(delta_write{name_of("a"), "delta", 0, 0}, 0, count);
    write_delta("b");
    rows.write_other(delta_write{name_of("c"), "delta", 0, 0}, count);
    EXPECT_EQ(row_keys(), keys{"z"});
    EXPECT_TRUE(rows.none());
    EXPECT_EQ(cancelled, 2);
    EXPECT_EQ(space.alarms, keys{}) << "the node reports the failure once";
}

} // namespace
} // namespace dunlin
