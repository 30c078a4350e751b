// Reservations: let a transaction that has lost a conflict go first. They have no I/O, and end with their decider.
//
// A *call* reserves the names that it has read, for an *owner*: its node, or itself alone. Until the call commits or
// its time is over, the commits of other owners that write these names wait. They are not refused, because a late copy
// of a refused request could still commit. No promise but fairness depends on a reservation.
#pragma once
#include "commit_window.hpp"

namespace dunlin::deciding {

class reservations {
public:
    using time = std::chrono::nanoseconds;
    /// Every commit counts as writing it, so a backup reserves it.
    static constexpr std::uint64_t all_names = 0;
    /// A request that would raise the time of the commits counts as writing it.
    static constexpr std::uint64_t time_name = 4;

    /// Call it before the waiting requests are offered again, in their order.
    void begin_pass(time now);
    /// Returns false if it must wait for an earlier request.
    bool reserve(commit const& c, time until);
    bool lets_pass(commit const& c);
    bool lets_time_pass(std::uint64_t owner) const {
        return !held_.contains(time_name) || held_.at(time_name).owner == owner;
    }
    void release(std::uint64_t call);

private:
    struct holding {
        std::uint64_t owner;
        time until; // further calls of the owner do not prolong it
        std::size_t calls = 0;
    };
    struct reservation {
        std::vector<read_name> names;
        time until;
    };
    boost::unordered_flat_map<std::uint64_t, holding> held_;
    std::map<std::uint64_t, reservation> calls_;
    boost::unordered_flat_set<std::uint64_t> awaited_; // by earlier requests of this pass
};

} // namespace dunlin::deciding
