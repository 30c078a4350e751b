// Repair: replaces the state of this node with that of another node, the source. It never joins the two, because a
// join would spread a loss as an erase. A repair goes through these stages:
//
//   checking       The source gets all entries that this node had when the stage began. The node works as usual. If the
//                  stage fails, the repair is refused, and nothing has changed.
//   handing_over   The node ends its changes as stop() does, and takes nothing from peers. The source gets the rest.
//   ordered        The source has everything on disk, and the order (repair_order.hpp) is written. The node waits for a
//                  restart, because the program may hold objects of the old state.
//   refilling      The start has moved the old file aside. Each space takes the state of the source as the first state
//                  of an empty file. When all these states are on disk, the order is erased.
//
// A shard that the source does not serve is handed over to another of its holders. It is not in the order: its keeper
// fetches it again, as for a new node.
//
// Only the order carries a repair across a start. Without it the node goes on with its old file. With it, each start
// moves the old file aside if it is still there, and refills all spaces. So the power may fail at any moment.
//
// Folder lib/repair/: the repair of a node. The data file acts on the order at a start (lib/node/file/data_file.hpp).
#pragma once
#include "../node/membership/node_parts.hpp"

namespace dunlin {

namespace sharding {
class sharded_spaces;
}

class node_repair {
public:
    /// `shards` is null until the program names a sharded space.
    node_repair(node_parts node, std::shared_ptr<sharding::sharded_spaces> const& shards)
        : node_(node), shards_(shards) {}

    /// Begins a repair from the node with this id in hex. Returns why it cannot, or an empty text.
    std::string begin(std::string const& source);
    /// For a node that has started with an order. Erases the order when the spaces are refilled.
    awaitable<void> refill();
    /// The stage and the progress as JSON, for `dunlin repair`.
    std::string status() const;

private:
    node_parts const node_;
    std::shared_ptr<sharding::sharded_spaces> const& shards_;
    std::string problem_; // why the last repair was given up
    std::uint64_t entries_left_ = 0, spaces_left_ = 0, bytes_received_ = 0;

    awaitable<void> run(repair_order order);
    std::map<std::string, node_id> other_sources(node_id const& source) const;
    awaitable<std::string> hand_over(repair_order& order);
};

} // namespace dunlin
