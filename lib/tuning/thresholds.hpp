// Thresholds: the sizes, counts and times at which a node takes another path through its code.
//
// dunlin must keep its promises with any values. A service always runs with the defaults. The
// simulator draws them from its seed, often tiny, so that short histories cross them (tests/sim/menu.hpp). The pace of
// closings is in closing_pace (lib/space/core/members/closing.hpp). Limits, beyond which there is an error, are not
// thresholds.
//
// When you add a threshold, draw it in the simulator, and mark the path behind it (net/system/rare_path.hpp).
//
// Folder lib/tuning/: the thresholds of a node.
#pragma once
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace dunlin {

struct thresholds {
    // ---- opening objects
    std::size_t slice_calls = 128;       // after so many calls of open() that have not waited, other work runs
    std::size_t opened_together = 256;   // open_many() loads so many objects at a time
    std::size_t busy_deltas = 32;        // a cold object with so many pending deltas is loaded, if there is room
    std::size_t unread_list_bytes = 512; // a load leaves more markers of a list unread, until they are needed

    // ---- entries
    std::size_t entry_bytes = 512 << 10;    // a larger turn becomes several entries
    std::size_t entry_dependencies = 4096;  // more dependencies go into entries of their own
    std::size_t log_tail_bytes = 256 << 10; // older entries are read from the file when a peer asks for them

    // ---- saving objects
    std::size_t large_object_bytes = 64 << 10;        // from this size on, only the deltas of an object are saved
    std::size_t packed_bytes = 4096;                  // smaller states are not packed: a row needs a page anyway
    std::size_t pending_bytes = ~std::size_t(0);      // more pending deltas are saved, even if there is memory for them
    std::size_t checkpoint_step_objects = 64;         // a checkpoint lets other work run after so many objects
    std::size_t checkpoint_at_stop_objects = 1000;    // if more objects have changed, a stop writes them in steps
    std::size_t checkpoint_at_start_objects = 10'000; // if the log has deltas for more objects, they go on waiting

    // ---- the file
    std::size_t ring_bytes = 8 << 20;          // if more entries wait for a commit, so do the calls that make them
    std::int64_t quick_commit_us = 300;        // while commits are quicker, an event loop makes those that it waits for
    std::size_t log_row_bytes = 256 << 10;     // more entries of one commit begin another row of the log
    std::size_t log_bytes_least = 2 << 20;     // the log may be this long even if the objects are small
    std::size_t inline_state_bytes = 16 << 10; // a larger state is stored in parts
    std::size_t part_bytes = 1 << 20;          // the size of these parts
    std::size_t tail_bytes = 2 << 10;          // more deltas behind a state in parts become a part too
    std::size_t deltas_in_row_bytes = 4096;    // fewer deltas in a row are no reason to write the whole state
    std::size_t key_index_rows = 1000;         // a type with more rows gets an index when it is listed by key
    std::size_t hashed_rows = 4096;            // further rows are appended
    std::size_t block_bytes = 4000;            // a larger block of a sorted table is split
    std::size_t journal_bytes = 32 << 10;      // a shorter journal of such a table is not worth replacing

    // ---- indexes
    std::size_t index_memory_rows = 1000; // a larger index is in memory only while its queries pay for that
    std::size_t index_page_objects = 256; // so many objects are read at a time, to build or to load an index
    std::size_t index_run_objects = 4096; // the least number of objects whose terms are sorted and written together
    std::size_t index_unsaved_objects = 50'000; // more changed objects of indexed types begin a checkpoint
    std::size_t index_set_elements = 32;        // from this size on, a change of a set touches only its own terms
    std::size_t index_loads = 64;               // so many changed objects are loaded at a time
    std::size_t index_waiting_loads = 65'536;   // if more objects wait for a load, their rows become stale instead

    // ---- whole states
    std::size_t piece_objects = 512;  // objects in each piece of a state that is sent to a peer
    std::size_t join_page_rows = 256; // rows that a join reads at a time

    // ---- watches and expiry
    std::size_t watch_keys = 1024; // more changed objects are reported without a key; 16 times as many if erased
    std::int64_t sweep_patience_ms = 3'600'000; // so long an expired object waits for a member that cannot be reached
    std::int64_t sweep_linked_ms = 600'000;     // and so long for a linked node that has set its deadline

    // ---- collecting tombstones
    std::size_t collection_bytes = 256 << 10; // fewer bytes of new tombstones wait for the end of a pause
    std::size_t collection_step_objects = 64; // a collection lets other work run after so many objects

    // ---- gossip
    std::size_t busy_entries = 12;         // after so many entries in ten push delays, entries are pushed in batches
    std::size_t gathered_bytes = 64 << 10; // a batch of this size is pushed at once
    std::size_t heads_fanout = 3;          // so many peers are told of new heads

    // ---- the gateway
    std::size_t lone_requests = 4; // after so many changes have come one by one, the next does not wait for others

    // ---- decisions
    std::size_t decision_bytes = 256 << 10;             // further requests wait for the next proposal
    std::chrono::milliseconds commit_retention{10'000}; // so long the decisions keep a commit, at least

    // ---- members
    std::chrono::seconds probation{300}; // so long the cluster does not rely on a new disposable machine

    // ---- the archive
    std::size_t archive_file_bytes = 2 << 20;    // a base or a segment goes on in another file
    std::size_t archive_base_bytes = 64 << 20;   // a shorter log is no reason for a new base
    std::size_t archive_outbox_bytes = 32 << 20; // further entries wait in the log until the store answers again
    std::size_t archive_log_bytes = 32 << 20;    // the data file keeps so much of its log while the archive keeps up

    // ---- limits that tests lower
    std::size_t cluster_nodes = 256;      // a further node is refused
    std::size_t value_reads = 10'000;     // beyond these, a transaction that seeks values reads their whole class
    std::size_t backlog_bytes = 64 << 20; // of commits that wait for the holders of one space
    std::size_t report_bytes = 64 << 20;  // of old states that a space keeps for one report
};

inline constexpr thresholds usual_thresholds;

} // namespace dunlin
