// Node body: the implementation of dunlin::node. It owns the parts, and decides the order in which they start and stop.
//
//   decisions, shards, archive, backup, purge, ...  each has its own state, and uses the row below (node_parts.hpp)
//   membership ──▶ space set ──▶ data file          each uses those to its right
//   context                                         settings, state, procedures, alarms
//
// Threads  It runs on the node's executor. If a space has its own executor, the node and the space post to each other.
//
// Folder lib/node/: a node as a whole. Read next: node_body.cpp (start and stop).
#pragma once
#include "membership/node_parts.hpp"

namespace dunlin {

class node_archive;
class node_backup;
class node_decisions;
class node_leave;
class node_program;
class node_purge;
class node_repair;
class space_keeper;
class tool_server;
namespace sharding {
class shard_cleaner;
class sharded_spaces;
struct offers;
} // namespace sharding

namespace transacting {
class flights;
}

class node_body : public std::enable_shared_from_this<node_body> {
public:
    node_context context;
    data_file file{context};
    space_set spaces{context, file};
    membership members{context, file, spaces};
    node_parts const parts{context, file, spaces, members};

private:
    // Only the callers of a feature include its header, so that few files are compiled after an edit of it.
    struct all_features;
    std::unique_ptr<all_features> const features_;

public:
    node_decisions& decisions;
    node_backup& backup;
    node_purge& purge;
    node_repair& repair;
    sharding::shard_cleaner& shard_cleaner;
    space_keeper& keeper;
    node_leave& leave;
    node_program& program;
    node_archive* const archive; // null without options::archive
    /// A gateway adds its functions here, also before there is a sharded space.
    std::vector<std::weak_ptr<sharding::offers const>> shard_offers;
    std::shared_ptr<transacting::flights> flights; // null until the first transaction

    /// The caller must set context.body at once.
    node_body(any_io_executor executor, options const& o, std::optional<surroundings> outside);
    ~node_body();

    void start(done_handler handler);
    /// Saves all changes that the node has accepted, whatever the network does. All callers are answered together.
    void stop(done_handler handler);
    void prepare_stop();
    void prepare_restart();
    /// Stops at once, like a crash: nothing more is saved or sent. All callers that wait are answered `stopped`.
    void drop();

    health_stats health() const;
    /// The answer of the probes: the node is ready by itself, goes on, and is no worse than its peers.
    readiness probed_readiness() const;

    /// Made by the first call.
    sharding::sharded_spaces& sharded_spaces();
    std::vector<sharded_stats> shard_figures() const;
    /// True if the program has named this sharded space, and the cluster has no ordinary one instead.
    bool names_sharded(std::string_view name) const;
    /// Null unless that is true.
    std::shared_ptr<sharding::address const> sharded_address(std::string_view name);
    /// True if the program has named this sharded space, or if the node stands in for it.
    bool keeps_sharded(std::string const& name) const;

private:
    std::shared_ptr<sharding::sharded_spaces> sharded_;
    std::shared_ptr<tool_server> tools_; // null without links
    std::vector<done_handler> starting_, stopping_;
    owned_error failure_;            // of the start or of the stop, for later calls
    unsigned const forks_ = forks(); // it differs in a child process

    bool is_forked() const { return context.machine && (file.store() || members.links()) && forks() != forks_; }
    void answer(done_handler handler, owned_error const& ec) const;
    void members_changed();
    void shards_changed();
    void stand_in_if_needed();
    awaitable<void> start_from_file();
    awaitable<void> start_archive(std::string saved);
    void check_program();
    void finish_start(boost::system::error_code ec);
    void file_failed(boost::system::error_code ec);
    awaitable<void> give_up_start(boost::system::error_code why);
    awaitable<void> begin_end();
    awaitable<void> end_service(bool has_duties);
    awaitable<void> shut_down(bool may_have_changes);
    void halt(boost::system::error_code for_stop);
};

} // namespace dunlin
