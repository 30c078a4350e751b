// Functions that write log rows and look for alarms, and a statement that damages a row.
#pragma once
#include "damage.hpp"

namespace holes_tests {

using namespace clusters;

inline bool told(cluster& c, std::size_t i, char const* text) {
    for (auto& a : c.alarms(i))
        if (a.find(text) != a.npos) return true;
    return false;
}

/// Writes 12 players at node i, each in a log row of its own. Then makes one commit fail. The node reopens its file and
/// stores its heads, which then include the entries of these rows.
inline void write_rows(cluster& c, std::size_t i) {
    for (int k = 0; k < 12; ++k) {
        auto write = [k](player& p) {
            p.score += k + 1;
            p.friends.insert("f");
        };
        change(c, i, "p" + std::to_string(k), write, true);
    }
    c.disk(i).add({dunlin::sim::on_sync, 1});
    change(c, i, "last", [](player& p) { p.score += 1; });
    c.advance(5s); // the file is opened again
    EXPECT_TRUE(told(c, i, "open again")) << c.describe();
}

constexpr char const* damage_a_row =
    "UPDATE log SET bytes = zeroblob(length(bytes)) WHERE id = (SELECT max(id) - 6 FROM log)";

} // namespace holes_tests
