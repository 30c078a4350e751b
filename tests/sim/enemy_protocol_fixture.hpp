// Shared helpers for the tests of a member that breaks the protocol.
#pragma once
#include "enemy.hpp"

namespace enemy_protocol_tests {

using namespace clusters;
using forged::entry_of;

using dunlin::encoder;
using dunlin::node;
using namespace dunlin::wire_bounds;

/// Node 1 lacks entries of node 0, and must ask for them while an enemy keeps it busy.
struct lagging {
    cluster c;
    enemy bad;
    lagging(std::uint64_t s) : c(2, seed(s)), bad(c) {
        change(c, 0, "p", [](player& p) { p.score += 1; });
        EXPECT_SETTLES(c);
        c.wire().block("n0", "n1");
        c.wire().block("n1", "n0");
        c.advance(100s); // long enough for both nodes to close the blocked link
        for (int k = 0; k < 20; ++k) change(c, 0, "p", [](player& p) { p.score += 1; });
    }
    bool caught_up(std::chrono::seconds within) {
        c.heal();
        for (auto end = c.time().now() + within; c.time().now() < end; c.advance(100ms))
            if (score(c, 1, "p") == 21) return true;
        return false;
    }
};

inline writer_id stranger(std::uint32_t n) {
    writer_id w;
    w.node.fill(0xEE);
    w.run = n;
    w.nonce = 3;
    return w;
}

} // namespace enemy_protocol_tests
