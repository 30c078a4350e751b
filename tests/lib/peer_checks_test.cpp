// Which entries and states of peers are refused, without a space.
#include "forged_entry.hpp"
#include "plain_host.hpp"
#include <dunlin/lib/schema/schema.hpp>
#include <dunlin/lib/space/peer_checks.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct checked_peers : testing::Test, check_host {
    plain_host owner;
    type_registry types;
    writers table;
    heads known{table};
    space_schema schema{types, table, [](auto&) {}};
    std::shared_ptr<object> lines{object::make(owner, types.of(struct_of<schema_object>()), space_schema::key),
                                  object::destroy};
    peer_checks checks{*this, types, schema, known};
    writer_id const us{{1}, 1}, ann{{2}, 1}, bob{{3}, 1};
    std::uint32_t self = table.intern(us);
    bool has_room = true;

    checked_peers() {
        checks.own(self);
        schema.take(*lines);
        types.kinds().add("lamp", "on", "F");
    }
    bool rows_mislead() const override { return false; }
    void outdated() override { ADD_FAILURE(); }
    bool has_room_for_state() const override { return has_room; }

    bool takes(series const& s) const {
        series_cursor c(s);
        entry_body body;
        EXPECT_TRUE(c.next());
        EXPECT_TRUE(body.read(c.entry().body));
        return checks.check(c.entry(), body, known);
    }
    static forged::entry_of lamp(writer_id const& by, std::string const& key = "a") {
        forged::entry_of e(by);
        e.says("lamp", key, "on", "F", "\1");
        return e;
    }
};

TEST_F(checked_peers, name_each_object_once) {
    EXPECT_TRUE(takes(lamp(ann).made()));
    EXPECT_TRUE(takes(lamp(ann).says("lamp", "b", "on", "F", "\1").made()));
    EXPECT_FALSE(takes(lamp(ann).says("lamp", "a", "on", "F", "\1").made()));
}

TEST_F(checked_peers, name_objects_of_types_that_the_schema_has_in_utf8) {
    EXPECT_FALSE(takes(lamp(ann, "\xff").made()));
    EXPECT_FALSE(takes(forged::entry_of(ann).says("desk", "a", "on", "F", "\1").made()));
    EXPECT_FALSE(types.find("desk")) << "a refused entry has made a type";
}

TEST_F(checked_peers, name_only_writers_whose_entries_they_had) {
    auto naming_bob = [&] {
        auto e = lamp(ann);
        e.index(bob);
        return e.made();
    };
    EXPECT_FALSE(takes(naming_bob()));
    EXPECT_TRUE(takes(lamp(ann).depends(bob, 1).made()));
    known.adopt(table.intern(ann), {1, 1, {1}, {}});
    EXPECT_FALSE(takes(naming_bob()));
    head has_seen{2, 1, {1}, {}};
    has_seen.dependencies.raise(table.intern(bob), 1);
    known.adopt(table.intern(ann), has_seen);
    EXPECT_TRUE(takes(naming_bob())) << "an earlier entry of ann depends on it";
}

TEST_F(checked_peers, cannot_know_more_of_this_run_than_itself) {
    known.adopt(self, {3, 1, {1}, {}});
    heads of_peer(table);
    of_peer.adopt(self, {3, 1, {1}, {}});
    EXPECT_TRUE(checks.accepts(of_peer));
    of_peer.adopt(self, {4, 1, {1}, {}});
    EXPECT_FALSE(checks.accepts(of_peer));
}

} // namespace
} // namespace dunlin
