// Probation: a disposable machine that joins a cluster may be of a release that fails. So for some minutes the cluster
// does not rely on it. A member that is past that time is *proven*. This class writes the marks of this node in its
// disk_entry, and the roster reads those of all nodes into its view. The rules that follow from them are elsewhere:
//
//   holders keep what they have passed on to a member on probation      lib/shards/shard_keeper.hpp
//   copies(2) needs the disk of a proven member                         lib/space/features/space_waits.hpp
//   a member on probation only gets a vote that nobody else can take    lib/decide/voter_choice.hpp
//   dead members on probation cannot outnumber the proven ones          probation_rule.hpp
//
// The time counts while the node is ready, and begins again after a crash. A probation ends at once if the disk has a
// proven member, or if the cluster has none that stays. So founders have none, and it ends with a finished rollout.
#pragma once
#include "node_roster.hpp"

namespace dunlin {

class probation : link_part {
public:
    probation(link_part const& base, departures const& departures, node_roster const& roster)
        : link_part(base), departures_(departures), roster_(roster) {}

    /// `is_ready` is asked ten times a second during the probation.
    void start(std::function<bool()> is_ready);
    /// Call it when the view may have changed.
    void wake();
    /// Saves the time that this run has served, because a recycled worker may never live long enough.
    void stop();

private:
    departures const& departures_;
    node_roster const& roster_;
    std::function<bool()> is_ready_; // null before the start and after the stop
    std::unique_ptr<timer> next_look_ = node_.make_timer();
    std::chrono::milliseconds served_{}; // in this run
    bool is_waiting_ = false;

    bool has_running_proven_peer() const;
    void look();
    std::chrono::seconds served() const;
    void waive_others();
};

} // namespace dunlin
