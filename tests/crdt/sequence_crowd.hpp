// Sequence crowd: histories in which many units are inserted at one place, for tests and benchmarks.
#pragma once
#include "sequence_freeing.hpp"
#include "sequence_rig.hpp"

namespace sequence_rig {

enum class side { front, back };

inline message write_at(replica<>& r, side where, std::string_view text) {
    r.insert(where == side::front ? 0 : r.body.size(), text);
    return *r.seal();
}

/// A version vector that covers all past and future entries of the writers that the replica knows.
inline dunlin::version_vector all_entries(replica<> const& r) {
    dunlin::version_vector all;
    for (std::uint32_t slot = 0; slot < r.table.size(); ++slot) all.raise(slot, 1'000'000'000);
    return all;
}

/// A chat in which a and b alternately write one unit. So each unit is a separate span. In the tree of insertions, each
/// unit is a child of the one written before it, which makes the tree very deep. The first unit is from release 0.2.
struct busy_chat {
    replica<> a{500}, b{502};
    message start = write_at(a, side::back, "|");

    busy_chat() {
        b.take(start);
        for (auto r : {&a, &b}) seq::freeing_node::free(r->body, all_entries(*r));
    }
    void talk(std::uint32_t units, side where) {
        for (std::uint32_t n = 0; n < units; n += 2) {
            b.take(write_at(a, where, "."));
            a.take(write_at(b, where, "."));
        }
    }
    /// Creates `members` new replicas that have seen only the message `start`. Each writes `each` units, and their
    /// deltas are returned. The writer ids of the first 250 replicas sort before those of a and b.
    std::vector<message> written_apart(std::uint32_t members, std::uint32_t each, side where) const {
        std::vector<message> all;
        for (std::uint32_t k = 0; k < members; ++k) {
            replica<> r(2 * k + 1);
            r.take(start);
            for (std::uint32_t n = 0; n < each; ++n) all.push_back(write_at(r, where, "x"));
        }
        return all;
    }
};

} // namespace sequence_rig
