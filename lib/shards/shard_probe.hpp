// Shard probe: looks at this node's copy of one shard, and marks it as whole when it is (shard_records.hpp).
// Threads  Call it on the executor of the shard. `done` runs there, unless the space stops first.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include <functional>
#include <map>
#include <memory>

namespace dunlin {
class space_body;
}

namespace dunlin::sharding {

struct probe_result {
    bool is_whole = false;
    bool has_refs = false;
};

/// `stays` is what the directory says about the holders, this node among them. `is_sure`: the node founds the
/// shard or is whole already, so it needs no other copy.
void probe_shard(std::shared_ptr<space_body> const& shard, std::map<node_id, std::uint64_t> stays, bool is_sure,
                 std::function<void(probe_result)> done);

} // namespace dunlin::sharding
