// Cluster contact: tells how many members share a space, and whether this node is in contact with them. A member that
// is out of contact may have made changes that this node has not seen. So the space checks the contact before it erases
// expired objects, and before it moves rights of bounded counters.
//
// After this process was suspended, its links may have missed data. The node then counts as out of contact until all
// links are replaced.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/gossip/replication.hpp"
#include "awake.hpp"

namespace dunlin {

class cluster_contact {
public:
    using nanoseconds = std::chrono::nanoseconds;

    explicit cluster_contact(heads const& known) : known_(known) {}
    /// Called once the writer id of this run is known. Before that, there is no contact with any member.
    void own(replication const& machine) { machine_ = &machine; }

    /// What the roster says: the number of other members that have a file, and of other nodes without one.
    void members_are(std::size_t with_file, std::size_t guests);
    void link_opened(peer_number p);
    void link_closed(peer_number p);
    std::size_t links() const { return links_.size(); }
    std::vector<peer_number> const& peers() const { return links_; }
    /// True if the roster is known, and this node has caught up with the cluster.
    bool is_synced() const { return others_ && machine_ && machine_->synced(); }
    /// A peer that the failure detector suspects is not reached.
    void suspect(peer_number p, bool is);
    bool is_suspected(peer_number p) const { return std::ranges::count(suspected_, p) > 0; }

    /// How long this process was suspended since the last call. 0 if there are no links: then no link has missed data.
    nanoseconds missed(nanoseconds steady, std::chrono::milliseconds wall);
    /// Notes that all links may have missed data. This node counts as out of contact until they are closed.
    void distrust_links() { distrusted_ = links_; }

    // ---- the members, any of which may have extended a deadline (expiry_sweeper.hpp)
    /// The greatest number of nodes that may erase expired objects, this one included.
    std::size_t members() const;
    /// True if there are other members with a file, or if the roster is not known yet.
    bool has_members() const { return others_.value_or(1) != 0; }
    /// True if this node is linked to all members, and has all their entries.
    bool reaches_members() const;
    /// True if this node is linked to at least one peer and has all entries of its linked peers. Also true if there are
    /// no other members.
    bool hears_somebody() const;
    bool is_linked(node_id const& node) const { return machine_ && machine_->is_linked(node); }

    // ---- the members with a file, as witnesses of moves of rights (move_witnesses.hpp)
    /// The other members, sorted. Nothing if they are not known, or if the node has no links and so knows no ids.
    std::optional<std::vector<node_id>> witnesses() const;
    /// Those that have witnessed our entry `number` (durable_copies.hpp).
    std::vector<node_id> witnesses_of(std::uint64_t number, durable_copies::slot_numbers const& seen) const {
        return machine_ ? machine_->witnesses(number, seen) : std::vector<node_id>();
    }
    /// True if this node may give rights to `node`.
    bool is_near(node_id const& node) const { return machine_ && machine_->is_near(node); }

private:
    heads const& known_;
    replication const* machine_ = nullptr;
    std::optional<std::size_t> others_; // other members with a file; empty until the roster is known
    std::size_t guests_ = 0;
    awake awake_;
    std::vector<peer_number> links_, distrusted_, suspected_;
};

} // namespace dunlin
