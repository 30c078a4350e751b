// Tool backup: sends a snapshot of the data file to a tool (`dunlin backup`, `dunlin export`). The requests are:
//
//   ["backup"]                   answers {"id":"17","bytes":81920,"time":1766361600000,
//                                         "sharded":{"devices":{"count":256,"whole":[3,17]}},
//                                         "unreached":{"main":["3f09..."]},"unheld":["devices#0"]}
//   ["backup", id, offset]       answers with the next bytes, at most 512 KiB
//
// The snapshot ends with its last bytes, when the tool's link has ended, or when the tool is silent for a minute.
// Threads  It runs on the executor of the node.
#pragma once
#include "../../net/mesh/tool.hpp"
#include "../node/backup_source.hpp"

namespace dunlin {

class tool_backup {
public:
    using reply = std::function<void(tool_reply)>;

    explicit tool_backup(node_body& node) : node_(node) {}
    /// `is_linked` says whether the tool is still there.
    void begin(std::function<bool()> is_linked, reply const& done);
    void read(std::string const& id, std::string const& offset, reply const& done);

private:
    node_body& node_;
    std::shared_ptr<backup_source> source_; // until there is a snapshot
    store::snapshot_handle snapshot_;
    std::string id_;
    std::function<bool()> is_linked_;
    std::chrono::nanoseconds heard_{};
    std::unique_ptr<timer> watch_;
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

    tool_reply offer(backup_source::result from);
    void end_if_left();
};

} // namespace dunlin
