// Shard cleaner: deletes what a node has of sharded spaces and no longer needs. It also runs on a node whose program
// names none of them, because its file may be from a run that did. It deletes:
//   - the shards of a dropped space, then the node's record, and last the common record, which frees the name;
//   - the records of nodes that are gone, and its own if the cluster has another count;
//   - strays that never had an object.
// A stray is a shard beyond the count, or an ordinary space with the name of a sharded one. It comes from a node that
// began apart from its cluster, or from a file that 0.3 has written. One with objects stays until
// `dunlin shards adopt` has moved them.
// Threads  Used only on the executor of the node.
#pragma once
#include "../node/membership/node_parts.hpp"

namespace dunlin::sharding {

class shard_cleaner {
public:
    explicit shard_cleaner(node_parts node) : node_(node) {}

    /// Called when the cluster or the records may have changed.
    void wake();
    void stop() { next_look_.reset(); }

    /// The open strays of this node.
    std::vector<std::string> strays(std::string const& sharded) const;
    /// The nodes that have some, as far as this one knows.
    std::set<node_id> nodes_with_strays(std::string const& sharded) const;
    /// Deletes the strays of this node, with their objects. Throws bad_call if the program uses one.
    void give_up_strays(std::string const& sharded);

private:
    node_parts const node_;
    std::unique_ptr<timer> next_look_;
    bool is_woken_ = false;
    std::set<std::string> busy_, deleting_; // the spaces that are being looked into, and deleted

    void look();
    void erase_records(std::string const& name, shard_records const& records, bool is_first);
    void finish_drop(std::string const& name, shard_records const& records, bool is_first);
    void look_into(std::string const& stray, std::string const& sharded);
    void delete_space(std::string const& space);
    bool is_first_node() const;
};

} // namespace dunlin::sharding
