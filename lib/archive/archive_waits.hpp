// Archive waits: the callers of receipt::archived(), and the peers that ask for the same.
//
// A caller waits until the archive has all that its space had at the call. That includes the causes of the change,
// whoever has made them. A transaction or a unique value also has causes in the decisions, and a restore leaves out
// each commit after an incomplete one. And the parent of an object may be in another shard. So in a cluster with
// decisions or shards, the caller waits for all spaces of all nodes.
// Threads  Used only on the executor of the node.
#pragma once
#include "shipper.hpp"

namespace dunlin::archiving {

class archive_waits {
public:
    using handler = std::function<void(boost::system::error_code)>;

    archive_waits(archive_parts parts, shipper& ledgers) : parts_(parts), shipper_(ledgers) {}

    /// An empty name stands for all spaces. After `patience`, `done` is dropped.
    void add(std::string space, bool includes_peers, nanoseconds patience, handler done);
    /// Answers those that can be answered. Nothing counts before the generation has a base.
    void look(bool has_base);
    void fail_all(boost::system::error_code why);

private:
    struct wait {
        std::string space;
        std::uint64_t ticket = 0;
        std::uint64_t flush = 0; // the number of the question to all peers that it needs, or 0
        nanoseconds until{};
        handler done;
    };
    archive_parts const parts_;
    shipper& shipper_;
    std::deque<wait> all_;
    std::uint64_t flushes_begun_ = 0, last_flush_ = 0;
    bool is_flushing_ = false;

    awaitable<void> flush_peers();
};

} // namespace dunlin::archiving
