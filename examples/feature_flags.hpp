// Feature flags: each node decides from memory whether a user has a feature. All nodes use the same rule.
#pragma once
#include <dunlin/dunlin.hpp>

namespace feature_flags {

struct feature {
    dunlin::disable_wins_flag on;         // switching off wins over a concurrent switching on
    dunlin::latest<std::int64_t> percent; // the percentage of users who get the feature
    dunlin::set<std::string> testers;     // these users get the feature regardless of `percent`
};
DUNLIN_OBJECT(feature, on, percent, testers)

/// Hashes the user to a number from 0 to 99 (FNV-1a). It is the same on every node and after every restart.
inline std::int64_t place_of(std::string const& user, std::string const& feature_name) {
    std::uint64_t hash = 14695981039346656037u;
    for (char c : feature_name + ":" + user) hash = (hash ^ std::uint8_t(c)) * 1099511628211u;
    return std::int64_t((hash >> 32) % 100);
}

inline bool has(std::string const& user, dunlin::ref<feature> const& f) {
    if (!f->on) return false;
    return f->testers.contains(user) || place_of(user, f.key()) < f->percent;
}

} // namespace feature_flags
