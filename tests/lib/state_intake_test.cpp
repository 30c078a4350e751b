// How a space takes in the state of a peer, from the first piece until all objects are joined. The tests also cover a
// program that ends in between, and received rows that are damaged.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct taken_state : stored_lamps {
    taken_state() { light(peer, "a"); }
    join_progress& progress() { return space.state().progress; }
    /// Ends the program when the file says that a join has begun. `last` is the last write that reaches the disk.
    void crash_in_a_join(store_write last = checkpoint_write{0}) {
        begin_join(stage_state());
        bool is_written = false;
        space.file().write(std::move(last), [&](auto&) { is_written = true; });
        space.wait([&] { return is_written; });
        ASSERT_TRUE(space.state().is(rows_stage::joining));
        space.crash();
    }
};

TEST_F(taken_state, is_joined_with_the_rows_of_the_space) {
    add_row("a");
    auto last = stage_state();
    EXPECT_EQ(lit_in_row("a"), 1);
    begin_join(last);
    EXPECT_TRUE(progress().is_under_way());
    EXPECT_EQ(lit_in_row("a"), 2);
    EXPECT_EQ(seen->joins, 1u);
    EXPECT_EQ(space.number_of(peer.writer), peer.number_of(peer.writer));
    EXPECT_TRUE(progress().is(join_progress::stage::fitting));
    EXPECT_TRUE(space.state().is(rows_stage::matching));
    EXPECT_EQ(row_keys(staging()), keys{});
    EXPECT_FALSE(wants_state());
}

// After a restore, all nodes take states from each other. One that got no answer would wait for ten seconds.
TEST_F(taken_state, makes_the_space_say_that_it_is_busy_until_it_is_joined) {
    add_row("a");
    begin_join(stage_state());
    space.sent.clear();
    space.receive(word::pull{7, {}, 1000});
    space.receive(word::state_pull{0, "first"});
    space.receive(word::digest{});
    auto const answers = space.take_sent<word::busy>();
    ASSERT_EQ(answers.size(), 2U);
    EXPECT_EQ(answers[0].ticket, 7U);
    EXPECT_EQ(answers[1].ticket, 0U);
    EXPECT_TRUE(space.sent.empty());
    space.wait([&] { return space.state().is(rows_stage::matching); });
    EXPECT_FALSE(space.chunks().empty());
}

// A space drops the deltas for an unknown object. So its row lacks changes, even if it can be read again. The object
// must therefore stay unknown until a state arrives that has all these changes.
TEST_F(taken_state, leaves_an_object_unknown_if_it_lacks_entries_that_the_object_had) {
    add_row("a");
    cold().set_unknown({&lamps(), "a"}, space->known().applied());
    space.take_state(peer);
    EXPECT_EQ(seen->joins, 1u);
    EXPECT_TRUE(cold().is_unknown({&lamps(), "a"}));
    EXPECT_TRUE(wants_state());
}

TEST_F(taken_state, stays_where_it_is_in_a_new_space) {
    auto last = stage_state();
    EXPECT_TRUE(space.state().is(rows_stage::hidden));
    begin_join(last);
    EXPECT_EQ(lit_in_row("a"), 1);
    EXPECT_EQ(seen->joins, 1u);
    EXPECT_TRUE(space.state().is(rows_stage::matching));
    EXPECT_FALSE(space->file().has_staging_rows());
}

TEST_F(taken_state, is_joined_after_the_next_start_if_the_program_ends_meanwhile) {
    add_row("a");
    crash_in_a_join();
    EXPECT_EQ(seen->joins, 0u);
    start();
    EXPECT_EQ(seen->joins, 1u);
    EXPECT_EQ(lit_in_row("a"), 2);
}

TEST_F(taken_state, is_not_joined_after_the_next_start_if_its_schema_cannot_be_read) {
    add_row("a");
    auto schema = codec().name_of(*space->types().schema.get());
    schema.space = staging();
    crash_in_a_join(state_write{schema, "?"});
    start();
    EXPECT_EQ(seen->joins, 0u);
    EXPECT_EQ(alarms_with("the staged schema cannot be read"), 1);
    EXPECT_EQ(lit_in_row("a"), 1);
}

TEST_F(taken_state, that_is_lost_on_the_way_leaves_rows_that_mislead) {
    add_row("a");
    auto last = stage_state();
    write_row(name_of("a", staging()), "?");
    begin_join(last);
    space.settle();
    EXPECT_EQ(seen->joins, 0u);
    EXPECT_EQ(alarms_with("stored lamp a"), 1);
    EXPECT_TRUE(progress().rows_mislead());
    EXPECT_TRUE(wants_state());
    space.restart();
    EXPECT_TRUE(progress().rows_mislead()) << "the next start does not know it";
}

TEST_F(taken_state, is_given_up_if_it_is_not_whole_or_cannot_be_joined_now) {
    add_row("a");
    auto only_heads = peer.chunks().front();
    only_heads.last = true;
    space.take_state({only_heads});
    EXPECT_TRUE(space->intake().is_idle());
    stage_state();
    space.state().begin_join();
    space->intake().finish();
    space.state().end_join();
    EXPECT_EQ(lit_in_row("a"), 1);
    EXPECT_EQ(seen->joins, 0u);
    EXPECT_TRUE(space->intake().is_idle());
    EXPECT_TRUE(wants_state());
}

TEST_F(taken_state, has_to_replace_what_the_file_has_lost) {
    ASSERT_TRUE(peer.take(add_row("a")));
    real::space third({.node = 3});
    ASSERT_TRUE(space.take(light(third, "b"))); // one entry more than the peer has
    progress().rows_lost(space->known());
    space.take_state(peer);
    EXPECT_EQ(seen->joins, 0u);
    EXPECT_TRUE(progress().rows_mislead());
}

} // namespace
} // namespace dunlin
