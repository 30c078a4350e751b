// Collect: reads from the log of a space the entries that this node should upload.
//
// A node uploads its own entries. Those of a writer that cannot do so itself are uploaded by the holder with the least
// id. Any holder uploads what is overdue. Entries that are not on its disk yet stay, because a crash could undo them.
// Threads  Used only on the executor of the space.
#pragma once
#include "../space/space_body.hpp"
#include "extent.hpp"

namespace dunlin::archiving {

struct collect_order {
    extent done{}; // archived, or on its way
    extent overdue{};
    std::set<node_id> uploaders{}; // the linked ones
    bool stands_in = false;        // false while the peers have not said what they have archived
    bool takes_all = false;
    std::size_t budget_bytes = 0; // 0: it only looks
};

struct collected {
    std::optional<extent> has{};   // nothing while the space is starting
    std::vector<series> entries{}; // one for each writer, and each follows `done`
    bool has_more = false;
    bool has_gap = false; // it should upload entries that the log no longer has
};

void collect(space_body& from, collect_order const& order, std::function<void(collected)> done);
/// For a space that has ended: the entries of this run that are still in memory.
collected collect_last(space_body& from);

} // namespace dunlin::archiving
