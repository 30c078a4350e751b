// First syncs: records in the file which spaces began empty in a cluster, and have never caught up with it. Otherwise
// such a space would look like one that is merely cut off, once the node has restarted.
#pragma once
#include "../../space/space_body.hpp"
#include "../file/data_file.hpp"

namespace dunlin {

class first_syncs {
public:
    first_syncs(node_context& node, data_file& file) : node_(node), file_(file) {}

    /// Takes the numbers of the spaces that the file has marked.
    void found(std::vector<std::uint32_t> const& marked);
    /// Call it before a space with a file starts. `needs_filling`: it is new here, and other nodes may have it.
    void watch(std::shared_ptr<space_body> const& s, bool needs_filling);
    /// Call it when a dropped space has lost its rows.
    void forget(std::uint32_t number) { awaited_.erase(number); }
    bool is_awaited(std::string const& space) const;

private:
    node_context& node_;
    data_file& file_;
    std::map<std::uint32_t, std::shared_ptr<space_observer>> awaited_; // by the number of the space
};

} // namespace dunlin
