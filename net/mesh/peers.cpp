#include "peers.hpp"
#include "../system/address.hpp"
#include <algorithm>

namespace dunlin {

using std::chrono::nanoseconds;

peers::place* peers::at(std::string const& address, source from) {
    if (address.empty() || address.size() > wire_bounds::address_max) return nullptr;
    auto it = places_.find(address);
    if (it == places_.end()) {
        if (from == source::learned && places_.size() >= bounds_.addresses) return nullptr;
        it = places_.try_emplace(address).first;
    }
    it->second.from = std::max(it->second.from, from);
    return &it->second;
}

void peers::seed(std::string const& address) { (void)at(address, source::seed); }

void peers::own_address(std::string const& address) {
    auto it = places_.find(address);
    bool joined = it != places_.end() && it->second.from == source::seed;
    if (joined && is_name(address)) return;
    if (auto p = at(address, source::seed)) p->own = true;
}

bool peers::learn(known_peer const& k, source from) {
    if (k.node == own_) return false;
    bool fresh = false;
    std::size_t of_node = 0;
    // Most reports repeat what is known, and must not cost a walk over all addresses.
    if (!std::ranges::all_of(k.addresses, [&](auto& address) { return places_.contains(address); }))
        for (auto& [address, p] : places_) of_node += p.node == k.node;
    for (auto& address : k.addresses) {
        auto known = places_.contains(address);
        if (!known && of_node >= wire_bounds::addresses_max) continue;
        auto p = at(address, from);
        if (!p) continue;
        // A linked node announces this address as its own, so ignore a report that gives it to an unlinked node.
        // Otherwise we would dial the address, replace the present link, and pass the outdated report on, forever.
        bool is_taken = p->is_its_own && p->node && links_.contains(*p->node);
        if (is_taken && !links_.contains(k.node)) continue;
        fresh |= !known || p->node != k.node;
        of_node += !known;
        p->node = k.node;
        p->is_its_own = true;
    }
    if (names_.size() < bounds_.addresses || names_.contains(k.node))
        if (!k.name.empty()) names_[k.node] = k.name;
    return fresh;
}

void peers::forget(node_id const& n) {
    names_.erase(n);
    for (auto it = places_.begin(); it != places_.end();) {
        auto& p = it->second;
        bool gone = p.node == n && !p.dialling && !p.own && p.from != source::seed;
        if (p.node == n && p.from == source::seed) p.node.reset();
        it = gone ? places_.erase(it) : std::next(it);
    }
}

/// Nodes that are being dialled. A node is dialled at one address at a time, however many it has.
std::vector<node_id> peers::dialled() const {
    std::vector<node_id> nodes;
    for (auto& [address, p] : places_)
        if (p.dialling && p.node) nodes.push_back(*p.node);
    return nodes;
}

bool peers::may_lead_to_others(place const& p) const {
    return !p.is_its_own && !p.leads_on && (p.from == source::seed || !p.found_by.empty());
}

bool peers::wanted(place const& p, std::vector<node_id> const& dialled) const {
    if (p.own || p.dialling) return false;
    bool leads_to_others = p.leads_on && p.from == source::seed;
    if (!p.node || *p.node == own_ || leads_to_others) return true;
    if (std::ranges::find(dialled, *p.node) != dialled.end()) return false;
    return !links_.contains(*p.node) || may_lead_to_others(p);
}

/// The search begins after the last dialled address. So an address that fails at once does not keep the others waiting.
std::string peers::next_dial(nanoseconds now) {
    if (dialling_ >= bounds_.dials || places_.empty() || has_enough_links()) return {};
    auto under_way = dialled();
    auto it = places_.upper_bound(last_dialled_);
    for (auto n = places_.size(); n--; ++it) {
        if (it == places_.end()) it = places_.begin();
        auto& p = it->second;
        if (!wanted(p, under_way) || p.due > now) continue;
        p.dialling = true;
        ++dialling_;
        return last_dialled_ = it->first;
    }
    return {};
}

nanoseconds peers::next_due(nanoseconds now) const {
    auto next = nanoseconds::max();
    if (dialling_ >= bounds_.dials || has_enough_links()) return next;
    auto under_way = dialled();
    for (auto& [address, p] : places_)
        if (wanted(p, under_way)) next = std::min(next, std::max(p.due, now));
    return next;
}

void peers::rest(place& p, nanoseconds now, chance& random) const {
    nanoseconds most = bounds_.back_off_most, wait = bounds_.back_off_least;
    wait = p.failures > 20 ? most : std::min(most, wait * (std::int64_t(1) << p.failures));
    p.due = now + wait / 2 + nanoseconds(random.below(std::uint64_t(wait.count() / 2) + 1));
}

void peers::ended(place& p) {
    if (!std::exchange(p.dialling, false)) return;
    --(std::exchange(p.slow, false) ? slow_ : dialling_);
}

void peers::takes_long(std::string const& name) {
    auto it = places_.find(name);
    if (it == places_.end() || !it->second.dialling || it->second.slow || slow_ >= bounds_.dials) return;
    it->second.slow = true;
    --dialling_;
    ++slow_;
}

void peers::leads_to(std::string const& name, std::vector<std::string> const& addresses, nanoseconds now,
                     chance& random) {
    auto it = places_.find(name);
    if (it == places_.end()) return;
    auto& from = it->second;
    ended(from);
    from.resolved = addresses;
    if (!std::exchange(from.leads_on, true) && from.from == source::seed) from.node.reset();
    rest(from, now, random);
    // The pause between lookups grows as after a failure. It is short at first, because nodes may still be starting.
    from.failures += from.failures < bounds_.failures;
    for (auto& [address, p] : places_)
        if (p.found_by == name && std::ranges::find(addresses, address) == addresses.end()) p.found_by.clear();
    auto turn = now;
    for (auto& address : addresses) {
        bool known = places_.contains(address);
        auto p = at(address, source::learned);
        if (!p || address == name) continue;
        p->found_by = name;
        if (!known) {
            p->due = turn;
            turn += bounds_.turn;
        }
    }
}

std::string const& peers::name_of(std::string const& address) const {
    auto it = places_.find(address);
    return it == places_.end() || it->second.found_by.empty() ? address : it->second.found_by;
}

bool peers::is_reached(std::string const& name) const {
    return std::any_of(places_.begin(), places_.end(), [&](auto& p) {
        return (p.first == name || p.second.found_by == name) && p.second.node && links_.contains(*p.second.node);
    });
}

bool peers::has_lost(std::string const& address) const {
    auto it = places_.find(address);
    return it != places_.end() && it->second.node && it->second.node != own_ && !links_.contains(*it->second.node);
}

void peers::led_here(std::string const& address) {
    if (auto const it = places_.find(address); it != places_.end()) it->second.led_here = true;
}

bool peers::knows_only_itself() const {
    return links_.empty() && std::ranges::all_of(places_, [](auto const& one) {
               auto const& p = one.second;
               return p.own || p.leads_on || (p.led_here && !p.node);
           });
}

/// A host often has an address of each family, and its node listens at one. So only one family counts.
seed_answers peers::answers_at(std::string const& seed) const {
    auto const node_at = [this](std::string const& address) -> std::optional<node_id> {
        auto const it = places_.find(address);
        if (it == places_.end()) return std::nullopt;
        auto const& p = it->second;
        return p.own || (p.led_here && !p.node) ? own_ : p.node;
    };
    auto const weight = [](seed_answers const& all) {
        return std::pair(std::ranges::count_if(all, [](auto const& one) { return one.second.has_value(); }),
                         all.size());
    };
    seed_answers v4, v6;
    if (auto const it = places_.find(seed); it != places_.end())
        for (auto const& address : it->second.resolved)
            (address.starts_with('[') ? v6 : v4)[address] = node_at(address);
    auto const& all = weight(v6) > weight(v4) ? v6 : v4;
    if (all.size() > 1) return all;
    return {{seed, !all.empty() && all.begin()->second ? all.begin()->second : node_at(seed)}};
}

void peers::failed(std::string const& address, nanoseconds now, chance& random, bool hopeless) {
    auto it = places_.find(address);
    if (it == places_.end()) return;
    auto& p = it->second;
    ended(p);
    p.led_here = false;
    p.resolved.clear();
    if (hopeless) p.failures = 20;
    rest(p, now, random);
    ++p.failures;
    if (p.from == source::learned && p.found_by.empty() && p.failures >= bounds_.failures) places_.erase(it);
}

peers::verdict peers::linked(link_number link, node_id const& node, std::string const& dialled, nanoseconds now,
                             std::optional<link_number>& replaced) {
    replaced.reset();
    if (!dialled.empty())
        if (auto it = places_.find(dialled); it != places_.end()) {
            auto& p = it->second;
            ended(p);
            if (p.node != node) p.is_its_own = false;
            p.node = node;
            p.due = now;
            if (may_lead_to_others(p))
                p.due +=
                    std::min<nanoseconds>(bounds_.behind_most, bounds_.behind_least * (1 << std::min(p.tries++, 10u)));
        }
    if (node == own_) return verdict::drop;
    pair fresh{link, !dialled.empty(), now};
    auto it = links_.find(node);
    if (it == links_.end()) {
        if (has_enough_links()) return verdict::drop;
        links_.emplace(node, fresh);
        return verdict::keep;
    }
    auto& old = it->second;
    bool race = now - old.since < bounds_.race;
    if (race && preferred(old, node) && !preferred(fresh, node)) return verdict::drop;
    replaced = old.link;
    old = fresh;
    return verdict::keep;
}

void peers::try_again(nanoseconds now) {
    for (auto& [address, p] : places_) {
        p.failures = 0;
        p.due = std::min(p.due, now);
    }
}

void peers::look_up_again(nanoseconds now) {
    for (auto& [address, p] : places_)
        if (p.from == source::seed && (p.leads_on || !p.node)) p.due = std::min(p.due, now);
}

bool peers::stands_for(std::string const& seed, std::string const& address) const {
    auto const it = places_.find(seed);
    return seed == address || (it != places_.end() && std::ranges::count(it->second.resolved, address));
}

void peers::unlinked(link_number link, nanoseconds now, chance& random) {
    for (auto it = links_.begin(); it != links_.end(); ++it) {
        if (it->second.link != link) continue;
        // A link that ends soon after it was made counts as a failed dial, so the next dial waits longer.
        bool lasted = now - it->second.since >= bounds_.race;
        for (auto& [address, p] : places_) {
            if (p.node != it->first) continue;
            if (lasted) p.failures = 0;
            rest(p, now, random);
            ++p.failures;
            // The node may come back at another address of the same name: look the name up again soon.
            if (auto name = places_.find(p.found_by); name != places_.end() && !name->second.dialling) {
                name->second.failures = 0;
                rest(name->second, now, random);
            }
        }
        links_.erase(it);
        return;
    }
}

std::vector<known_peer> peers::known() const {
    std::map<node_id, known_peer> list;
    for (auto& [address, p] : places_) {
        if (!p.node || p.own || *p.node == own_) continue;
        auto& k = list[*p.node];
        k.node = *p.node;
        if (auto it = names_.find(*p.node); it != names_.end()) k.name = it->second;
        if (k.addresses.size() < wire_bounds::addresses_max) k.addresses.push_back(address);
    }
    std::vector<known_peer> all;
    for (auto& [id, k] : list)
        if (all.size() < wire_bounds::peers_max) all.push_back(std::move(k));
    return all;
}

} // namespace dunlin
