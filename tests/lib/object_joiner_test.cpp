// An element that only one side has: the heads of both sides decide whether it was added or removed.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/object/object_codec.hpp>
#include <dunlin/lib/space/transfer/object_joiner.hpp>
#include <gtest/gtest.h>

namespace dunlin::object_joiner_tests {

struct shelf {
    set<std::string> books;
};
DUNLIN_OBJECT_AS("joined shelf", shelf, books)

/// Two copies of a shelf. Only `full` has the book that the first entry of `writer` has added.
struct joined_shelves : testing::Test {
    plain_host owner;
    type_registry types;
    writers table;
    heads ours{table}, theirs{table};
    object_codec codec{nullptr, types, table, owner};
    object_type& shelves = types.of(struct_of<shelf>());
    writer_id writer{{2}, 1};
    std::uint32_t self = table.intern(writer_id{{1}, 1}), slot = table.intern(writer);
    std::shared_ptr<object> full = codec.make(shelves, "a"), empty = codec.make(shelves, "a");
    object_joiner joiner{ours, theirs, self};

    joined_shelves() {
        auto source = codec.make(shelves, "a");
        books(*source).insert("atlas");
        encoder delta;
        entry_writers named;
        named.begin(slot);
        delta_writer f{delta, named, dot(slot, 1), 1};
        EXPECT_TRUE(source->fields().flush(source->value(), f));
        EXPECT_TRUE(codec.apply(*full, codec.record_of({writer, 1, 1, {}}, {}, delta.view(), 0)));
    }
    void see_entry(heads& side) const { side.adopt(slot, head{1, 1, {}, {}}); }
    static set<std::string>& books(object& o) { return static_cast<shelf*>(o.value())->books; }
};

TEST_F(joined_shelves, keep_an_element_that_the_peer_has_not_seen) {
    see_entry(ours);
    joiner.join(*full, nullptr);
    EXPECT_TRUE(books(*full).contains("atlas"));
    EXPECT_FALSE(joiner.reaches_all_of_ours());
}

TEST_F(joined_shelves, lose_an_element_that_the_peer_has_removed) {
    see_entry(ours);
    see_entry(theirs);
    joiner.join(*full, nullptr);
    EXPECT_FALSE(books(*full).contains("atlas"));
    EXPECT_TRUE(joiner.reaches_all_of_ours());
}

TEST_F(joined_shelves, get_an_element_back_if_our_object_could_not_be_read) {
    see_entry(ours);
    see_entry(theirs);
    joiner.join(*empty, full.get(), false);
    EXPECT_TRUE(books(*empty).contains("atlas"));
}

} // namespace dunlin::object_joiner_tests
