// Sharded spaces: owns the keepers and the router of a node. It reads the cluster for them, and passes
// on the events of the roster's space. A node has one only if its program names a sharded space, or if it stands in.
// Threads  Used only on the executor of the node.
#pragma once
#include "../space/context/space_observer.hpp"
#include "../space/core/members/closing.hpp"
#include "call_router.hpp"

namespace dunlin::sharding {

class sharded_spaces final : public space_observer, public std::enable_shared_from_this<sharded_spaces> {
public:
    sharded_spaces(node_parts node, offer_list& common_offers);
    virtual ~sharded_spaces() = default;

    /// Throws bad_option, or bad_call if the name is in use with other options.
    shard_keeper& named(std::string const& name, shard_options const& o);
    /// Keeps the shards of a space that the program has not named (stand_in.hpp).
    void stand_in(std::string const& name);
    std::map<std::string, std::shared_ptr<shard_keeper>> const& keepers() const { return keepers_; }
    call_router& calls() { return *calls_; }
    /// For the functions of dunlin itself.
    offers& own_offers() { return *own_offers_; }
    /// Nothing unless the space is a shard.
    std::optional<any_io_executor> executor_of(std::string const& space) const;

    /// `ready`, or why the shards keep this node out of service.
    readiness standing() const;

    /// Called when the node has started, or the cluster or the records may have changed.
    void wake();
    /// True if a stop would destroy copies that the cluster counts on.
    bool must_hand_over() const;
    /// Waits until other nodes have these, for at most 20 s.
    awaitable<void> hand_over();
    /// Gives open calls options::stop_grace() to end, but at least a second.
    awaitable<void> stop();
    void drop();

    void peer_up(peer_number p, node_id const& n) override { calls_->peer_up(p, n); }
    void peer_down(peer_number p) override { calls_->peer_down(p); }
    void peer_suspected(peer_number p, bool is) override { calls_->peer_suspected(p, is); }
    bool receive(peer_number from, space_message& content) override;

private:
    node_parts const node_;
    std::shared_ptr<space_body> roster_; // null until the node has started
    std::map<std::string, std::shared_ptr<shard_keeper>> keepers_;
    std::vector<std::shared_ptr<shard_keeper>> retired_; // stand-ins that have ended, until their calls have
    std::shared_ptr<call_router> calls_;
    std::shared_ptr<offers> own_offers_ = std::make_shared<offers>();
    std::unique_ptr<timer> next_look_;
    bool is_woken_ = false, is_stopping_ = false;

    shard_keeper& add(std::string const& name, shard_options const& o, bool stands_in);
    void retire(std::string const& name);
    void retire_outdated_stand_ins();
    void begin();
    void hear_reports();
    void look();
    cluster_facts facts() const;
};

} // namespace dunlin::sharding
