#include "shard_records.hpp"
#include "member_names.hpp"
#include <algorithm>

namespace dunlin::sharding {

namespace {
struct count_claim {
    shard_definition of;
    std::size_t nodes = 0;
};

bool claim_wins(count_claim const& a, count_claim const& b, std::uint32_t last_written) {
    if (a.of.is_written != b.of.is_written) return a.of.is_written;
    if (a.of.since_ms && b.of.since_ms && a.of.since_ms != b.of.since_ms) return a.of.since_ms < b.of.since_ms;
    return a.nodes != b.nodes ? a.nodes > b.nodes : a.of.count == last_written;
}
} // namespace

shard_record shard_record::in(shards_entry const& e) {
    return {e.count.value(),
            std::string(e.zone.value()),
            e.draining.value(),
            {e.shards.begin(), e.shards.end()},
            e.leaving.value(),
            e.copies.value(),
            e.since_ms.value(),
            e.written.value(),
            std::string(e.fields.value()),
            e.dropped.value(),
            e.misplaced.value(),
            {e.emptied.begin(), e.emptied.end()},
            e.restoring.value(),
            e.restored.value(),
            e.stands_in.value()};
}

std::map<std::string, shard_records> by_sharded_space(std::map<std::string, shard_record> rows) {
    std::map<std::string, shard_records> all;
    for (auto& row : rows) {
        auto const& key = row.first;
        auto const slash = key.find('/');
        if (slash == 0)
            all[key.substr(1)].common = std::move(row.second);
        else if (node_id n; slash != key.npos && read_hex(key.substr(0, slash), n))
            all[key.substr(slash + 1)].of_nodes[n] = std::move(row.second);
    }
    return all;
}

shard_record const& shard_records::of(node_id const& n) const {
    static shard_record const none;
    auto const it = of_nodes.find(n);
    return it == of_nodes.end() ? none : it->second;
}

shard_definition shard_records::definition() const {
    std::map<std::uint32_t, count_claim> claims;
    for (auto const& [n, r] : of_nodes) {
        if (!r.count || (r.stands_in && !r.is_written)) continue;
        auto& [of, nodes] = claims[r.count];
        ++nodes;
        of.count = r.count;
        of.is_written = of.is_written || r.is_written || r.is_of_older_release();
        if (r.since_ms && (!of.since_ms || r.since_ms < of.since_ms)) of.since_ms = r.since_ms;
    }
    bool const was_written = common.count && (common.is_written || !common.since_ms);
    if (claims.empty()) return was_written ? shard_definition{common.count, common.since_ms, true} : shard_definition();
    auto best = claims.begin()->second;
    for (auto const& [count, other] : claims)
        if (claim_wins(other, best, common.count)) best = other;
    best.of.is_written = best.of.is_written || was_written;
    return best.of;
}

std::uint32_t shard_records::copies(std::set<node_id> const& members) const {
    if (common.copies) return common.copies;
    auto const count = definition().count;
    std::map<std::pair<int, std::uint32_t>, std::size_t> votes;
    for (auto const& [n, r] : of_nodes)
        if (r.copies && r.count == count) ++votes[{members.contains(n) ? 2 - r.stands_in : 0, r.copies}];
    if (votes.empty()) return 0;
    auto const weight = [](auto const& one) { return std::tuple(one.first.first, one.second, one.first.second); };
    return std::ranges::max_element(votes, {}, weight)->first.second;
}

} // namespace dunlin::sharding
