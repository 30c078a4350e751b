// Sequence replay: plays a recorded session of any number of people, each on a replica of their own.
#pragma once
#include "sequence_rig.hpp"

namespace sequence_rig {

/// Before each transaction, its agent receives exactly the transactions that came before that one.
class replay {
    trace const& trace_;
    std::vector<std::optional<message>> made_; // the delta of each played transaction
    std::vector<std::vector<bool>> has_;       // for each agent: which transactions it has
    std::vector<std::uint32_t> missing_;

    void note_missing(std::uint32_t agent, std::vector<std::uint32_t> const& transactions) {
        for (auto n : transactions) {
            if (!has_[agent][n]) missing_.push_back(n);
            has_[agent][n] = true;
        }
    }
    /// Delivers these transactions and all that came before them.
    void deliver(std::uint32_t agent, std::vector<std::uint32_t> const& latest) {
        missing_.clear();
        note_missing(agent, latest);
        for (std::size_t k = 0; k < missing_.size(); ++k) note_missing(agent, trace_.all[missing_[k]].parents);
        std::sort(missing_.begin(), missing_.end());
        for (auto n : missing_) refused += made_[n] && !agents[agent].take(*made_[n]);
    }

public:
    std::deque<replica<>> agents; // one replica for each person, in ascending order of writer ids
    std::size_t refused = 0;      // the number of refused deltas

    explicit replay(trace const& t) : trace_(t), has_(t.agents, std::vector<bool>(t.all.size())) {
        for (std::uint32_t k = 0; k < t.agents; ++k) agents.emplace_back(k + 1);
    }
    /// Plays the transactions up to `end`.
    void play(std::size_t end) {
        while (made_.size() < end) {
            auto& one = trace_.all[made_.size()];
            deliver(one.agent, one.parents);
            edit(agents[one.agent], one);
            has_[one.agent][made_.size()] = true;
            made_.push_back(agents[one.agent].seal());
        }
    }
    /// Delivers all played transactions to the agent.
    void finish(std::uint32_t agent) {
        for (std::uint32_t n = 0; n < made_.size(); ++n) deliver(agent, {n});
    }
};

} // namespace sequence_rig
