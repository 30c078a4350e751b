// Shard probe: looks at this node's copy of one shard, and marks it as whole when it is (shard_records.hpp).
// Threads  Call it on the executor of the shard. `done` runs there, unless the space stops first.
#pragma once
#include <cstdint>
#include <functional>
#include <memory>

namespace dunlin {
class space_body;
}

namespace dunlin::sharding {

struct probe_result {
    bool is_whole = false;
    bool has_refs = false;
};

/// `stay` is the present stay of this node. If it `founds` the shard, it needs no other copy.
void probe_shard(std::shared_ptr<space_body> const& shard, std::uint64_t stay, bool founds,
                 std::function<void(probe_result)> done);

} // namespace dunlin::sharding
