// Closing: lets the nodes of a space agree that some runs have ended for good. After that no entry or state needs to
// name these runs as writers (net/gossip/closed_runs.hpp).
//
// One node proposes a closing. In the code, the proposal is a `closing_call`, and that node is the caller. The
// agreement has three steps:
//
//   1. The caller proposes:       "These runs have ended, each with this last entry. Of all other runs I have these
//                                 entries. I ask these nodes."
//   2. Each asked node answers:   "I have exactly these entries of the ended runs on disk, and at least these entries
//                                 of the other runs. Every node that I know was asked."
//   3. The caller closes:         "All have answered." Each node that applies this step treats the runs as closed.
//
// Each step is an entry in the space itself, and is sent when it is on disk. So a node that applies step 3 has already
// applied all answers, and all entries of these runs. After its answer a node accepts no more entries of these runs,
// until step 3 arrives or the caller withdraws the proposal. Only the caller decides, so there is never a doubt whether
// the runs are closed. While the caller or any member is away, the closing waits.
//
// A node proposes a closing only if it knows the roster, no member is away, it has all entries of its linked peers, and
// 64 runs have ended. A day after the latest closing, fewer ended runs are enough. If the space has texts or lists, a
// closing takes place after a day even if no run has ended.
//
// These words have a fixed meaning here:
//
//   ended     A run has ended if a later run of its node has written to the space, or if its node is gone. But
//             see below for runs that go on.
//   gone      A node is gone if it is neither linked nor in the roster.
//   away      A node is away if it may write to the space, but cannot be asked because it is not linked.
//   closed    A run is closed if a closing has named it.
//   retired   A run is retired if it was closed before the latest closing.
//
// After a restore, the present run of a node may have a lower number than runs that have ended. It then writes an entry
// that depends on the last entry of the node's highest run. This shows to all nodes that it goes on. That run and the
// higher ones stay open until the node's next start, which takes a number above them. Other runs are closed as usual.
//
// The first closing of a space is announced a day before it begins.
// Two nodes that have each closed runs on their own cannot form one cluster later. So a node that is
// alone delays its first closing until it has many runs. For the same reason, the first closing of a space that only
// some nodes hold needs links to all members of the cluster.
//
// A purge can *request* a closing, which then waits neither for a day nor for more runs. A node that has not written
// since its start repeats the request, because only that shows that its earlier runs have ended.
//
// A node may answer, drop the space, and take it again with an older state. So a proposal also names the stays of the
// holders. It is answered only by nodes that know the same stays, and is withdrawn when they change.
// Size     A proposal takes 27 bytes for each run that was not closed before.
// Threads  These functions only compute, and need no executor. run_closer.hpp calls them.
#pragma once
#include "../../../../crdt/latest.hpp"
#include "../../../../crdt/map.hpp"
#include "../../../../crdt/object.hpp"
#include "../../../../net/gossip/heads.hpp"
#include <functional>
#include <set>

namespace dunlin {

struct closing_object {
    latest<std::int64_t> begins_ms;                 // no run is closed before this time
    latest<std::string> call;                       // the proposed closing that awaits answers; empty: there is none
    map<std::string, latest<std::string>> answers;  // id of a node -> id of the proposal that it has answered
    map<std::string, latest<std::string>> closings; // number -> proposal, of the last three and those with `others`
};
DUNLIN_OBJECT_AS("dunlin.closing", closing_object, begins_ms, call, answers, closings)

/// A proposal to close some runs. `caller` is the node that made it, and the nodes in `asked` must answer it.
struct closing_call {
    std::uint64_t id = 0; // random, so that no other proposal has the same id
    std::uint64_t closing = 0;
    std::chrono::milliseconds at{0};
    node_id caller{};
    std::set<node_id> asked;
    id_vector runs; // the runs to close, each with its last entry; sorted by writer
    /// The proposing node's last entry of each run that stays open (for common_entries.hpp). Only calls that release
    /// 0.2 has stored have it. That release then freed the markers which these entries had left.
    id_vector others;

    std::string write() const;
    [[nodiscard]] bool read(bytes_view text);
};

/// Who belongs to the cluster, as a node's roster and links say.
struct cluster_view {
    /// True once the roster was read. Before that, no node counts as gone.
    bool is_known = false;
    std::set<node_id> members;              // nodes with a file, as far as this node knows
    std::set<node_id> others;               // nodes without a file
    std::set<node_id> absent;               // members that are not linked to this node
    std::set<node_id> without_address{};    // the nodes that do not listen, and so have no links to each other
    std::map<node_id, std::string> disks{}; // of the nodes that name one (options::disk)

