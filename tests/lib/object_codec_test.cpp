// Encoding and decoding object rows (a state and later deltas), without a space and without a file.
#include "memory_rows.hpp"
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/object/object_codec.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct coded_lamp {
    counter lit;
};
DUNLIN_OBJECT_AS("coded lamp", coded_lamp, lit)

namespace {

struct coded_rows : testing::Test {
    plain_host host;
    type_registry types;
    writers table;
    object_codec codec{nullptr, types, table, host};
    object_type& lamps = types.of(struct_of<coded_lamp>());
    writer_id us{{1}, 1};
    std::uint32_t self = table.intern(us);

    std::shared_ptr<object> source = codec.make(lamps, "a"); // record() changes this object to get its deltas

    coded_rows() { codec.own(self); }
    static coded_lamp& of(std::shared_ptr<object> const& o) { return *static_cast<coded_lamp*>(o->value()); }
    /// Returns the record of an entry that adds `times` to a lamp.
    std::string record(std::uint64_t number, int times, std::uint64_t row) {
        of(source).lit += times;
        encoder delta;
        entry_writers named;
        named.begin(self);
        delta_writer f{delta, named, dot(self, number), number};
        EXPECT_TRUE(source->fields().flush(source->value(), f));
        return codec.record_of({us, number, number, {}}, {}, delta.view(), row);
    }
};

TEST_F(coded_rows, give_back_an_object_with_its_later_deltas) {
    auto o = codec.make(lamps, "a");
    ASSERT_TRUE(codec.apply(*o, record(1, 3, 0)));
    object_state row{row_presence::present, 0, codec.encode(*o), record(2, 4, 0)};
    auto again = codec.read(lamps, "a", row);
    ASSERT_TRUE(again);
    EXPECT_EQ(of(again).lit.value(), 7);
}

TEST_F(coded_rows, skip_the_log_rows_that_a_state_includes) {
    auto o = codec.make(lamps, "a");
    ASSERT_TRUE(codec.apply(*o, record(1, 3, 5), 5));
    EXPECT_EQ(of(o).lit.value(), 0);
    ASSERT_TRUE(codec.apply(*o, record(2, 4, 6), 5));
    EXPECT_EQ(of(o).lit.value(), 7);
}

TEST_F(coded_rows, are_not_read_if_they_are_damaged) {
    EXPECT_FALSE(codec.read(lamps, "a", {row_presence::damaged, 0, {}, {}}));
    EXPECT_FALSE(codec.read(lamps, "a", {row_presence::present, 0, "no state", {}}));
    EXPECT_FALSE(codec.read(lamps, "a", {row_presence::present, 0, {}, record(1, 3, 0) + "x"}));
}

TEST_F(coded_rows, keep_their_type_after_damage_only_if_their_name_fits_their_hash) {
    memory_rows file;
    object_codec of_file{&file, types, table, host};
    list_item row{of_file.number_of(lamps), object_hash(lamps.name, "a"), "a", {row_presence::damaged, 0, {}, {}}};
    EXPECT_EQ(of_file.type_of(row), &lamps);
    row.key = "A";
    EXPECT_EQ(of_file.type_of(row), nullptr);
    row.key = "a";
    ++row.type;
    EXPECT_EQ(of_file.type_of(row), nullptr);
}

} // namespace
} // namespace dunlin
