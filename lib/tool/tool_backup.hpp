// Tool backup: sends a snapshot of the data file to a tool (`dunlin backup`, `dunlin export`). The requests are:
//
//   ["backup", away]             answers {"id":"17","bytes":81920,"time":1766361600000,
//                                         "sharded":{"devices":{"count":256,"whole":[3,17]}},
//                                         "unreached":{"main":["3f09..."]},"unheld":["devices#0"],"full":false}
//   ["backup", id, offset]       answers with the next bytes, at most 512 KiB
//
// The snapshot ends with its last bytes, when the tool's link has ended, or when the tool is silent for a minute.
#pragma once
#include "../backup/backup_source.hpp"

namespace dunlin {

class tool_backup {
public:
    explicit tool_backup(node_parts node) : node_(node) {}
    /// `is_linked` says whether the tool is still there.
    awaitable<std::string> begin(shard_lister list_shards, std::function<bool()> is_linked,
                                 std::string away_in_hex = {});
    awaitable<std::string> read(std::string id, std::string offset);

private:
    node_parts const node_;
    store::snapshot_handle snapshot_;
    std::string id_;
    std::function<bool()> is_linked_;
    std::chrono::nanoseconds heard_{};
    std::unique_ptr<timer> watch_ = node_.context.make_timer();

    void end_if_left();
};

} // namespace dunlin
