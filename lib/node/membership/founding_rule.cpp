#include "founding_rule.hpp"

namespace dunlin {

founding_verdict judge_founding(founding_facts const& facts) {
    auto const disk_of = [&](node_id const& n) {
        auto const it = facts.disks.find(n);
        return it == facts.disks.end() ? hex_of(n) : it->second;
    };
    founding_verdict verdict;
    std::set<std::string> answered, disks;
    std::set<node_id> seen{facts.self};
    for (std::vector<node_id> next{facts.self}; !next.empty();) {
        auto const& answers = facts.newcomers.at(next.back());
        next.pop_back();
        for (auto const& [address, n] : answers) {
            bool const has_answered = n && facts.newcomers.contains(*n);
            (has_answered ? answered : verdict.missing).insert(address);
            if (!has_answered) continue;
            disks.insert(disk_of(*n));
            if (!facts.has_founders && seen.insert(*n).second) next.push_back(*n);
        }
    }
    std::erase_if(verdict.missing, [&](auto const& address) { return answered.contains(address); });
    bool const is_named = disks.contains(disk_of(facts.self));
    bool const may_lack_others = facts.has_host_name && is_named && disks.size() == 1;
    bool const is_complete = verdict.missing.empty() && !may_lack_others;
    // Two majorities of the founders overlap. Most addresses in `join` may be new machines beside a running cluster.
    bool const is_enough = is_complete || (facts.has_founders && facts.has_waited);
    verdict.founds = (is_named || !facts.has_founders) && disks.size() > verdict.missing.size() && is_enough;
    verdict.disks = disks.size();
    if (facts.expected) verdict.founds = is_named && verdict.missing.empty() && disks.size() >= facts.expected;
    return verdict;
}

} // namespace dunlin
