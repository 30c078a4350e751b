// Stored lamps: a fixture with a real space that has a file, a peer without one, and one type of objects. It puts lamps
// into all three places: in memory, in rows, and among the pending deltas.
#pragma once
#include "real_space.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/lib/store/sqlite.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct stored_lamp {
    counter lit;
    latest<std::string> label, note;
};
DUNLIN_OBJECT_AS("stored lamp", stored_lamp, lit, label, note)

struct stored_lamps : testing::Test {
    using keys = std::vector<std::string>;
    /// What the space has told its observers.
    struct events final : space_observer {
        std::size_t rows = 0, joins = 0; // rows that were queued, and states that were joined
        keys evicted;
        std::set<std::string> kept; // these objects may not be evicted
        std::map<std::string, changes_by_key> joined;

        void row_queued(std::int64_t) override { ++rows; }
        void object_evicted(object& o) override { evicted.push_back(o.key); }
        bool keeps(object& o) override { return kept.contains(o.key); }
        void state_joined(std::map<std::string, changes_by_key> const& changed) override {
            ++joins;
            joined = changed;
        }
    };

    std::shared_ptr<events> seen = std::make_shared<events>();
    real::space space, peer{{.node = 2}};
    std::string const refused_key = std::string(key_bytes_max + 1, 'k'); // the store refuses a row with this key

    explicit stored_lamps(std::function<void(space_setup&)> adjust = {})
        : space({.file = true, .adjust = std::move(adjust), .starts = false}) {
        start();
    }
    void TearDown() override {
        if (space.body) space->check_invariants();
    }
    void start() {
        space.start([this](space_body& s) { s.features().attach(seen); });
        lamps();
    }
    /// Crashes and starts. The deltas that the start replays go on waiting.
    void restart_with_replayed_deltas() {
        space.settle();
        space.crash();
        space.with.adjust = [](space_setup& s) { s.thresholds.checkpoint_at_start_objects = 0; };
        start();
    }

    // ---- the parts
    object_type& lamps() { return space.type<stored_lamp>(); }
    object_codec& codec() { return space->types().codec; }
    space_objects& objects() { return space->objects(); }
    cold_objects& cold() { return objects().cold(); }
    space_setup& setup() { return space->context().setup; }

    // ---- lamps
    static stored_lamp& lamp_of(object& o) { return *static_cast<stored_lamp*>(o.value()); }
    static keys by_hash(keys all) {
        std::ranges::sort(all, {}, [](auto& key) { return object_hash("stored lamp", key); });
        return all;
    }
    static series light(real::space& in, std::string const& key, int times = 1) {
        return in.change<stored_lamp>(key, [&](auto& lamp) { lamp.lit += times; });
    }
    static series label(real::space& in, std::string const& key, std::string const& text = "red") {
        return in.change<stored_lamp>(key, [&](auto& lamp) { lamp.label = text; });
    }
    static series erase(real::space& in, std::string const& key) {
        auto& o = in.of<stored_lamp>(key);
        in->turns().erase(o);
        auto made = in.seal();
        in->unpin(o);
        return made;
    }
    object* resident(std::string const& key) { return space.find<stored_lamp>(key); }
    object& add_resident(std::string const& key) {
        light(space, key);
        return *resident(key);
    }
    void evict(std::string const& key) { space.evict<stored_lamp>(key); }
    series add_row(std::string const& key) {
        auto made = light(space, key);
        evict(key);
        return made;
    }
    void add_deltas(std::string const& key, int times = 1) { ASSERT_TRUE(space.take(light(peer, key, times))); }

    // ---- rows, read and written past the space. The number 0 stands for the space's own rows
    std::uint32_t staging() { return space->file().number_for_state(false); }
    object_name name_of(std::string const& key, std::uint32_t number = 0) {
        auto name = codec().name_of(lamps(), key);
        if (number) name.space = number;
        return name;
    }
    list_page list(list_query query) {
        std::optional<list_page> found;
        if (!query.space) query.space = space->file().number();
        space.file().list(query, [&](auto ec, list_page page) {
            EXPECT_FALSE(ec);
            found = std::move(page);
        });
        space.wait([&] { return found.has_value(); });
        return *found;
    }
    list_page lamp_rows(std::uint32_t number = 0, std::int64_t after = -1) {
        return list({number, codec().number_of(lamps()), after, 10'000, 1 << 20, true});
    }
    /// The keys of the lamps that have a row when all queued writes are done, in the order of their hashes.
    keys row_keys(std::uint32_t number = 0) {
        space.settle();
        keys all;
        for (auto& item : lamp_rows(number).items) all.push_back(item.key);
        return all;
    }
    object_state row(std::string const& key) {
        space.settle();
        std::optional<object_state> found;
        space.file().load(
            name_of(key), [&](auto, object_state state) { found = std::move(state); }, true);
        space.wait([&] { return found.has_value(); });
        return *found;
    }
    /// -1 if the row cannot be read.
    std::int64_t lit_in_row(std::string const& key) {
        auto found = row(key);
        auto o = found.is == row_presence::present ? codec().read(lamps(), key, found) : nullptr;
        return o ? lamp_of(*o).lit.value() : -1;
    }
    void write_row(object_name name, std::string state) {
        bool is_written = false;
        space.file().write(state_write{std::move(name), std::move(state)}, [&](auto& r) { is_written = !r.error; });
        space.wait([&] { return is_written; });
    }
    /// Stops the node, changes a column in the row of the lamp, and starts again. The row then fails its checksum.
    void damage(std::string const& key, std::string const& change = "sum = zeroblob(length(sum))") {
        space.stop();
        sqlite3* db = nullptr;
        auto sql =
            "PRAGMA locking_mode = EXCLUSIVE; UPDATE object SET " + change + " WHERE CAST(key AS TEXT) = '" + key + "'";
        EXPECT_EQ(sqlite3_open_v2("game.db", &db, SQLITE_OPEN_READWRITE, space.disk.vfs_name()), SQLITE_OK);
        EXPECT_EQ(sqlite3_exec(db, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK) << sqlite3_errmsg(db);
        EXPECT_EQ(sqlite3_changes(db), 1);
        sqlite3_close(db);
        start();
    }

    // ---- states and alarms
    /// Receives the state of the peer, except for its last chunk, which has no objects. Returns that chunk.
    word::state_chunk stage_state() {
        auto all = peer.chunks();
        auto last = all.back();
        all.pop_back();
        space.take_state(all);
        return last;
    }
    /// Gives the space the last chunk of a state, and runs until the join has begun.
    void begin_join(word::state_chunk last) {
        space.give(std::move(last));
        space.wait([&] { return space.state().is(rows_stage::joining); });
    }
    /// True if the space asks a peer for its state soon.
    bool wants_state() {
        space.meet();
        space.sent.clear();
        space.advance(std::chrono::seconds(15));
        return !space.take_sent<word::state_pull>().empty();
    }
    std::ptrdiff_t alarms_with(std::string const& text) const {
        return std::ranges::count_if(space.alarms, [&](auto& a) { return a.find(text) != std::string::npos; });
    }
};

} // namespace dunlin
