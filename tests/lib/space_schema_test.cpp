// How one node tells another which fields its types have.
#include "plain_host.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/flag.hpp>
#include <dunlin/lib/space/core/object/object_state.hpp>
#include <dunlin/lib/space/core/schema/schema.hpp>
#include <dunlin/lib/space/core/schema/space_schema.hpp>
#include <dunlin/net/wire/entry.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct counted_door {
    counter open;
};
DUNLIN_OBJECT_AS("door", counted_door, open)
struct flagged_door {
    flag open;
};
DUNLIN_OBJECT_AS("door", flagged_door, open)

namespace {

struct schema_of_a_node {
    plain_host owner;
    type_registry types;
    writers table;
    writer_id id;
    std::uint32_t self = table.intern(id);
    std::uint64_t entries = 0;
    std::vector<std::string> alarms;
    space_schema schema{types, table, [this](auto& found) { alarms.push_back(found); }};
    std::shared_ptr<object> lines{object::make(owner, types.of(struct_of<schema_object>()), space_schema::key),
                                  object::destroy};

    explicit schema_of_a_node(std::uint8_t n) : id{{n}, 1} { schema.take(*lines); }
    /// Ends the turn. Returns the delta of the schema object; empty if it has not changed.
    std::string seal() {
        encoder delta;
        entry_writers named;
        named.begin(self);
        ++entries;
        delta_writer f{delta, named, dot(self, entries), entries};
        return lines->fields().flush(lines->value(), f) ? delta.take() : std::string();
    }
    template <class T> std::string describe() {
        schema.describe(types.of(struct_of<T>()));
        return seal();
    }
};

TEST(told_schema, names_the_fields_of_a_type_once) {
    schema_of_a_node ann(1), bob(2);
    auto delta = ann.describe<counted_door>();
    EXPECT_FALSE(bob.types.kinds().knows("door"));
    EXPECT_TRUE(bob.schema.learn(delta, ann.id.node));
    EXPECT_TRUE(bob.types.kinds().names("door", "open"));
    EXPECT_EQ(ann.describe<counted_door>(), "");
    EXPECT_TRUE(ann.alarms.empty() && bob.alarms.empty());
}

TEST(told_schema, raises_one_alarm_if_a_field_has_two_kinds) {
    schema_of_a_node ann(1), bob(2);
    bob.describe<flagged_door>();
    auto delta = ann.describe<counted_door>();
    EXPECT_TRUE(bob.schema.learn(delta, ann.id.node));
    EXPECT_TRUE(bob.schema.learn(delta, ann.id.node));
    ASSERT_EQ(bob.alarms.size(), 1u);
    EXPECT_NE(bob.alarms[0].find("open"), std::string::npos) << bob.alarms[0];
    EXPECT_NE(bob.alarms[0].find(to_hex(view_of(ann.id.node))), std::string::npos) << bob.alarms[0];
}

TEST(told_schema, refuses_to_forget_a_field) {
    schema_of_a_node ann(1), bob(2);
    EXPECT_TRUE(bob.schema.learn(ann.describe<counted_door>(), ann.id.node));
    static_cast<schema_object*>(ann.lines->value())->lines.erase(schema_lines(struct_of<counted_door>()).at(0));
    EXPECT_FALSE(bob.schema.learn(ann.seal(), ann.id.node));
}

} // namespace
} // namespace dunlin
