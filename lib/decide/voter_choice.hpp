// Voter choice: which members the decider wants as voters. It has no I/O. Safety does not depend on it.
//
//   - A disk has one vote, and the votes are spread evenly over the zones.
//   - Only a node that has just answered gets a vote, and most of the new voters must have just answered.
//   - A voter that stops, or is silent for a minute, is replaced but not dropped.
//   - One that leaves is dropped. So are those that do not answer, if the others would be no majority without it.
//   - Within one disk, the vote moves as soon as its voter pauses or does not answer.
//   - A member on probation only gets the vote of one that goes, or makes an even number odd. It gives the vote up as
//     soon as a proven member can take it. It is never the second of two voters beside a proven one.
//   - With three disks, fewer voters become three, unless exactly one disk is proven: that one could not decide alone.
//   - Disposable machines do not go from one voter to two, because the loss of either would stop them for good.
#pragma once
#include "proposal.hpp"
#include <chrono>
#include <map>

namespace dunlin::deciding {

using instant = std::chrono::nanoseconds;

/// What the roster says.
struct electorate {
    /// False while this node may not know all members, or its cluster is not founded. It then chooses no voters.
    bool is_known = false;
    node_set members;    // all nodes with a file
    node_set candidates; // the members that can vote, because they listen
    std::size_t voters = 3;
    std::map<node_id, std::string> disks{}, zones{}; // of the nodes that name one
    node_set displaced{};                            // members that are away, and will probably not return
    node_set stopped{};                              // members that are stopping, or have stopped in order
    bool is_restored = false;                        // the cluster has begun from a backup
    node_set on_probation{};
    node_set restarting{}; // disposable members that have stopped, but are not ending
    bool has_disposable = false;

    bool share_disk(node_id const& a, node_id const& b) const;
};

/// What a node is about to do. It `pauses` if it stops, or cannot save.
enum class intent : std::uint8_t { stays, pauses, leaves };

class voter_choice {
public:
    static constexpr std::chrono::seconds fresh_for{2}, silence{60};

    voter_choice(electorate const& roster, node_id const& own) : roster_(roster), own_(own) {}

    /// The node has answered as ready. This node's own answers come here too.
    void heard(node_id const& n, intent plan, instant now);
    /// The last answers of all other nodes show no more that they run.
    void links_are(node_set const& linked);
    /// This node asks the voters from now on, so their silence counts.
    void begin(instant now) { since_ = now; }

    node_set wanted(node_set const& present, instant now);
    /// True if the candidate may be wanted soon. The decider must then find out whether it answers.
    bool may_need(node_id const& n, node_set const& present, instant now) const;

private:
    struct answer {
        instant at = instant::min(), plan_since = instant::min();
        intent plan = intent::stays;
        bool is_linked = false;
    };
    electorate const& roster_;
    node_id const own_;
    std::map<node_id, answer> answers_;
    std::map<node_id, instant> stopped_since_; // since when this node knows of each stop
    instant since_{};

    answer last(node_id const& n) const;
    bool is_fresh(node_id const& n, instant now) const { return last(n).is_linked && now < last(n).at + fresh_for; }
    bool is_silent(node_id const& n, instant time, instant now) const;
    bool is_paused(node_id const& n, instant now) const;
    bool is_out(node_id const& n) const;
    int risk_of(node_id const& n, bool is_seated, instant now) const;
    std::size_t seats(node_set const& present, std::vector<node_id> const& pool) const;
    std::ptrdiff_t in_zone_of(node_id const& n, node_set const& among) const;
};

} // namespace dunlin::deciding
