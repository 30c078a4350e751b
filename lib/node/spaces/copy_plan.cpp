#include "copy_plan.hpp"
#include "../../../net/system/crypto.hpp"
#include <algorithm>
#include <optional>
#include <tuple>

namespace dunlin::keeping {

namespace {
/// In the order of choice. A program's own copy comes first, because it stays in any case.
enum class claim : std::uint8_t { opened, kept, away, filling, none, declined };

struct candidate {
    node_id node;
    member const* is;
    claim has;
    std::uint64_t lot;
};

/// Nothing if the member cannot have a copy that counts.
std::optional<claim> claim_of(node_id const& n, member const& m, space_facts const& space) {
    auto const held = space.holders.find(n);
    bool const is_filled = held != space.holders.end() && held->second.is_filled;
    if (m.is == presence::away && is_filled) return claim::away;
    if (m.is != presence::running) return std::nullopt;
    if (is_filled) return held->second.is_kept ? claim::kept : claim::opened;
    if (held != space.holders.end()) return claim::filling;
    return space.declined.contains(n) ? claim::declined : claim::none;
}

/// Node ids are random already, so they need no costly hash.
std::uint64_t lot_of(node_id const& n, std::uint64_t hash_of_space) {
    auto lot = hash_of_space;
    for (char const byte : view_of(n)) lot = (lot ^ lot >> 29U ^ std::uint8_t(byte)) * 0x9e3779b97f4a7c15U;
    return lot;
}

std::vector<candidate> ranked_candidates(members const& all, space_facts const& space) {
    std::vector<candidate> ranked;
    auto const hash = hash64(space.name);
    for (auto const& [n, m] : all)
        if (auto const has = claim_of(n, m, space)) ranked.push_back({n, &m, *has, lot_of(n, hash)});
    std::ranges::sort(ranked, {}, [](candidate const& c) { return std::tie(c.has, c.lot, c.node); });
    return ranked;
}

bool is_proven(member const& m) { return m.is == presence::running && !m.is_on_probation; }

/// True if the new machines are so many that one copy of each space gives none of them more than a usual share.
bool is_rollout(members const& all, std::size_t copies) {
    std::set<std::string_view> old_disks, new_disks;
    for (auto const& [n, m] : all)
        if (m.is == presence::running) (m.is_on_probation ? new_disks : old_disks).insert(m.disk);
    return new_disks.size() * copies >= old_disks.size();
}
} // namespace

std::set<node_id> choose_holders(members const& all, space_facts const& space) {
    auto ranked = ranked_candidates(all, space);
    auto const runs = [&](node_id const& n) { return all.at(n).is == presence::running; };
    auto const first_running = std::ranges::find_if(ranked, runs, &candidate::node);
    auto const last_resort = first_running == ranked.end() ? std::nullopt : std::optional(first_running->node);
    std::set<node_id> chosen;
    std::map<std::string_view, std::size_t> in_zone;
    auto const choose = [&](candidate const one) {
        chosen.insert(one.node);
        if (!one.is->zone.empty()) ++in_zone[one.is->zone];
        std::erase_if(ranked, [&](candidate const& c) { return c.is->disk == one.is->disk; });
    };
    // copies(2) waits for the disk of this member, so even one that has declined is better than none.
    auto const proven = std::ranges::find_if(ranked, [](candidate const& c) { return is_proven(*c.is); });
    if (space.is_young && proven != ranked.end()) choose(*proven);
    std::erase_if(ranked, [](candidate const& c) { return c.has == claim::declined; });
    // Members on probation may all fail together, so they get only what the others cannot keep.
    auto const rank = [&](candidate const& c) { return std::pair(c.is->is_on_probation, in_zone[c.is->zone]); };
    while (chosen.size() < space.copies && !ranked.empty()) choose(*std::ranges::min_element(ranked, {}, rank));
    auto const is_new = [&](node_id const& n) { return all.at(n).is_on_probation; };
    std::erase_if(ranked, [](candidate const& c) { return !c.is->is_on_probation || c.has == claim::away; });
    if (space.copies > 1 && !ranked.empty() && std::ranges::none_of(chosen, is_new) && is_rollout(all, space.copies))
        chosen.insert(ranked.front().node);
    auto const hands_over = [&](auto const& one) { return all.contains(one.first) && all.at(one.first).hands_over; };
    if (last_resort && std::ranges::none_of(chosen, runs) && std::ranges::any_of(space.holders, hands_over))
        chosen.insert(*last_resort);
    return chosen;
}

bool is_surplus(members const& all, space_facts const& space, std::set<node_id> const& chosen, node_id const& n) {
    auto const replaces = [&](node_id const& other) {
        auto const held = space.holders.find(other);
        return held != space.holders.end() && held->second.is_filled && is_proven(all.at(other));
    };
    return space.copies && space.holders.at(n).is_kept && all.contains(n) && all.at(n).is == presence::running &&
           !chosen.contains(n) && std::ranges::all_of(chosen, replaces);
}

std::size_t running_copies(members const& all, space_facts const& space) {
    std::set<std::string_view> disks;
    for (auto const& [n, held] : space.holders)
        if (auto const m = all.find(n); held.is_filled && m != all.end() && m->second.is == presence::running)
            disks.insert(m->second.disk);
    return disks.size();
}

} // namespace dunlin::keeping
