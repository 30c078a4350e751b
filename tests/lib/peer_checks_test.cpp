// Which entries and states of peers are refused.
#include "forged_entry.hpp"
#include "real_space.hpp"
#include <gtest/gtest.h>

namespace dunlin {
namespace {

struct checked_peers : testing::Test {
    real::space space;
    type_registry& types = space->types().registry;
    writers& table = space->table();
    heads& known = space->log().known();
    peer_checks checks{space->context(), space->types(), known, space->objects().cache(), space->runs()};
    writer_id const ann{{2}, 1}, bob{{3}, 1};
    std::uint32_t self = space->self();

    checked_peers() { types.kinds().add("lamp", "on", "F"); }
    ~checked_peers() { EXPECT_TRUE(space.state().is(run_stage::serving)) << "no peer has made this copy outdated"; }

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
