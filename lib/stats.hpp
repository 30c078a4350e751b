// Stats: the statistics of a node at one moment, as node.stats() returns them. The page /metrics shows the same values.
//
// The name of a field ends with its unit. Counters begin at 0 at each start of the node. One "change" here is
// everything that the program changed in one turn. All nodes receive it as one entry.
#pragma once
#include "../crdt/causal/writer.hpp"
#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

/// Whether the node is ready to serve requests, and if not, why.
enum class readiness : std::uint8_t {
    ready,
    starting,         // the file is not open yet, or start() was not called or has failed
    awaiting_cluster, // the node has not heard from the cluster, and sync_deadline has not passed
    file_failed,      // the node has lost its file, and tries to open it again
    removed,          // the node was removed from its cluster, and refuses every open and every change
    stopped,
    needs_restart,  // only a restart can help, for example because the data file is outdated; an alarm says why
    repairing,      // `dunlin repair` is replacing the state of the node
    wrong_key,      // the node has no link, and a node that it dials has another cluster key
    refused,        // the same, but that node belongs to another cluster
    cannot_save,    // its disk is full or hangs, and that of a peer works
    catching_up,    // it lacks what a linked peer has had since before its start, or its share of the shards
    no_decisions,   // it gets no decisions, and a peer does
    left,           // leave() has removed it. It needs no restart, which would make it a new member
    stopping,       // stop() waits for running jobs, or hands shards over
    wrong_shards,   // its program names a sharded space otherwise than the cluster has it
    other_protocol, // its cluster, or most of it, runs a release with another protocol
};

/// Counts events by the time that they took.
class duration_histogram {
public:
    /// The upper bounds of the buckets. One extra bucket counts the events that took longer.
    static constexpr std::array<double, 16> bounds_seconds{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025,
                                                           0.05,   0.1,     0.25,   0.5,   1,      2.5,   5,    10};
    std::array<std::uint64_t, bounds_seconds.size() + 1> counts{};
    double sum_seconds = 0;

    void add(std::chrono::nanoseconds took) {
        auto seconds = std::chrono::duration<double>(took).count();
        std::size_t k = 0;
        while (k < bounds_seconds.size() && seconds > bounds_seconds[k]) ++k;
        ++counts[k];
        sum_seconds += seconds;
    }
    std::uint64_t count() const {
        std::uint64_t sum = 0;
        for (auto n : counts) sum += n;
        return sum;
    }
};

struct space_stats {
    std::string name;
    bool synced = false;                // the space has caught up with the cluster at least once
    std::uint64_t changes_made = 0;     // by this node
    std::uint64_t changes_received = 0; // from peers
    std::uint64_t opens = 0;            // calls of open()
    std::uint64_t loads = 0;            // objects that were read from the file
    std::uint64_t objects_in_memory = 0;
    std::uint64_t memory_bytes = 0;        // used by the objects in memory
    std::uint64_t log_in_memory_bytes = 0; // past changes in memory, for peers
    duration_histogram saves;              // from the end of a turn until its change was on the disk
    std::uint64_t comparisons = 0;         // complete comparisons of this space with a peer (docs/operating/verify.md)
    std::uint64_t objects_compared = 0;    // by the comparisons that this node has begun
    /// Rights of bounded counters in the pockets of this node's earlier runs. Nobody can spend them. The stranded ones
    /// become free when their run is closed, the withheld ones when an operator releases them.
    std::uint64_t rights_stranded = 0, rights_withheld = 0;
    /// For how long the space has asked this peer for changes that it lacks, without getting further.
    double stalled_seconds = 0;
    node_id stalled_peer{};
};

struct peer_stats {
    node_id node{};
    std::string name, address;
    bool linked = false;
    /// How many changes the peer has not confirmed, and the age of the oldest. If the peer was never linked since this
    /// node started, only the changes that this node has made since its start are counted. In a cluster of more
    /// than four nodes, a linked peer is measured only by the changes of this node.
    std::uint64_t lag_changes = 0;
    double lag_seconds = 0;
    std::uint64_t unsent_bytes = 0; // queued on the link to this peer
    /// How many objects differ from those of the peer, in all spaces, although both nodes have the same changes. The
    /// number falls when a later comparison finds fewer.
    std::uint64_t differing_objects = 0;
    /// The peer is linked, but has not answered for more than 1.5 s. Always false while the failure detector is off.
    bool suspected = false;
};

