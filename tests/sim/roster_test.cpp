// The list of nodes in the cluster.
#include "cluster_fixture.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/lib/space/core/members/roster.hpp>

using namespace clusters;

// Only nodes that are in the roster get data. So a node must read the whole roster, however long it is.
TEST(roster, of_thousands_of_nodes_leaves_none_without_data) {
    constexpr std::size_t nodes = 8;
    cluster c(nodes, seed(815), {}, false);
    c.restart(0);
    auto roster = c.node(0).body()->spaces.at("dunlin");
    auto& type = roster->type_of(dunlin::struct_of<dunlin::roster_entry>(), true);
    for (int k = 0; k < 3000; ++k) {
        auto key = dunlin::to_hex("node " + std::to_string(10'000 + k) + " gone");
        key.resize(32, '0');
        roster->open(type, key, [&](boost::system::error_code, dunlin::object* o) {
            static_cast<dunlin::roster_entry*>(o->value())->name = "gone";
            roster->unpin(*o);
        });
        if (k % 100 == 0) c.advance(10ms);
    }
    c.advance(1s);
    for (std::size_t i = 1; i < nodes; ++i) c.restart(i);
    c.advance(5s);
    for (std::size_t i = 0; i < nodes; ++i) change(c, i, "alice", [](player& p) { p.score += 1; }, true);
    c.advance(5s);
    for (std::size_t i = 0; i < nodes; ++i) EXPECT_EQ(score(c, i, "alice"), long(nodes)) << i;
}
