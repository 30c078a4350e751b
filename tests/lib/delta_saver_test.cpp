// When the deltas that wait for cold objects are appended to rows, and when an object has to be loaded instead.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct saved_deltas : stored_lamps {
    delta_saver& saver() { return objects().deltas(); }
};

TEST_F(saved_deltas, leave_the_memory_in_the_order_of_their_rows_when_they_exceed_half_of_the_limit) {
    auto const order = by_hash({"a", "b"});
    add_deltas(order[1]);
    add_deltas(order[0]);
    saver().limit(2 * cold().received.bytes());
    EXPECT_EQ(row_keys(), keys{});
    saver().limit(2 * cold().received.bytes() - 1);
    ASSERT_EQ(row_keys(), keys{order[0]});
    EXPECT_EQ(lit_in_row(order[0]), 1);
    EXPECT_FALSE(cold().has_deltas({&lamps(), order[0]}));
    EXPECT_TRUE(cold().has_deltas({&lamps(), order[1]}));
}

TEST_F(saved_deltas, are_few_for_a_busy_object_because_it_is_loaded) {
    add_row("a");
    for (int k = 0; k < 10; ++k) add_deltas("a");
    space.settle();
    EXPECT_FALSE(resident("a"));
    for (int k = 0; k < 90; ++k) add_deltas("a");
    space.settle();
    ASSERT_TRUE(resident("a"));
    EXPECT_EQ(lamp_of(*resident("a")).lit.value(), 101);
    EXPECT_EQ(cold().received.bytes(), 0U);
}

TEST_F(saved_deltas, go_on_waiting_if_the_memory_is_half_full) {
    label(space, "in use", std::string(20'000, 'x'));
    objects().cache().measure(*resident("in use"));
    setup().memory_bytes = objects().cache().bytes() * 3 / 2;
    for (int k = 0; k < 40; ++k) add_deltas("a");
    space.settle();
    EXPECT_FALSE(resident("a"));
    EXPECT_TRUE(resident("in use"));
}

TEST_F(saved_deltas, are_written_by_a_checkpoint_only_if_they_are_older_than_it) {
    EXPECT_FALSE(saver().oldest());
    add_resident("b");
    add_deltas("a");
    auto const position = space->log().position() - 1;
    EXPECT_EQ(saver().oldest(), position);
    EXPECT_FALSE(saver().save_older(position));
    EXPECT_TRUE(saver().save_older(position + 1));
    EXPECT_EQ(row_keys(), keys{"a"});
    EXPECT_FALSE(saver().oldest());
}

TEST_F(saved_deltas, wait_while_their_row_is_in_use) {
    add_deltas("a");
    auto const oldest = saver().oldest();
    objects().rows().begin_page();
    saver().limit(0);
    EXPECT_FALSE(saver().save_all());
    objects().rows().end_page();
    objects().cache().load({&lamps(), "a"});
    EXPECT_FALSE(saver().save_all()) << "the object is being loaded";
    EXPECT_EQ(row_keys(), keys{});
    EXPECT_FALSE(resident("a"));
    EXPECT_EQ(saver().oldest(), oldest);
}

TEST_F(saved_deltas, stay_in_memory_while_the_rows_are_hidden) {
    add_deltas("a");
    space->intake().take(peer.chunks().front().bytes);
    ASSERT_TRUE(space.state().is(rows_stage::hidden));
    setup().thresholds.pending_bytes = 0;
    objects().make_room();
    space->checkpoints().begin();
    space->checkpoints().finish();
    EXPECT_EQ(row_keys(), keys{});
    space->intake().abandon();
    EXPECT_EQ(lit_in_row("a"), 1);
}

TEST_F(saved_deltas, are_never_appended_if_the_row_may_have_some_of_them) {
    EXPECT_FALSE(saver().load_replayed());
    add_deltas("a");
    restart_with_replayed_deltas();
    add_deltas("a");
    EXPECT_EQ(saver().oldest(), 0u) << "the checkpoint row must not rise";
    EXPECT_FALSE(saver().save_older(space->log().position()));
    EXPECT_TRUE(objects().cache().is_loading({&lamps(), "a"}));
    EXPECT_TRUE(saver().load_replayed());
    EXPECT_EQ(row_keys(), keys{});
    ASSERT_TRUE(resident("a"));
    EXPECT_EQ(lamp_of(*resident("a")).lit.value(), 2);
}

TEST_F(saved_deltas, are_all_written_at_a_stop_if_they_are_few) {
    for (int n = 0; n < 1000; ++n) peer.get<stored_lamp>(std::to_string(n)).lit += 1;
    ASSERT_TRUE(space.take(peer.seal()));
    EXPECT_TRUE(saver().are_few());
    add_deltas("one more");
    EXPECT_FALSE(saver().are_few());
    EXPECT_TRUE(saver().save_all());
    EXPECT_EQ(row_keys().size(), 1001u);
}

TEST_F(saved_deltas, are_not_written_at_a_stop_if_a_load_would_be_needed) {
    add_deltas("a");
    restart_with_replayed_deltas();
    EXPECT_FALSE(saver().are_few());
}

TEST_F(saved_deltas, are_reported_if_their_write_fails) {
    add_deltas("a");
    auto type = codec().number_of(lamps());
    auto waiting = cold().received.take(type, "a");
    cold().received.add(type, refused_key, waiting.records, waiting.since);
    EXPECT_TRUE(saver().save_all());
    space.settle();
    EXPECT_EQ(alarms_with("the row of"), 1);
    EXPECT_TRUE(wants_state()) << "only a peer has what the row lacks";
}

} // namespace
} // namespace dunlin
