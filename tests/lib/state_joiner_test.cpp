// How a received state is joined with rows: page by page, without a space and without a file.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/state_joiner.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct joined_lamp {
    counter lit;
    latest<std::string> colour;
};
DUNLIN_OBJECT_AS("joined lamp", joined_lamp, lit, colour)

namespace {

/// A space with some rows, and a state that it has received. All changes are by two runs, with the slots 0 and 1.
struct joined_state : testing::Test, join_host {
    using values = std::map<std::string, std::int64_t>;
    plain_host owner;
    type_registry types;
    writers table;
    object_codec codec{nullptr, types, table, owner};
    object_type& lamps = types.of(struct_of<joined_lamp>());
    writer_id runs[2] = {{{1}, 1}, {{2}, 1}};
    heads ours{table}, theirs{table};
    std::map<std::string, object_state> rows, state; // by key
    std::map<type_and_key, object_state> for_memory;
    std::shared_ptr<object> some_object = codec.make(lamps, "?");
    std::shared_ptr<state_joiner> joiner;

    std::size_t on_a_page = 2;
    bool is_slow = false; // if true, list_rows() puts its answer into `answers`, and the test calls it later
    std::vector<std::function<void()>> answers;
    std::set<std::string> resident, unknown;
    std::vector<std::string> written, changed, error;
    std::vector<std::uint64_t> forgotten;
    int ends = 0;

    joined_state() {
        for (auto& w : runs) table.intern(w);
        codec.own(0);
    }
    /// Records that `side` has the first `entries` entries of the run.
    static void has(heads& side, std::uint32_t run, std::uint64_t entries) { side.adopt(run, {entries, 1, {1}, {}}); }
    /// Returns a row with a lamp that the run has lit `times` times in its entry `number`. If `times` is 0, the run has
    /// set the colour instead.
    object_state row(std::string const& key, std::uint32_t run, std::uint64_t number, int times = 0) {
        auto source = codec.make(lamps, key), o = codec.make(lamps, key);
        auto& lamp = *static_cast<joined_lamp*>(source->value());
        if (times)
            lamp.lit += times;
        else
            lamp.colour = "red";
        encoder delta;
        entry_writers named;
        named.begin(run);
        delta_writer f{delta, named, dot(run, number), number};
        EXPECT_TRUE(source->fields().flush(source->value(), f));
        EXPECT_TRUE(codec.apply(*o, codec.record_of({runs[run], number, number, {}}, {}, delta.view(), 0)));
        return {row_presence::present, 0, codec.encode(*o), {}};
    }
    values lit() {
        values all;
        for (auto& [key, r] : rows)
            all[key] = static_cast<joined_lamp*>(codec.read(lamps, key, r)->value())->lit.value();
        return all;
    }
    void join() {
        joiner = std::make_shared<state_joiner>(*this, codec, ours, theirs, 0, for_memory);
        joiner->join_rows();
    }