/// A queue for which this node has called work(). Only the node that runs the queue knows its jobs.
struct queue_stats {
    std::string name;
    bool runs_here = false;
    std::uint64_t waiting = 0; // due now or later
    std::uint64_t running = 0;
    std::uint64_t set_aside = 0;
    std::uint64_t done = 0, failures = 0; // on this node
};

struct decision_stats {
    std::uint64_t term = 0;         // grows with each election
    std::optional<node_id> decider; // of that term
    std::vector<node_id> voters;    // empty until the first ones are chosen
    bool is_ready = false;          // this node could vote: it trusts its file, or has heard from the other voters
    std::string trouble;            // names the voters that do not answer; empty if this node knows of none
    std::uint64_t answered = 0, failed = 0, waiting = 0; // calls of this node
    std::uint64_t owned = 0;                             // names that this node owns, with its queues and periodic work
    std::vector<std::pair<std::string, std::uint64_t>> owned_names; // the first 100, with their tokens
    std::vector<queue_stats> queues;
    bool trusts_files = false; // a setting of the cluster: a voter that restarts believes its file
    std::uint64_t commits = 0; // transactions of this node that have changed something
    std::vector<std::pair<std::string, std::uint64_t>>
        conflicts{};              // runs that were repeated, by the type that was the reason
    std::size_t commit_bytes = 0; // of the recent commits of all nodes

    /// Older commits that the voters keep, because too few holders of their space have saved them.
    struct backlog {
        std::string space;
        std::uint64_t bytes = 0;
        std::string missing_holders; // their names; may be empty
    };
    std::vector<backlog> backlogs{};
};

struct shard_stats {
    std::vector<node_id> holders;   // the nodes that say that they have all of it, the best first
    std::size_t answering = 0;      // how many of them take calls now, as far as this node knows
    bool is_here = false;           // this node has it, or a part of it
    std::string waits_for;          // empty unless it is moving to this node, or away from it
    std::vector<node_id> serving{}; // the holders that take calls now
};

struct sharded_stats {
    std::string name;
    std::size_t copies = 0; // that each shard should have
    bool is_draining = false;
    std::vector<shard_stats> shards;
    std::string problem{};  // why this node cannot use the space; empty if it can
    bool stands_in = false; // the program has not named the space, and the node only keeps its shards
};

/// What a node can do now. Elections, queues, calls of shards and the probes go by it.
struct health_stats {
    bool can_save = true;       // its disk is not full, has not failed, and has not hung for two seconds
    bool has_caught_up = true;  // with its cluster, since its start
    bool gets_decisions = true; // also if no node uses them
    bool is_founded = true;     // it has found or founded its cluster
};

/// Of the archive, as this node sees it.
struct archive_stats {
    std::string address;
    double lag_seconds = 0;                // the age of the oldest change that this node has, and the archive lacks
    std::string problem;                   // empty unless it fails
    std::uint64_t generation = 0;          // 0 unless this node knows that its cluster may write to it
    std::chrono::milliseconds base_time{}; // since 1970; 0 before the first base
    std::uint64_t requests = 0;            // of this run
};

struct node_stats {
    node_id node{};
    std::string name, address;
    dunlin::readiness readiness = dunlin::readiness::starting;
    std::uint64_t file_bytes = 0;         // size of the data file and its WAL
    std::uint64_t log_bytes = 0;          // size of the past changes kept for peers, in the file or else in memory
    std::uint64_t log_budget_bytes = 0;   // options.log_budget
    std::uint64_t memory_limit_bytes = 0; // options.memory, for each space
    std::uint64_t save_queue_bytes = 0;   // bytes that wait to be written to the disk
    std::map<std::string, std::uint64_t> alarms; // by kind, see log.hpp
    std::vector<space_stats> spaces;
    std::vector<peer_stats> peers;             // all other nodes of the cluster that this node knows
    std::uint64_t node_memory_limit_bytes = 0; // options.node_memory; 0: there is none
    std::uint64_t closed_spaces = 0;           // spaces that are in the file, but not open
    bool detects_failures = false;             // the failure detector is on
    std::optional<decision_stats> decisions;   // empty while no node of the cluster uses them
    std::vector<sharded_stats> sharded;        // those that the program has named, or that the node keeps
    health_stats health;
    /// Why the loss of one more machine would lose data or stop decisions. Empty if it would not, or if fewer than
    /// three machines are expected.
    std::string one_loss_away{};
    std::optional<archive_stats> archive{}; // empty without options::archive
};

} // namespace dunlin
