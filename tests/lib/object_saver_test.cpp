// What is written to the row of an object, and what happens to the object when the store answers.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct saved_objects : stored_lamps {
    object_saver& saver() { return objects().saver(); }
    void save(object& o) {
        saver().save(o);
        space.settle();
    }
    /// Makes a large lamp, whose whole state is in its row.
    object& add_large(std::string const& text) {
        label(space, "a", text);
        auto& o = *resident("a");
        save(o);
        return o;
    }
};

TEST_F(saved_objects, are_in_their_rows) {
    auto& o = add_resident("a");
    save(o);
    EXPECT_TRUE(o.saving().is(save_state::stage::clean));
    EXPECT_EQ(lit_in_row("a"), 1);
    EXPECT_EQ(space.alarms, keys{});
}

TEST_F(saved_objects, lose_their_rows_when_they_are_empty) {
    label(space, "a");
    evict("a");
    ASSERT_EQ(row_keys(), keys{"a"});
    erase(space, "a");
    save(*resident("a"));
    EXPECT_EQ(row_keys(), keys{});
}

TEST_F(saved_objects, leave_the_memory_only_when_their_rows_are_on_disk) {
    objects().evict(add_resident("a"));
    EXPECT_TRUE(resident("a"));
    space.settle();
    EXPECT_FALSE(resident("a"));
    objects().evict(add_resident("b"));
    space.state().begin_join();
    space.settle();
    EXPECT_TRUE(resident("b")) << "a join relies on which objects are in memory";
}

TEST_F(saved_objects, stay_in_memory_and_keep_the_checkpoint_row_low_if_the_write_fails) {
    auto& o = objects().cache().make(lamps(), refused_key);
    ASSERT_TRUE(codec().decode(o, codec().encode(add_resident("a"))));
    saver().changed_without_entry(o);
    objects().evict(o);
    space.settle();
    EXPECT_EQ(alarms_with("could not be saved"), 1);
    ASSERT_EQ(resident(refused_key), &o);
    EXPECT_TRUE(o.saving().is_dirty());
    EXPECT_EQ(o.saving().since(), 0u);
    space->checkpoints().begin();
    space.settle();
    EXPECT_EQ(space.file().checkpoint_row(), 0u);
}

TEST_F(saved_objects, are_written_again_if_the_store_asks_for_the_whole_state) {
    auto& o = add_large(std::string(200'000, 'x'));
    for (char c = 'a'; c < 'k' && !o.saving().is_dirty(); ++c) {
        space.change<stored_lamp>("a", [&](auto& lamp) { lamp.note = std::string(30'000, c); });
        save(o);
    }
    ASSERT_TRUE(o.saving().is(save_state::stage::lacks_state));
    EXPECT_EQ(o.saving().since(), space->log().position()) << "the row lacks no earlier entry";
    EXPECT_FALSE(row("a").deltas.empty());
    save(o);
    EXPECT_TRUE(row("a").deltas.empty());
}

TEST_F(saved_objects, that_are_large_are_written_whole_only_after_many_changes) {
    std::string const text(200'000, 'x');
    auto& o = add_large(text);
    EXPECT_TRUE(row("a").deltas.empty());
    save(add_resident("a"));
    EXPECT_FALSE(row("a").deltas.empty()) << "the whole label was written for a small change";
    EXPECT_EQ(lit_in_row("a"), 1);
    label(space, "a", text + "!");
    save(o);
    EXPECT_TRUE(row("a").deltas.empty());
    EXPECT_EQ(lamp_of(*codec().read(lamps(), "a", row("a"))).label.value(), text + "!");
}

TEST_F(saved_objects, that_are_cold_get_the_state_that_a_join_has_made) {
    auto state = codec().encode(add_resident("b"));
    auto copy = codec().make(lamps(), "a");
    saver().save_cold(*copy, state);
    EXPECT_EQ(lit_in_row("a"), 1);
    saver().save_cold(*copy, {});
    EXPECT_EQ(row_keys(), keys{});
    saver().save_cold(*codec().make(lamps(), refused_key), state);
    space.settle();
    EXPECT_EQ(alarms_with("the row of"), 1);
}

} // namespace
} // namespace dunlin
