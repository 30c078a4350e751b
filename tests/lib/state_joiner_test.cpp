// How a received state is joined with the rows of a space, page by page.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct joined_state : stored_lamps {
    using values = std::map<std::string, std::int64_t>;

    joined_state() : stored_lamps([](space_setup& s) { s.thresholds.join_page_rows = 2; }) {}
    values lit() {
        values all;
        for (auto& key : row_keys()) all[key] = lit_in_row(key);
        return all;
    }
    /// Joins the state of the peer. Returns how many rows this has written for objects that are not in memory.
    std::size_t join() {
        seen->rows = seen->joins = 0;
        space.take_state(peer);
        EXPECT_EQ(seen->joins, 1u);
        return seen->rows - objects().cache().size();
    }
    std::ptrdiff_t damaged_rows() {
        return std::ranges::count(list({}).items, row_presence::damaged, [](auto& item) { return item.object.is; });
    }
};

TEST_F(joined_state, has_the_objects_of_both_sides) {
    values expected;
    for (std::string key : {"a", "b", "c", "d", "e"}) {
        add_row(key);
        expected[key] += 1;
    }
    for (std::string key : {"d", "e", "f", "g", "h", "i", "j"}) {
        light(peer, key, 10);
        expected[key] += 10;
    }
    EXPECT_EQ(join(), 7u) << "the rows of a, b and c have not changed";
    EXPECT_EQ(lit(), expected);
}

TEST_F(joined_state, lacks_what_one_side_has_removed) {
    ASSERT_TRUE(peer.take(label(space, "removed there")));
    ASSERT_TRUE(space.take(label(peer, "removed here")));
    erase(peer, "removed there");
    erase(space, "removed here");
    label(space, "new here");
    label(peer, "new there");
    for (auto key : {"removed there", "removed here", "new here"}) evict(key);
    join();
    EXPECT_EQ(lit(), (values{{"new here", 0}, {"new there", 0}}));
}

TEST_F(joined_state, changes_the_objects_in_memory_in_one_step_at_its_end) {
    add_row("a");
    auto &a = space.get<stored_lamp>("a"), &b = space.get<stored_lamp>("b");
    light(peer, "a", 10);
    light(peer, "b", 10);
    begin_join(stage_state());
    for (seen->rows = 0; space.state().is(rows_stage::joining); space.world.step()) {
        ASSERT_EQ(a.lit.value() + b.lit.value(), 1);
        ASSERT_EQ(seen->rows, 0u);
    }
    EXPECT_EQ(a.lit.value(), 11);
    EXPECT_EQ(b.lit.value(), 10);
    EXPECT_EQ(lit(), (values{{"a", 11}, {"b", 10}}));
}

TEST_F(joined_state, replaces_a_damaged_row_only_if_it_reaches_as_far) {
    ASSERT_TRUE(peer.take(add_row("a")));
    auto last = add_row("b");
    light(peer, "a", 10);
    damage("a");
    EXPECT_EQ(join(), 0u) << "the row may have held the last entry";
    EXPECT_TRUE(cold().is_unknown({&lamps(), "a"}));
    ASSERT_TRUE(peer.take(last));
    join();
    EXPECT_EQ(lit(), (values{{"a", 11}, {"b", 1}}));
    EXPECT_FALSE(cold().has_unknown());
}

TEST_F(joined_state, forgets_a_row_without_a_name_only_if_the_state_has_all) {
    ASSERT_TRUE(peer.take(label(space, "a")));
    evict("a");
    erase(peer, "a");
    auto last = add_row("b");
    damage("a", "key = CAST('A' AS BLOB)");
    join();
    EXPECT_EQ(damaged_rows(), 1);
    ASSERT_TRUE(peer.take(last));
    join();
    EXPECT_EQ(damaged_rows(), 0);
}

TEST_F(joined_state, ends_at_a_row_that_cannot_be_read) {
    add_row("z");
    for (auto key : {"a", "b", "c"}) light(peer, key, 10);
    auto last = stage_state();
    write_row(name_of("b", staging()), "?");
    begin_join(last);
    space.settle();
    EXPECT_EQ(seen->joins, 0u);
    EXPECT_EQ(alarms_with("stored lamp b"), 1);
}

TEST_F(joined_state, in_place_joins_only_the_objects_that_the_space_has_too) {
    real::space third({.node = 3});
    ASSERT_TRUE(space.take(light(third, "a")));
    auto& b = add_resident("b");
    for (auto key : {"a", "b", "c"}) light(peer, key, 10);
    EXPECT_EQ(join(), 2u) << "the row of a, and one notice for the rows that were written in place";
    EXPECT_EQ(lamp_of(b).lit.value(), 11);
    EXPECT_EQ(lit(), (values{{"a", 11}, {"b", 11}, {"c", 10}}));
    EXPECT_TRUE(seen->joined[lamps().name].contains("a"));
}

TEST_F(joined_state, is_not_joined_any_further_without_its_joiner) {
    add_row("z");
    light(peer, "a");
    stage_state();
    peer_checks checks(space->context(), space->types(), space->known(), objects().cache(), space->runs());
    incoming_state theirs(space->table(), codec(), checks, false);
    auto joiner = std::make_shared<state_joiner>(space->context(), space->file(), codec(), space->known(), objects(),
                                                 theirs, [](auto&) { ADD_FAILURE(); });
    joiner->join_rows();
    joiner.reset();
    EXPECT_EQ(row_keys(), keys{"z"});
}

} // namespace
} // namespace dunlin
