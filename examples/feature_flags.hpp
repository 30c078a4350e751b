// Feature flags: each node decides from memory whether a user has a feature. All nodes use the same rule.
#pragma once
#include <dunlin/dunlin.hpp>

namespace feature_flags {

struct feature {
    dunlin::disable_wins_flag on;         // an off wins over an on at the same time
    dunlin::latest<std::int64_t> percent; // of all users
    dunlin::set<std::string> testers;     // have it in any case
};
DUNLIN_OBJECT(feature, on, percent, testers)

/// 0 to 99: the same for a user on every node and after every restart (FNV-1a).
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
