// First syncs: records in the file which spaces began empty in a cluster, and have never caught up with it. Otherwise
// such a space would look like one that is merely cut off, once the node has restarted.
// Threads  Used only on the executor of the node.
#pragma once
#include "../space/space_body.hpp"

namespace dunlin {

class node_body;

class first_syncs {
public:
    explicit first_syncs(node_body& node) : node_(node) {}

    /// Takes the numbers of the spaces that the file has marked.
    void found(std::vector<std::uint32_t> const& marked);
    /// Call it before a space with a file starts. `needs_filling`: it is new here, and other nodes may have it.
    void watch(std::shared_ptr<space_body> const& s, bool needs_filling);
    /// Call it when a dropped space has lost its rows.
    void forget(std::uint32_t number) { awaited_.erase(number); }
    bool is_awaited(std::string const& space) const;

private:
    node_body& node_;
    std::map<std::uint32_t, std::shared_ptr<space_observer>> awaited_; // by the number of the space
};

} // namespace dunlin
