// Rank: decides which group goes on if two that were founded apart meet. The earlier founding has the greater rank.
//
// A group counts its terms and the indexes of its proposals from its rank. The greatest term, proposal and record win
// in any merge. So the senior group goes on as if nothing had happened, and the index of a record shows who made it.
//
// A group in the files of 0.3 has counted from 0. Its next leader moves it to the highest rank.
#pragma once
#include "proposal.hpp"
#include <chrono>

namespace dunlin::deciding {

constexpr std::uint64_t lowest_rank = std::uint64_t(1) << 56, highest_rank = std::uint64_t(1) << 62;
constexpr std::uint64_t ranks_in_a_millisecond = 1 << 20;

/// A clock that is plainly wrong gives one of the lowest ranks.
inline std::uint64_t rank_of_founding(std::chrono::milliseconds wall, std::uint64_t random) {
    constexpr std::chrono::milliseconds year_2025{1'735'689'600'000}, year_2100{4'102'444'800'000};
    bool const is_plausible = wall >= year_2025 && wall < year_2100;
    auto const of_time = highest_rank - std::uint64_t(wall.count()) * ranks_in_a_millisecond;
    return (is_plausible ? of_time : lowest_rank) + random % ranks_in_a_millisecond;
}

/// False also if the ranks do not tell which founding was first.
inline bool is_junior(std::uint64_t rank, std::uint64_t to) {
    return rank >= lowest_rank + ranks_in_a_millisecond && rank + ranks_in_a_millisecond <= to;
}

/// The rank that a group without one gets when this proposal is confirmed, or 0.
inline std::uint64_t rank_given_by(proposal const& p) {
    if (p.index >= highest_rank) return highest_rank;
    return p.voters.empty() && p.index >= lowest_rank ? p.index : 0;
}

} // namespace dunlin::deciding
