#include "voter_choice.hpp"
#include <algorithm>
#include <tuple>
#include <vector>

namespace dunlin::deciding {

namespace {
bool share_place(std::map<node_id, std::string> const& places, node_id const& a, node_id const& b) {
    auto const one = places.find(a), other = places.find(b);
    return a == b || (one != places.end() && other != places.end() && one->second == other->second);
}
} // namespace

bool electorate::share_disk(node_id const& a, node_id const& b) const { return share_place(disks, a, b); }

void voter_choice::heard(node_id const& n, intent plan, instant now) {
    auto& known = answers_[n];
    known = {now, known.plan == plan ? known.plan_since : now, plan, true};
}

void voter_choice::links_are(node_set const& linked) {
    for (auto& [n, known] : answers_) known.is_linked = known.is_linked && linked.contains(n);
}

voter_choice::answer voter_choice::last(node_id const& n) const {
    auto const it = answers_.find(n);
    return it == answers_.end() ? answer() : it->second;
}

bool voter_choice::is_silent(node_id const& n, instant time, instant now) const {
    return roster_.displaced.contains(n) || roster_.stopped.contains(n) || now >= std::max(last(n).at, since_) + time;
}

bool voter_choice::is_paused(node_id const& n, instant now) const {
    return last(n).plan != intent::stays || is_silent(n, fresh_for, now);
}

bool voter_choice::is_out(node_id const& n) const {
    return last(n).plan == intent::leaves || (n != own_ && !roster_.candidates.contains(n));
}

/// The lower, the safer is a vote there.
int voter_choice::risk_of(node_id const& n, bool is_seated, instant now) const {
    enum : std::uint8_t { proven, seated_newcomer, restarts, newcomer, silent };
    if (roster_.restarting.contains(n) && now < std::max(last(n).at, since_) + silence) return restarts;
    if (is_silent(n, silence, now)) return silent;
    if (!roster_.on_probation.contains(n)) return proven;
    return is_seated ? seated_newcomer : newcomer;
}

std::size_t voter_choice::seats(node_set const& present, std::vector<node_id> const& pool) const {
    node_set disks, proven; // one node of each
    auto const add = [this](node_set& to, node_id const& n) {
        if (std::ranges::none_of(to, [&](node_id const& other) { return roster_.share_disk(n, other); })) to.insert(n);
    };
    for (auto const& n : pool) {
        add(disks, n);
        if (!roster_.on_probation.contains(n)) add(proven, n);
    }
    auto const most = std::min(roster_.voters, std::max(proven.size(), present.size() | 1));
    if (proven.size() != 1 && disks.size() >= 3) return std::max(most, std::min<std::size_t>(roster_.voters, 3));
    return roster_.has_disposable && present.size() == 1 && most == 2 && roster_.voters != 2 ? 1 : most;
}

std::ptrdiff_t voter_choice::in_zone_of(node_id const& n, node_set const& among) const {
    return std::ranges::count_if(among, [&](node_id const& other) { return share_place(roster_.zones, n, other); });
}

node_set voter_choice::wanted(node_set const& present, instant now) {
    if (!roster_.is_known) return present;
    std::erase_if(stopped_since_, [this](auto const& one) { return !roster_.stopped.contains(one.first); });
    for (auto const& n : roster_.stopped) stopped_since_.try_emplace(n, now);
    std::vector<node_id> pool;
    for (auto const& [n, said] : answers_)
        if (is_fresh(n, now) && said.plan == intent::stays && !is_out(n) && !present.contains(n) &&
            !roster_.stopped.contains(n))
            pool.push_back(n);
    node_set seated;
    for (auto const& n : present) {
        // The workers of a folder often stop together, so an answer from before the pause says little.
        auto const heir = std::ranges::find_if(pool, [&](node_id const& other) {
            return roster_.share_disk(n, other) && last(other).at > last(n).plan_since;
        });
        if (heir != pool.end() && is_paused(n, now))
            seated.insert(*heir);
        else if (!is_out(n))
            seated.insert(n);
    }
    for (auto const& n : seated)
        std::erase_if(pool, [&](node_id const& other) { return roster_.share_disk(n, other); });
    pool.insert(pool.end(), seated.begin(), seated.end());

    node_set chosen;
    auto const drawbacks = [&](node_id const& n) {
        return std::tuple(risk_of(n, seated.contains(n), now), in_zone_of(n, chosen), !seated.contains(n),
                          !is_fresh(n, now), n != own_);
    };
    for (auto const most = seats(present, pool); !pool.empty() && chosen.size() < most;) {
        auto const best = std::ranges::min(pool, {}, drawbacks);
        chosen.insert(best);
        std::erase_if(pool, [&](node_id const& n) { return roster_.share_disk(n, best); });
    }
    auto const is_proven = [&](node_id const& n) { return !roster_.on_probation.contains(n) && is_fresh(n, now); };
    if (roster_.has_disposable && roster_.voters != 2 && chosen.size() == 2 && std::ranges::any_of(chosen, is_proven))
        std::erase_if(chosen, [this](node_id const& n) { return roster_.on_probation.contains(n); });
    // A change cannot be taken back. A node may have died just before a voter began to go, so only later answers count.
    auto since = instant::min();
    for (auto const& n : present) {
        if (last(n).plan != intent::stays)
            since = std::max(since, last(n).plan_since);
        else if (stopped_since_.contains(n))
            since = std::max(since, stopped_since_.at(n));
    }
    auto const answers = [&](node_id const& n) { return is_fresh(n, now) && last(n).at >= since; };
    auto const can_decide = [&] { return 2 * std::ranges::count_if(chosen, answers) > std::ssize(chosen); };
    auto const leaves = [&](node_id const& n) { return is_fresh(n, now) && last(n).plan == intent::leaves; };
    if (!can_decide() && std::ranges::any_of(present, leaves))
        std::erase_if(chosen, [&](node_id const& n) { return !is_fresh(n, now) && is_silent(n, 2 * fresh_for, now); });
    return can_decide() ? chosen : present;
}

bool voter_choice::may_need(node_id const& n, node_set const& present, instant now) const {
    auto const may_replace = [&](node_id const& voter) {
        return is_out(voter) || is_silent(voter, silence / 2, now) ||
               (roster_.on_probation.contains(voter) && !roster_.on_probation.contains(n)) ||
               (roster_.share_disk(n, voter) && is_paused(voter, now)) ||
               in_zone_of(n, present) + 1 < in_zone_of(voter, present);
    };
    auto const votes_for_it = [&](node_id const& voter) { return roster_.share_disk(n, voter); };
    return (present.size() < roster_.voters && std::ranges::none_of(present, votes_for_it)) ||
           std::ranges::any_of(present, may_replace);
}

} // namespace dunlin::deciding
