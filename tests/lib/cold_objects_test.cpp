// Objects that are only in the file: deltas that wait for them, and rows that cannot be read.
#include "memory_rows.hpp"
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/object/cold_objects.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct cold_lamp {
    counter lit;
};
DUNLIN_OBJECT_AS("cold lamp", cold_lamp, lit)

namespace {

struct cold_lamps : testing::Test {
    plain_host owner;
    memory_rows file;
    type_registry types;
    writers table;
    object_codec codec{&file, types, table, owner};
    object_type& lamps = types.of(struct_of<cold_lamp>());
    cold_objects cold{codec};
    writer_id us{{1}, 1};
    std::uint32_t self = table.intern(us);
    std::shared_ptr<object> source = codec.make(lamps, "a"); // record() changes this object to get its deltas
    std::optional<std::uint64_t> since;

    cold_lamps() {
        codec.own(self);
        EXPECT_EQ(codec.number_of(lamps), 1u);
    }
    static std::int64_t lit(std::shared_ptr<object> const& o) {
        return static_cast<cold_lamp const*>(o->value())->lit.value();
    }
    /// Returns the record of an entry that adds `times` to a lamp. `row` is the log row that it was replayed from.
    std::string record(std::uint64_t number, int times, std::uint64_t row = 0) {
        static_cast<cold_lamp*>(source->value())->lit += times;
        encoder delta;
        entry_writers named;
        named.begin(self);
        delta_writer f{delta, named, dot(self, number), number};
        EXPECT_TRUE(source->fields().flush(source->value(), f));
        return codec.record_of({us, number, number, {}}, {}, delta.view(), row);
    }
    /// Returns an object row whose state has the change of entry 1. The row says that it includes the log up to `upto`.
    object_state row(std::uint64_t upto = 0) {
        auto o = codec.make(lamps, "a");
        EXPECT_TRUE(codec.apply(*o, record(1, 1)));
        return {row_presence::present, upto, codec.encode(*o), {}};
    }
};

TEST_F(cold_lamps, have_all_that_waits_for_them) {
    auto stored = row();
    cold.replayed.add(1, "a", record(2, 10, 5), 0);
    cold.received.add(1, "a", record(3, 100), 7);
    cold.received.add(1, "b", record(4, 1000), 8);
    auto copy = cold.copy(lamps, "a", stored);
    ASSERT_TRUE(copy);
    EXPECT_EQ(lit(copy), 111);
    EXPECT_EQ(cold.received.size(), 2u) << "a copy uses nothing up";
    auto loaded = codec.make(lamps, "a");
    ASSERT_TRUE(cold.complete(*loaded, stored, since));
    EXPECT_EQ(lit(loaded), 111);
    EXPECT_EQ(since, 0u) << "the row lacks entries of earlier runs";
    EXPECT_EQ(cold.replayed.size(), 0u);
    EXPECT_EQ(cold.with_deltas(), (std::vector<type_and_key>{{&lamps, "b"}}));
}

TEST_F(cold_lamps, lack_in_their_rows_what_was_received_since) {
    auto stored = row();
    auto loaded = codec.make(lamps, "a"), again = codec.make(lamps, "a");
    ASSERT_TRUE(cold.complete(*loaded, stored, since));
    EXPECT_FALSE(since);
    cold.received.add(1, "a", record(2, 10), 7);
    cold.received.add(1, "a", record(3, 100), 9);
    ASSERT_TRUE(cold.complete(*again, stored, since));
    EXPECT_EQ(since, 7u);
    EXPECT_EQ(lit(again), 111);
}

TEST_F(cold_lamps, are_unknown_until_a_state_has_all_that_they_need) {
    type_and_key name{&lamps, "a"};
    version_vector seen, reach;
    seen.raise(self, 1);
    EXPECT_FALSE(cold.needs(lamps, "a", dot(self, 2)));
    cold.received.add(1, "a", record(1, 1), 7);
    auto o = codec.make(lamps, "a");
    EXPECT_FALSE(cold.complete(*o, {row_presence::present, 0, "no state", {}}, since));
    EXPECT_TRUE(cold.set_unknown(name, seen));
    EXPECT_FALSE(cold.set_unknown(name, seen));
    EXPECT_TRUE(cold.with_deltas().empty());
    EXPECT_EQ(cold.all(), std::vector{name});
    EXPECT_TRUE(cold.needs(lamps, "a", dot(self, 2)));
    reach.raise(self, 1);
    EXPECT_FALSE(cold.replace(name, reach));
    EXPECT_TRUE(cold.is_unknown(*o));
    reach.raise(self, 2);
    EXPECT_TRUE(cold.replace(name, reach));
    EXPECT_FALSE(cold.has_unknown());
}

// A row can become readable again, for example when the schema is back. But the deltas for it were dropped.
TEST_F(cold_lamps, that_are_unknown_are_not_built_from_their_rows) {
    auto stored = row();
    cold.received.add(1, "a", record(2, 10), 7);
    cold.set_unknown({&lamps, "a"}, {});
    EXPECT_FALSE(cold.copy(lamps, "a", stored));
    EXPECT_FALSE(cold.complete(*codec.make(lamps, "a"), stored, since));
    EXPECT_FALSE(cold.complete(*codec.make(lamps, "a"), {}, since)) << "it is not absent either";
}

} // namespace
} // namespace dunlin