    void list_rows(rows_of whose, std::int64_t after, std::function<void(row_page&&)> then) override {
        std::map<std::uint64_t, row_page::row> by_hash;
        for (auto& [key, r] : whose == rows_of::state ? state : rows) {
            auto hash = object_hash(lamps.name, key);
            bool is_damaged = r.is == row_presence::damaged;
            if (std::int64_t(hash) > after)
                by_hash[hash] = {hash, is_damaged ? nullptr : &lamps, is_damaged ? "" : key, r};
        }
        row_page page;
        page.last = hash_max;
        for (auto& [hash, r] : by_hash) {
            if (page.rows.size() == on_a_page) {
                page.last = std::int64_t(page.rows.back().hash);
                break;
            }
            page.rows.push_back(std::move(r));
        }
        if (!is_slow) return then(std::move(page));
        answers.push_back([then = std::move(then), page = std::move(page)]() mutable { then(std::move(page)); });
    }
    void load_rows(std::vector<type_and_key> const& names,
                   std::function<void(std::vector<object_state>&&)> then) override {
        std::vector<object_state> found;
        for (auto& name : names) found.push_back(rows.contains(name.key) ? rows[name.key] : object_state());
        then(std::move(found));
    }
    std::vector<type_and_key> cold_names() override {
        std::vector<type_and_key> all;
        for (auto& key : unknown) all.push_back({&lamps, key});
        return all;
    }
    object* in_memory(object_type&, std::string_view key) override {
        return resident.contains(std::string(key)) ? some_object.get() : nullptr;
    }
    cold_object take_cold(type_and_key const& name, object_state const& row, version_vector const& reach) override {
        if (row.is != row_presence::damaged) {
            auto o = row.is == row_presence::present ? codec.read(lamps, name.key, row) : codec.make(lamps, name.key);
            return {o, true};
        }
        if (!reach.covers(ours.applied())) return {};
        return {codec.make(lamps, name.key), false};
    }
    void write_joined(object const& o, std::string bytes) override {
        written.push_back(o.key);
        if (bytes.empty())
            rows.erase(o.key);
        else
            rows[o.key] = {row_presence::present, 0, std::move(bytes), {}};
    }
    void forget_nameless(std::uint64_t hash) override { forgotten.push_back(hash); }
    void note_joined(object const& o, bool has_changed) override {
        if (has_changed) changed.push_back(o.key);
    }
    void rows_are_joined() override { ++ends; }
    void join_failed(std::string const& why) override { error.push_back(why); }
};

TEST_F(joined_state, has_the_objects_of_both_sides) {
    has(ours, 0, 9);
    has(theirs, 1, 9);
    for (std::string key : {"a", "b", "c", "d", "e"}) rows[key] = row(key, 0, 1, 1);
    for (std::string key : {"d", "e", "f", "g", "h", "i", "j"}) state[key] = row(key, 1, 1, 10);
    join();
    EXPECT_EQ(ends, 1);
    EXPECT_EQ(lit(), (values{{"a", 1},
                             {"b", 1},
                             {"c", 1},
                             {"d", 11},
                             {"e", 11},
                             {"f", 10},
                             {"g", 10},
                             {"h", 10},
                             {"i", 10},
                             {"j", 10}}));
    EXPECT_EQ(written.size(), 7u) << "the rows of a, b and c have not changed";
}

TEST_F(joined_state, lacks_what_one_side_has_removed) {
    has(ours, 0, 9);
    has(ours, 1, 5);
    has(theirs, 0, 3);
    has(theirs, 1, 9);
    rows["removed there"] = row("removed there", 0, 3);
    rows["new here"] = row("new here", 0, 4);
    state["removed here"] = row("removed here", 1, 5);
    state["new there"] = row("new there", 1, 6);
    join();
    EXPECT_EQ(lit(), (values{{"new here", 0}, {"new there", 0}}));
}

TEST_F(joined_state, leaves_objects_in_memory_to_the_space) {
    has(ours, 0, 9);
    has(theirs, 1, 9);
    resident = {"a", "b"};
    rows["a"] = row("a", 0, 1, 1);
    state["a"] = row("a", 1, 1, 10);
    state["b"] = row("b", 1, 1, 10);
    join();
    EXPECT_EQ(ends, 1);
    EXPECT_TRUE(written.empty());
    EXPECT_EQ(for_memory.size(), 2u);
}

TEST_F(joined_state, replaces_a_damaged_row_only_if_it_reaches_as_far) {
    has(ours, 0, 9);
    has(theirs, 0, 8);
    rows["a"].is = row_presence::damaged;
    state["a"] = row("a", 0, 2, 10);
    join();
    EXPECT_TRUE(written.empty()) << "the row may have held the last entry";
    has(theirs, 0, 9);
    join();
    EXPECT_EQ(lit(), (values{{"a", 10}}));
}

TEST_F(joined_state, forgets_a_row_without_a_name_only_if_the_state_has_all) {
    has(ours, 0, 9);
    has(theirs, 0, 8);
    rows["a"].is = row_presence::damaged;
    join();
    EXPECT_TRUE(forgotten.empty());
    has(theirs, 0, 9);
    join();
    EXPECT_EQ(forgotten, std::vector{object_hash(lamps.name, "a")});
}

TEST_F(joined_state, ends_at_a_row_that_cannot_be_read) {
    has(theirs, 1, 9);
    for (std::string key : {"a", "b", "c"}) state[key] = row(key, 1, 1, 10);
    state["b"].state = "?";
    join();
    EXPECT_EQ(ends, 0);
    ASSERT_EQ(error.size(), 1u);
    EXPECT_NE(error[0].find("joined lamp b"), std::string::npos) << error[0];
}

TEST_F(joined_state, in_place_joins_the_objects_that_are_named) {
    has(ours, 0, 9);
    has(theirs, 1, 9);
    type_and_key a{&lamps, "a"}, b{&lamps, "b"};
    rows["a"] = row("a", 1, 1, 10);
    rows["b"] = row("b", 1, 1, 10);
    joiner = std::make_shared<state_joiner>(*this, codec, ours, theirs, 0, for_memory);
    resident = {"b"};
    joiner->join_in_place({a, b});
    EXPECT_EQ(ends, 1);
    EXPECT_EQ(written, std::vector<std::string>{"a"});
    EXPECT_EQ(changed, std::vector<std::string>{"a"});
    EXPECT_TRUE(for_memory.contains(b));
}

TEST_F(joined_state, is_not_joined_any_further_without_its_joiner) {
    has(theirs, 1, 9);
    state["a"] = row("a", 1, 1, 10);
    is_slow = true;
    join();
    joiner.reset();
    ASSERT_EQ(answers.size(), 1u);
    answers[0]();
    EXPECT_EQ(answers.size(), 1u) << "nothing more is read";
    EXPECT_EQ(ends, 0);
}

} // namespace
} // namespace dunlin
