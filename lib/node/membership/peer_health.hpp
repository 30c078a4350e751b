// Peer health: tells the peers what this node can do, and compares it with what they tell.
//
// A node takes itself out of service only if a peer does better. So a trouble of the whole cluster leaves all nodes in.
#pragma once
#include "node_roster.hpp"

namespace dunlin {

class peer_health : link_part {
public:
    /// `on_stop` gets each node that says that it stops, also this one.
    peer_health(link_part const& base, node_roster const& roster, std::function<void(node_id const&)> on_stop);

    /// `own` is asked once a second. `vouches` says whether this node knows first hand that the voters decide.
    void start(std::function<health_stats()> own, std::function<bool()> vouches);
    void announce_stop();

    /// `ready`, or the way in which this node is worse than a peer.
    readiness standing() const;
    /// The linked members that cannot save, and this node if it cannot.
    std::set<node_id> unable_to_save() const;
    /// Links to newcomers, and to the other workers of its folder, do not count.
    bool reaches_cluster() const;
    /// True if the cluster may be going on without this node, with another protocol.
    bool is_left_out() const;

private:
    node_roster const& roster_;
    std::function<void(node_id const&)> on_stop_;
    std::function<health_stats()> own_;
    std::function<bool()> vouches_;
    std::unique_ptr<timer> next_look_ = node_.make_timer();
    std::uint64_t flags_ = 0; // as they were told last
    bool checks_peers_ = false, is_stopping_ = false;
    std::int64_t unsaved_looks_ = 0, undecided_looks_ = 0; // in a row, at which a peer did better

    void look();
    bool is_elsewhere(node_id const& n) const;
    bool has_peer_with(std::uint64_t flag) const;
};

} // namespace dunlin
