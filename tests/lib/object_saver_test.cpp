// What is written to the row of an object, and what happens to the object when the store answers.
#include "stored_lamps.hpp"
#include <dunlin/lib/space/object_saver.hpp>

namespace dunlin {
namespace {

struct saved_objects : stored_lamps, cache_host, saver_host {
    using positions = std::vector<std::uint64_t>;
    std::uint32_t self = table.intern({{1}, 1});
    object_cache objects{*this, owner};
    object_saver saver{*this, file, codec, objects};
    std::uint64_t entries = 0;
    bool is_joining = false;
    positions unsaved; // the positions that were passed to mark_unsaved()
    keys failed;

    saved_objects() { codec.own(self); }
    ~saved_objects() {
        for (auto o : objects.all()) objects.forget(*o);
    }
    /// Makes an entry of the changes to the object.
    void seal(object& o) {
        ++entries;
        auto delta = delta_of(o, dot(self, entries));
        o.records = saver.records_with(o, {table.id(self), entries, entries, {}}, {}, delta);
        o.dirty = true;
    }
    object& light(std::string const& key) {
        auto o = objects.find(lamps, key);
        if (!o) o = &objects.make(lamps, key);
        ++lamp_of(*o).lit;
        seal(*o);
        return *o;
    }
    void save(object& o) {
        saver.save(o);
        file.run();
    }
    std::int64_t lit_in_row(std::string const& key) { return lamp_of(*codec.read(lamps, key, row(key))).lit.value(); }

    bool rebuilding() const override { return is_joining; }
    std::uint64_t log_position() const override { return entries + 1; }
    void fold(object&) override {}
    void mark_unsaved(object& o, std::uint64_t position) override {
        o.dirty = true;
        unsaved.push_back(position);
    }
    void row_is_queued(std::int64_t) override {}
    void state_not_saved(type_and_key const& name, write_result const&) override { failed.push_back(name.key); }
    void row_not_written(type_and_key const& name, write_result const&) override { failed.push_back(name.key); }
    void check_room() override {}

    void object_is_made(object&) override {}
    void object_is_forgotten(object&) override {}
    void save_state(object& o) override { saver.save(o); }
    bool has_rights(object&) const override { return false; }
    bool put_rights_back(object&) override { return false; }
};

TEST_F(saved_objects, are_in_their_rows) {
    auto& o = light("a");
    save(o);
    EXPECT_FALSE(o.dirty);
    EXPECT_EQ(lit_in_row("a"), 1);
    EXPECT_TRUE(unsaved.empty() && failed.empty());
}

TEST_F(saved_objects, lose_their_rows_when_they_are_empty) {
    row("a").is = row_presence::present;
    save(objects.make(lamps, "a"));
    EXPECT_TRUE(file.keys(1).empty());
}

TEST_F(saved_objects, leave_the_memory_only_when_their_rows_are_on_disk) {
    objects.evict(light("a"));
    EXPECT_TRUE(objects.find(lamps, "a"));
    file.run();
    EXPECT_FALSE(objects.find(lamps, "a"));
    objects.evict(light("b"));
    is_joining = true;
    file.run();
    EXPECT_TRUE(objects.find(lamps, "b")) << "a join relies on which objects are in memory";
}

TEST_F(saved_objects, stay_in_memory_and_keep_the_checkpoint_row_low_if_the_write_fails) {
    file.error = store_errc::too_large;
    objects.evict(light("a"));
    file.run();
    EXPECT_EQ(failed, keys{"a"});
    EXPECT_EQ(unsaved, positions{0});
    EXPECT_TRUE(objects.find(lamps, "a"));
}

TEST_F(saved_objects, are_written_again_if_the_store_asks_for_the_whole_state) {
    file.wants_fold = true;
    save(light("a"));
    EXPECT_EQ(unsaved, positions{2}) << "the row lacks no earlier entry";
}

TEST_F(saved_objects, that_are_large_are_written_whole_only_after_many_changes) {
    auto& o = objects.make(lamps, "a");
    std::string const text(200'000, 'x');
    lamp_of(o).label = text;
    seal(o);
    objects.measure(o);
    save(o);
    EXPECT_TRUE(row("a").deltas.empty());
    save(light("a"));
    EXPECT_FALSE(row("a").deltas.empty()) << "the whole label was written for a small change";
    EXPECT_EQ(lit_in_row("a"), 1);
    lamp_of(o).label = text + "!";
    seal(o);
    save(o);
    EXPECT_TRUE(row("a").deltas.empty());
    EXPECT_EQ(lamp_of(*codec.read(lamps, "a", row("a"))).label.value(), text + "!");
}

TEST_F(saved_objects, that_are_cold_get_the_state_that_a_join_has_made) {
    auto copy = lit_once("a", slot);
    saver.save_cold(*copy, codec.encode(*copy));
    EXPECT_EQ(lit_in_row("a"), 1);
    saver.save_cold(*copy, {});
    EXPECT_TRUE(file.keys(1).empty());
    file.error = store_errc::too_large;
    saver.save_cold(*copy, codec.encode(*copy));
    file.run();
    EXPECT_EQ(failed, keys{"a"});
}

} // namespace
} // namespace dunlin
