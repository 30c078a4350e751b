// In which order changed objects are written, and when a checkpoint goes on or ends.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/object/type_registry.hpp>
#include <dunlin/lib/space/checkpointer.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct written_lamp {
    counter lit;
};
DUNLIN_OBJECT_AS("written lamp", written_lamp, lit)

namespace {

struct changed_rows : testing::Test, checkpoint_host {
    using keys = std::vector<std::string>;
    plain_host owner;
    type_registry types;
    checkpointer all{*this, 1 << 20};
    std::vector<std::shared_ptr<object>> made;
    std::vector<std::string> saved;
    std::vector<std::uint64_t> waiting; // log positions of the pending deltas of cold objects
    int replayed = 0, floors = 0;
    bool may = true, has_room = true, writes_much = false;
    std::vector<std::function<void()>> posted, after_rows;

    bool may_checkpoint() const override { return may; }
    void end_running_turn() override {}
    void save_state(object& o) override {
        saved.push_back(o.key);
        o.dirty = false;
        o.unsaved.unlink();
    }
    bool save_waiting_deltas(std::uint64_t before) override {
        if (waiting.empty() || waiting.front() >= before) return false;
        waiting.erase(waiting.begin());
        return true;
    }
    bool load_replayed() override { return replayed && replayed--; }
    bool has_queue_room() const override { return has_room; }
    bool is_writing_much() const override { return writes_much; }
    std::size_t resident_bytes() const override { return 0; }
    void raise_checkpoint_row() override { ++floors; }
    void later(std::function<void()> f) override { posted.push_back(std::move(f)); }
    void when_rows_have_moved(std::function<void()> f) override { after_rows.push_back(std::move(f)); }

    object& change(std::string const& key, std::uint64_t position) {
        auto& o = *made.emplace_back(object::make(owner, types.of(struct_of<written_lamp>()), key), object::destroy);
        all.add(o, position);
        return o;
    }
    /// Runs the functions that are posted now, but not those that they post. Returns how many it ran.
    std::size_t run() {
        auto now = std::exchange(posted, {});
        for (auto& f : now) f();
        return now.size();
    }
};

TEST_F(changed_rows, are_written_up_to_a_position_of_the_log) {
    change("b", 5);
    change("c", 7);
    change("a", 2); // added later, but with an older log position, as after a load
    change("d", 9);
    waiting = {3, 8};
    ASSERT_TRUE(all.oldest());
    EXPECT_EQ(all.oldest()->key, "a");
    all.begin(8);
    EXPECT_EQ(saved, keys{}) << "not in the middle of a change";
    run();
    std::sort(saved.begin(), saved.end());
    EXPECT_EQ(saved, (keys{"a", "b", "c"}));
    EXPECT_EQ(waiting, std::vector<std::uint64_t>{8});
    EXPECT_EQ(floors, 1);
    EXPECT_EQ(all.oldest()->key, "d");
}

TEST_F(changed_rows, are_written_some_at_a_time) {
    for (std::uint64_t n = 0; n < 100; ++n) change(std::to_string(n), n);
    all.begin(1000);
    all.begin(1000); // a checkpoint is already running
    EXPECT_EQ(run(), 1);
    EXPECT_EQ(saved.size(), 64);
    EXPECT_EQ(floors, 0);
    EXPECT_EQ(run(), 1);
    EXPECT_EQ(saved.size(), 100);
    EXPECT_EQ(floors, 1);
    EXPECT_EQ(run(), 0);
}

TEST_F(changed_rows, are_written_near_their_neighbours_in_the_file) {
    for (std::uint64_t n = 0; n < 1000; ++n) change(std::to_string(n), n);
    all.begin(1000);
    while (run()) {}
    ASSERT_EQ(saved.size(), 1000);
    auto range = [](std::string const& key) { return object_hash("written lamp", key) >> (hash_bits - 7); };
    EXPECT_TRUE(std::is_sorted(saved.begin(), saved.end(), [&](auto& a, auto& b) { return range(a) < range(b); }));
}

TEST_F(changed_rows, do_not_fill_the_queue_before_changes_of_users) {
    for (std::uint64_t n = 0; n < 100; ++n) change(std::to_string(n), n);
    writes_much = true;
    all.begin(1000);
    while (run()) {}
    EXPECT_EQ(saved.size(), 64);
    ASSERT_EQ(after_rows.size(), 1);
    after_rows[0]();
    EXPECT_EQ(saved.size(), 100);
}

TEST_F(changed_rows, wait_while_the_disk_is_behind) {
    for (std::uint64_t n = 0; n < 100; ++n) change(std::to_string(n), n);
    has_room = false;
    all.begin(1000);
    run();
    EXPECT_EQ(saved.size(), 64);
    EXPECT_EQ(floors, 1);
    EXPECT_TRUE(all.is_due()) << "the rest follows after the next commit";
}

TEST_F(changed_rows, wait_for_objects_that_an_earlier_run_has_changed) {
    replayed = 1;
    all.begin(1);
    run();
    EXPECT_EQ(floors, 0);
    ASSERT_EQ(after_rows.size(), 1);
    after_rows[0]();
    EXPECT_EQ(floors, 1);
}

TEST_F(changed_rows, are_all_written_at_a_stop_if_they_are_few) {
    change("a", 1);
    EXPECT_FALSE(all.finish()) << "the log is short";
    all.log_has_grown(1);
    EXPECT_TRUE(all.finish());
    EXPECT_EQ(saved, keys{"a"});
    for (std::uint64_t n = 0; n < 1001; ++n) change("b", n);
    EXPECT_FALSE(all.finish());
    EXPECT_EQ(saved, keys{"a"});
}

TEST_F(changed_rows, are_due_when_the_log_is_long) {
    all.log_has_grown(2 << 20);
    EXPECT_TRUE(all.is_due());
    may = false;
    all.begin(1);
    EXPECT_EQ(run(), 0);
    EXPECT_TRUE(all.is_due());
    may = true;
    all.begin(1);
    EXPECT_FALSE(all.is_due());
}

} // namespace
} // namespace dunlin
