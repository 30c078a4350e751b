#include "reservations.hpp"
#include <algorithm>

namespace dunlin::deciding {

void reservations::begin_pass(time now) {
    awaited_.clear();
    for (auto it = calls_.begin(); it != calls_.end();)
        if (auto const& [call, one] = *it++; one.until <= now) release(call);
}

bool reservations::reserve(commit const& c, time until) {
    release(c.call);
    auto const is_free = [&](read_name const& one) {
        auto const it = held_.find(one.name);
        if (it == held_.end()) return !awaited_.contains(one.name);
        until = std::min(until, it->second.until);
        return it->second.owner == c.owner;
    };
    if (!std::ranges::all_of(c.reads, is_free)) {
        for (auto const& one : c.reads) awaited_.insert(one.name);
        return false;
    }
    for (auto const& one : c.reads) ++held_.try_emplace(one.name, holding{c.owner, until}).first->second.calls;
    calls_[c.call] = {c.reads, until};
    return true;
}

bool reservations::lets_pass(commit const& c) {
    auto const is_reserved = [&](std::uint64_t name) {
        auto const it = held_.find(name);
        return it != held_.end() && it->second.owner != c.owner;
    };
    if (!is_reserved(all_names) && std::ranges::none_of(c.writes, is_reserved)) return true;
    awaited_.insert(c.writes.begin(), c.writes.end());
    return false;
}

void reservations::release(std::uint64_t call) {
    if (auto const found = calls_.extract(call))
        for (auto const& one : found.mapped().names)
            if (!--held_.at(one.name).calls) held_.erase(one.name);
}

} // namespace dunlin::deciding
