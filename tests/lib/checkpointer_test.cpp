// In which order changed objects are written, and when a checkpoint goes on or ends.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct changed_rows : stored_lamps {
    checkpointer& checkpoints() { return space->checkpoints(); }
    std::uint64_t checkpoint_row() { return space.file().checkpoint_row(); }
    void change_many(int count) {
        for (int n = 0; n < count; ++n) add_resident(std::to_string(n));
        space.settle();
    }
    void checkpoint() {
        checkpoints().begin();
        space.settle();
    }
    bool is_all_written() { return !objects().saver().unsaved().oldest(); }
};

TEST_F(changed_rows, are_written_up_to_a_position_of_the_log) {
    add_resident("d");
    add_deltas("d");
    checkpoint();
    auto const before = checkpoint_row();
    auto const waiting = by_hash({"x", "y"});
    add_deltas("a");
    add_deltas(waiting[0]);
    add_resident("b");
    add_resident("c");
    space.of<stored_lamp>("a"); // it is loaded last, but lacks the oldest entry
    space.settle();
    EXPECT_EQ(objects().saver().unsaved().oldest(), resident("a"));
    seen->rows = 0;
    checkpoints().begin();
    EXPECT_EQ(seen->rows, 0u) << "not in the middle of a change";
    add_resident("d");
    add_deltas(waiting[1]);
    EXPECT_EQ(row_keys(), by_hash({"a", "b", "c", "d", waiting[0]}));
    EXPECT_EQ(objects().saver().unsaved().oldest(), resident("d"));
    EXPECT_GT(checkpoint_row(), before);
    space.restart();
    EXPECT_EQ(space.get<stored_lamp>("d").lit.value(), 3) << "the later entries are above the checkpoint row";
    EXPECT_EQ(space.get<stored_lamp>(waiting[1]).lit.value(), 1);
}

TEST_F(changed_rows, keep_their_entries_above_the_checkpoint_row_until_they_are_written) {
    change_many(100);
    space.hold_disk();
    while (!objects().rows().is_writing_much()) objects().rows().write(erase_write{name_of("z")}, 0, [](auto&) {});
    checkpoint();                                                  // it waits for the disk after its first step
    for (int n = 0; n < 100; ++n) add_resident(std::to_string(n)); // too late for the objects that it has written
    space.release_disk();
    space.restart();
    for (int n = 0; n < 100; ++n) EXPECT_EQ(space.get<stored_lamp>(std::to_string(n)).lit.value(), 2) << n;
}

TEST_F(changed_rows, are_written_some_at_a_time) {
    change_many(100);
    space.hold_disk();
    checkpoints().begin();
    checkpoints().begin(); // a checkpoint is already running
    space.wait([&] { return seen->rows != 0; });
    EXPECT_EQ(seen->rows, 64u);
    space.world.step();
    EXPECT_TRUE(is_all_written());
    EXPECT_EQ(space.world.run_until_idle(), 0u);
    space.release_disk();
    EXPECT_EQ(row_keys().size(), 100u);
    EXPECT_EQ(checkpoint_row(), space->log().entries().last_row());
}

TEST_F(changed_rows, are_written_near_their_neighbours_in_the_file) {
    change_many(500);
    space.hold_disk();
    checkpoints().begin();
    while (!is_all_written()) {
        ASSERT_TRUE(space.world.step());
        std::uint64_t last_written = 0, first_left = hash_max;
        for (auto o : objects().cache().all()) {
            auto range = o->hash >> (hash_bits - 7);
            if (o->saving().is_dirty()) first_left = std::min(first_left, range);
            if (o->saving().queued_writes()) last_written = std::max(last_written, range);
        }
        EXPECT_LE(last_written, first_left);
    }
}

TEST_F(changed_rows, do_not_fill_the_queue_before_changes_of_users) {
    change_many(100);
    space.hold_disk();
    while (!objects().rows().is_writing_much()) objects().rows().write(erase_write{name_of("z")}, 0, [](auto&) {});
    seen->rows = 0;
    checkpoint();
    EXPECT_EQ(seen->rows, 64u);
    space.release_disk();
    EXPECT_EQ(row_keys().size(), 100u);
}

TEST_F(changed_rows, wait_while_the_disk_is_behind) {
    space.crash();
    space.with.queue_bytes = 200'000;
    start();
    change_many(100);
    space.hold_disk();
    space.file().write(state_write{name_of("z", 9), std::string(100'000, 'x')});
    checkpoint();
    EXPECT_EQ(seen->rows, 64u);
    EXPECT_TRUE(checkpoints().is_due());
    space.release_disk();
    EXPECT_EQ(row_keys().size(), 100u) << "the rest follows after the next commit";
}

TEST_F(changed_rows, wait_for_objects_that_an_earlier_run_has_changed) {
    add_resident("a");
    restart_with_replayed_deltas();
    ASSERT_TRUE(cold().has_deltas({&lamps(), "a"}));
    checkpoints().begin();
    space.wait([&] { return checkpoint_row() != 0; });
    EXPECT_EQ(lamp_rows().items.size(), 1u);
    EXPECT_EQ(lit_in_row("a"), 1);
}

TEST_F(changed_rows, are_all_written_at_a_stop_if_they_are_few) {
    auto& a = add_resident("a");
    checkpoints().finish();
    EXPECT_EQ(row_keys(), keys{"a"});
    EXPECT_EQ(checkpoint_row(), space->log().entries().last_row());
    checkpoint();
    objects().saver().changed_without_entry(a);
    checkpoints().finish();
    EXPECT_TRUE(a.saving().is_dirty()) << "the log has not grown since the last checkpoint";
    setup().thresholds.checkpoint_at_stop_objects = 10;
    change_many(10);
    checkpoints().finish();
    EXPECT_EQ(row_keys(), keys{"a"});
}

TEST_F(changed_rows, are_due_when_the_log_is_long) {
    setup().thresholds.log_bytes_least = 100'000;
    add_resident("a");
    EXPECT_FALSE(checkpoints().is_due());
    for (int n = 0; n < 200; ++n) label(space, "a", std::to_string(n) + std::string(1000, 'x'));
    EXPECT_TRUE(checkpoints().is_due());
    space.state().begin_join();
    checkpoint();
    EXPECT_EQ(seen->rows, 0u);
    EXPECT_TRUE(checkpoints().is_due());
    space.state().end_join();
    checkpoints().begin();
    EXPECT_FALSE(checkpoints().is_due());
}

} // namespace
} // namespace dunlin
