// Copy plan: says which members should have a named space, and which may let go of it. All nodes compute the same from
// the same facts. If they disagree for a while, that costs traffic, but no data.
//
// Like shards, the copies are spread over disks, then over zones, and then by rendezvous hash. Unlike shards, they stay
// where they are: a new member gets only what is missing. Members on probation come last. But in a rollout one of them
// gets an extra copy, because the old machines may end without handing anything over. And any stop may be
// the last, so while a holder stops, some running member is chosen, even if that is one copy too many.
//
// A member that leaves is gone for this plan, like one that has crashed. So it asks nobody to take anything.
// Cost     The number of members times the number of copies.
// Threads  These functions only compute. lib/node/membership/space_keeper.hpp calls them.
#pragma once
#include "../../../crdt/causal/writer.hpp"
#include <map>
#include <set>
#include <string>
#include <vector>

namespace dunlin::keeping {

enum class presence : std::uint8_t {
    running,
    away, // it may be back in a moment, so its copies still count
    gone  // or about to go
};

struct member {
    presence is = presence::running;
    std::string disk{};
    std::string zone{}; // empty: a zone of its own
    bool is_on_probation = false;
    bool hands_over = false; // it stops or leaves, and still answers
    bool operator==(member const&) const = default;
};
using members = std::map<node_id, member>;

struct replica {
    bool is_filled = true;
    bool is_kept = false; // the program of its node has not opened it
};

struct space_facts {
    std::string name{};
    std::size_t copies = 0; // how many it should have
    std::map<node_id, replica> holders{};
    std::set<node_id> declined{}; // they have dropped it
    bool is_young = false;        // a member on probation has begun it
};

/// The members that should have the space. Those that are no holders must take it.
std::set<node_id> choose_holders(members const& all, space_facts const& space);
/// True if the holder `n` may drop its copy, once all that were `chosen` have confirmed its entries.
bool is_surplus(members const& all, space_facts const& space, std::set<node_id> const& chosen, node_id const& n);
/// On how many disks running members have the data of the space.
std::size_t running_copies(members const& all, space_facts const& space);

} // namespace dunlin::keeping
