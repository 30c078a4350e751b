// Closing: how the nodes of a space agree that some runs have ended for good. After that no entry or state needs to
// name these runs as writers (net/gossip/closed_runs.hpp).
//
// One node, the caller, proposes a closing. The proposal is named a call. The agreement has three steps:
//
//   caller      call      "These runs have ended, each with this last entry. Of all others I have these entries. I ask
//                         these nodes."
//   each asked  answer    "I have exactly these entries of ended runs on disk, and at least these of others. Every
//                         node that I know was asked."
//   caller      closing   "All have answered."                          a node that applies this closes the runs
//
// Call, answers and closing are entries in the space itself, and are sent when they are on disk. So a node that applies
// the closing has already applied all answers, and all entries of these runs. After its answer a node takes no more
// entries of these runs, until the closing arrives or the caller withdraws the call. Only the caller decides, so there
// is never a doubt whether the runs are closed. While the caller or any member is away, the closing waits.
//
// A node makes a call only if the roster is known, no member is away, it has all entries of its linked peers, and 64
// runs are over. A day after the latest closing, fewer runs are enough. If there are texts or lists, no run needs to be
// over then.
//
//   over     a run that has ended: a later run of its node has written here, or its node is gone
//   gone     a node that is neither linked nor in the roster
//   away     a node that may write here but cannot be asked, because it is not linked
//   closed   a run that a closing has named;   retired   closed by a closing before the latest one
//
// The first closing of a space begins a day after it was announced. Until then a node can be downgraded to the first
// release. A node that is alone waits until there are many runs, or many entries that may have left markers. The
// reason: two nodes that have both closed runs cannot join one cluster.
// Size     a call has 27 bytes for each run that was not closed before.
// Threads  none: these functions only compute; run_closer.hpp calls them.
#pragma once
#include "../../crdt/latest.hpp"
#include "../../crdt/map.hpp"
#include "../../crdt/object.hpp"
#include "../../net/gossip/heads.hpp"
#include <functional>
#include <set>

namespace dunlin {

struct closing_object {
    latest<std::int64_t> begins_ms;                 // no run is closed before this time
    latest<std::string> call;                       // the proposed closing that awaits answers; empty: there is none
    map<std::string, latest<std::string>> answers;  // node id -> id of the call that it has answered
    map<std::string, latest<std::string>> closings; // number -> call, for the last three closings
};
DUNLIN_OBJECT_AS("dunlin.closing", closing_object, begins_ms, call, answers, closings)

struct closing_call {
    std::uint64_t id = 0; // random, so that no other call has the same id
    std::uint64_t closing = 0;
    std::chrono::milliseconds at{0};
    node_id caller{};
    std::set<node_id> asked;
    id_vector runs; // the runs to close, each with its last entry; sorted by writer
    /// The caller's last entry of each run that stays open (for common_entries.hpp). Empty if a node without a file was
    /// not linked, because that node may come back without these entries.
    id_vector others;

    std::string write() const;
    [[nodiscard]] bool read(bytes_view text);
};

/// Who belongs to the cluster, as a node's roster and links say.
struct cluster_view {
    bool is_known = false;     // the roster was read; before that, no node counts as gone
    std::set<node_id> members; // nodes with a file, as far as this node knows
    std::set<node_id> others;  // nodes without a file
    std::set<node_id> absent;  // members that are not linked to this node
    std::string older;         // for error messages: a node whose release has no texts and lists; empty: none
};

/// When a space looks for runs to close.
struct closing_pace {
    std::size_t runs = 64;                                   // close runs when this many have ended
    std::chrono::milliseconds every{std::chrono::hours(24)}; // after this time, fewer ended runs are enough
    std::size_t hurry = 1024;                                // with so many ended runs, do not wait for begins_ms
};

/// What a node knows when it decides about the next step.
struct closing_view {
    heads const& known;
    version_vector const* durable; // the entries that are on disk here; null: this node has no file
    writer_id own;
    std::set<node_id> linked; // nodes that are linked to this one in this space
    cluster_view const& cluster;
    std::chrono::milliseconds now;
    bool is_new;   // this node has just started and may stop soon, so it closes runs only if many have ended
    bool is_level; // this node has everything that the linked nodes have
    /// True if a linked node reports entries of this writer above this number.
    std::function<bool(writer_id const&, std::uint64_t)> claimed_above;
    bool has_markers = false; // texts or lists have markers of erases: a closing frees them, even if no run has ended
};

class closing {
public:
    enum class step { none, announce, call, withdraw, answer, close };

    explicit closing(closing_pace const& pace) : pace_(pace) {}
    step next(closing_view const& v, closing_object const& o) const;
    /// Carries out the step `what` by changing `o`. If the step is a call, the random number `id` becomes its id.
    void take(step what, closing_view const& v, closing_object& o, std::uint64_t id) const;
    /// True if a call is open or there are runs to close: then call next() again soon.
    bool is_wanted(closing_view const& v, closing_object const& o) const;
    /// If this node has made or answered the open call, returns the closed runs as they will be after that call.
    /// Otherwise the result is empty. This node must take no more entries of these runs.
    static closed_runs promised(closing_view const& v, closing_object const& o);
    /// The highest run number of this node that has entries in this space, if it is above that of the present run;
    /// otherwise 0. Run numbers come from the clock, so an earlier run has a higher number if its clock was ahead. The
    /// present run then looks as if it had ended.
    static std::uint32_t later_run(closing_view const& v);
    /// The nodes for which a closing waits, if there is something to close.
    std::set<node_id> waits_for(closing_view const& v, closing_object const& o) const;

private:
    closing_pace pace_;

    static node_id caller(closing_view const& v);
    bool is_due(closing_view const& v, closing_object const& o) const;
    bool has_enough(closing_view const& v, id_vector const& ended) const;
};

} // namespace dunlin