    // In a space that only some nodes hold, `members`, `others` and `absent` name only these.
    std::set<node_id> absent_anywhere{}; // the members of the whole cluster that are not linked
    std::uint64_t stays = 0; // the sum of the stays of the holders (lib/node/membership/space_directory.hpp)
    std::size_t size = 0;    // the nodes of the whole cluster
    bool is_founded = false; // false also while the view is not known

    // Only in the view of the whole cluster (lib/node/membership/probation.hpp):
    std::set<node_id> on_probation{};
    std::set<node_id> ending{}; // they are leaving, or their disks end with their present runs

    /// The members that are past probation and not ending. Empty if nobody is on probation. In a space that only some
    /// nodes hold, it has only those that hold it or are about to.
    std::set<node_id> proven{};
    /// How many disks receipt::replicated() waits for: 0 to 2.
    std::size_t replicated_copies = 0;

    /// How many disks these nodes have.
    template <class Nodes> std::size_t disks_of(Nodes const& nodes) const {
        std::set<std::string_view> named;
        return std::size_t(std::ranges::count_if(nodes, [&](node_id const& n) {
            auto const it = disks.find(n);
            return it == disks.end() || named.insert(it->second).second;
        }));
    }

    bool operator==(cluster_view const&) const = default;
};

/// Settings that say how often a space closes runs.
struct closing_pace {
    std::size_t runs = 64;                                   // close runs when this many have ended
    std::chrono::milliseconds every{std::chrono::hours(24)}; // after this time, fewer ended runs are enough
    /// If this many runs have ended, the first closing begins at once, without being announced a day ahead.
    std::size_t hurry = 1024;
};

/// What a node knows when it decides on its next step in closing runs.
struct closing_view {
    heads const& known;
    version_vector const* durable; // the entries that are on disk here; null: this node has no file
    writer_id own;
    std::set<node_id> linked; // nodes that are linked to this one in this space
    cluster_view const& cluster;
    std::chrono::milliseconds now;
    /// True if this node has just started. It may stop again soon, so it proposes a closing only if many runs have
    /// ended.
    bool is_new;
    bool is_level; // this node has everything that the linked nodes have
    /// True if a linked node reports entries of this writer above this number.
    std::function<bool(writer_id const&, std::uint64_t)> claimed_above;
    /// True if the space has texts or lists. It then has a closing each day, even if no run has ended.
    bool has_markers = false;
};

class closing {
public:
    enum class step { none, announce, call, withdraw, answer, close, go_on, request };

    explicit closing(closing_pace const& pace) : pace_(pace) {}
    step next(closing_view const& v, closing_object const& o) const;
    /// Carries out the step `what` by changing `o`. A new proposal (step::call) gets the random number `id` as its id.
    void take(step what, closing_view const& v, closing_object& o, std::uint64_t id) const;
    /// True if a proposal awaits answers, or if there are runs to close. next() should then be called again soon.
    bool is_wanted(closing_view const& v, closing_object const& o) const;
    /// If this node has made or answered the pending proposal, returns the closed runs as they will be if the proposal
    /// succeeds. This node must accept no more entries of these runs. Without such a proposal, the result is empty.
    static closed_runs promised(closing_view const& v, closing_object const& o);
    /// Looks for a run of this node that has entries in this space and a higher number than the present run. Returns
    /// the highest such number, or 0. Run numbers come from the clock, so an earlier run has a higher number if its
    /// clock was ahead, or after many quick restarts.
    static std::uint32_t later_run(closing_view const& v);
    /// True if there is a later_run(), and the present run has not shown yet that it goes on.
    static bool seems_ended(closing_view const& v);
    /// The other nodes whose turn it is in a closing, and the members without which a due closing cannot be proposed.
    std::set<node_id> waits_for(closing_view const& v, closing_object const& o) const;

private:
    closing_pace pace_;

    static node_id caller(closing_view const& v);
    bool is_due(closing_view const& v, closing_object const& o) const;
    bool is_too_early(closing_view const& v, closing_object const& o, id_vector const& ended) const;
    bool has_enough(closing_view const& v, closing_object const& o, id_vector const& ended) const;
};

} // namespace dunlin
