#include "attendance.hpp"
#include <algorithm>
#include <utility>

namespace dunlin {

void attendance::linked(node_id const& n, ms now) {
    auto& p = all_[n];
    p.linked = true;
    p.stops = false;
    p.heard = now;
    p.patience = presence().patience;
}

void attendance::unlinked(node_id const& n, ms last_heard) {
    auto& p = all_[n];
    p.linked = false;
    p.heard = last_heard;
}

bool attendance::stops(node_id const& n) { return !std::exchange(all_[n].stops, true); }

std::set<node_id> attendance::stopped() const {
    std::set<node_id> list;
    for (auto const& [n, p] : all_)
        if (p.stops || (!p.linked && p.in_roster.has_stopped)) list.insert(n);
    return list;
}

void attendance::clock_was_set(ms now) {
    begun_ = now;
    for (auto& [n, p] : all_)
        if (!p.linked) p.heard = now;
}

void attendance::read_roster(std::set<node_id> const& roster, std::map<node_id, line> const& lines, ms now) {
    std::erase_if(all_, [&](auto& one) { return !roster.contains(one.first) && !one.second.linked; });
    for (auto& n : roster) {
        if (n == self_) continue;
        auto& p = all_[n];
        auto it = lines.find(n);
        bool contradicted = !p.linked && p.in_roster.since.count() && it == lines.end();
        if (contradicted) {
            p.stops = false;
            p.heard = now;
            p.patience = std::min(p.patience * 2, patience_max);
        }
        p.in_roster = it == lines.end() ? line() : it->second;
    }
}

attendance::ms attendance::last_heard(node_id const& n, ms now) const {
    auto it = all_.find(n);
    if (n == self_ || (it != all_.end() && it->second.linked)) return now;
    return it == all_.end() ? ms(0) : std::max(it->second.heard, it->second.in_roster.since);
}

bool attendance::all_there() const {
    return std::all_of(all_.begin(), all_.end(),
                       [](auto& one) { return one.second.linked && !one.second.in_roster.since.count(); });
}

std::uint64_t attendance::here() const {
    return 1 + std::uint64_t(std::count_if(all_.begin(), all_.end(), [](auto& one) { return one.second.linked; }));
}

int attendance::rank() const {
    return int(
        std::count_if(all_.begin(), all_.end(), [&](auto& one) { return one.second.linked && one.first < self_; }));
}

std::map<node_id, attendance::line> attendance::news(ms now) const {
    std::map<node_id, line> list;
    auto turn = std::chrono::minutes(std::min(rank(), 10));
    for (auto& [n, p] : all_) {
        if (p.linked && p.in_roster.since.count() && now >= p.heard + std::chrono::seconds(10) * rank()) list[n] = {};
        if (p.linked || p.in_roster.since.count()) continue;
        auto since = p.heard.count() ? p.heard : begun_;
        if (now - std::max(since, begun_) >= p.patience + turn) list[n] = {since, here(), p.stops};
    }
    return list;
}

std::set<node_id> attendance::silent(ms now, ms for_so_long) const {
    std::set<node_id> list;
    for (auto& [n, p] : all_)
        if (auto heard = last_heard(n, now); !p.linked && heard.count() && now - heard >= for_so_long) list.insert(n);
    return list;
}

std::set<node_id> attendance::gone(ms now, ms most, bool on_any_side) const {
    std::set<node_id> list;
    auto turn = std::chrono::minutes(std::min(rank(), 10));
    // Shortly after its start this node removes nobody, because its links are still being made.
    if (now < begun_ + std::chrono::minutes(2) + turn) return list;
    for (auto& [n, p] : all_) {
        if (p.linked || !p.in_roster.since.count() || now - last_heard(n, now) - turn < most) continue;
        std::uint64_t fallen = 0;
        auto least = n;
        for (auto& [other, q] : all_) {
            auto apart = q.in_roster.since > p.in_roster.since ? q.in_roster.since - p.in_roster.since
                                                               : p.in_roster.since - q.in_roster.since;
            bool const is_scaled_in = q.in_roster.has_stopped && q.in_roster.others >= 3;
            if (q.linked || !q.in_roster.since.count() || is_scaled_in || apart > together) continue;
            ++fallen;
            least = std::min(least, other);
        }
        bool least_here = self_ < least || std::any_of(all_.begin(), all_.end(), [&](auto& one) {
                              return one.second.linked && one.first < least;
                          });
        bool larger = p.in_roster.others > fallen || (p.in_roster.others == fallen && least_here);
        // If this node has few links, it may not know that the silent node is back. So it removes that node only if it
        // still reaches more than half as many nodes as the record of the silence counts (`others`).
        larger = larger && 2 * here() > std::min<std::uint64_t>(p.in_roster.others, all_.size());
        if (larger || on_any_side) list.insert(n);
    }
    return list;
}

} // namespace dunlin
