// What a space knows of a type: from the program's struct, from the schema, or from both.
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/object/type_registry.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct registered_lamp {
    counter uses;
    bounded_counter stock;
};
DUNLIN_OBJECT_AS("lamp", registered_lamp, uses, stock)

namespace {

std::string line(std::string const& type, std::string const& field, std::string const& kind) {
    return type + '\0' + field + '\0' + kind;
}

TEST(type_registry, a_type_of_the_schema_gets_the_struct_of_the_program) {
    type_registry types;
    EXPECT_EQ(types.find("lamp"), nullptr);
    auto& lamp = types.named("lamp");
    EXPECT_FALSE(lamp.known);
    auto& part = struct_of<registered_lamp>();
    EXPECT_EQ(&types.of(part), &lamp);
    EXPECT_NE(lamp.ops, &part) << "its objects still have the old one";
    types.adopt(lamp, part);
    EXPECT_TRUE(lamp.known && lamp.holds_rights);
    EXPECT_EQ(lamp.rights.size(), 1);
    EXPECT_EQ(&types.named("lamp"), &lamp);
}

TEST(type_registry, the_schema_tells_what_a_type_holds) {
    type_registry types;
    auto& lamp = types.named("lamp");
    EXPECT_TRUE(types.add_line(line("lamp", "stock", bounded_counter::of().kind())));
    EXPECT_TRUE(lamp.holds_rights);
    EXPECT_FALSE(lamp.may_end);
    EXPECT_TRUE(types.add_line(line("lamp", "until", expiry::of().kind())));
    EXPECT_TRUE(lamp.may_end);
    EXPECT_FALSE(types.add_line("lamp"));
    EXPECT_FALSE(types.add_line(line("lamp", "x", "no such kind")));
}

struct registered_seat {
    expiry until;
};
DUNLIN_OBJECT_AS("seat", registered_seat, until)
struct registered_room {
    map<std::string, registered_seat> seats;
};
DUNLIN_OBJECT_AS("room", registered_room, seats)
struct registered_house {
    map<std::string, registered_room> rooms;
};
DUNLIN_OBJECT_AS("house", registered_house, rooms)

/// Schema lines arrive in any order. Here the house is known before the line that gives seats a deadline.
TEST(type_registry, knows_deadlines_in_structs_below_maps) {
    type_registry types;
    auto& house = types.named("house");
    auto kind_of = [](struct_ops const& part) { return part.members()[0].type->kind(); };
    EXPECT_TRUE(types.add_line(line("house", "rooms", kind_of(struct_of<registered_house>()))));
    EXPECT_TRUE(types.add_line(line("room", "seats", kind_of(struct_of<registered_room>()))));
    EXPECT_FALSE(house.may_end);
    EXPECT_TRUE(types.add_line(line("seat", "until", kind_of(struct_of<registered_seat>()))));
    EXPECT_TRUE(house.may_end);
}

TEST(type_registry, knows_that_texts_and_lists_keep_markers) {
    for (auto kind : {"A", "Ls", "MsA", "L{seat}", "MsL{seat}"}) {
        type_registry types;
        EXPECT_TRUE(types.add_line(line("room", "seats", "Ms{seat}")));
        EXPECT_TRUE(types.add_line(line("room", "label", "Rs")));
        EXPECT_FALSE(types.has_markers());
        EXPECT_TRUE(types.add_line(line("room", "field", kind)));
        EXPECT_TRUE(types.has_markers()) << kind;
    }
}

} // namespace
} // namespace dunlin
