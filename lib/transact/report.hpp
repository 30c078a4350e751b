// Report: lets a run that changes nothing read all spaces as they were at one position. It needs no check at its end,
// reserves nothing, and so neither loses against writers nor delays them.
//
//   pin one holder of each space ─▶ ask the decider for a cut ─▶ tell it to the holders ─▶ read ─▶ unpin
//
// The holders keep the old states (lib/space/features/past_states.hpp).
// Threads  Used only on the executor of the node.
#pragma once
#include "flights.hpp"

namespace dunlin::transacting {

class report {
public:
    /// `expected` are the places that an earlier run has read.
    report(std::shared_ptr<flights> shared, space main, std::vector<query_scope> expected);
    report(report const&) = delete;
    report& operator=(report const&) = delete;
    ~report();

    /// Call it before each read. Returns false if it is too late for this place, which has changed since the cut.
    awaitable<bool> cover(query_scope in);
    /// These two are known after the first cover().
    std::uint64_t position() const { return position_.value(); }
    sharding::query_moment moment() const { return moment_; }
    std::vector<query_scope> const& places() const { return places_; }

private:
    std::shared_ptr<flights> const shared_;
    space const main_;
    std::vector<query_scope> places_;
    std::size_t covered_ = 0; // so many of these
    sharding::query_moment moment_;
    std::optional<std::uint64_t> position_;
    instant const began_;
    bool is_pinning_ = false;

    awaitable<bool> pin_new_places();
};

} // namespace dunlin::transacting
