#include "placement.hpp"
#include "../../net/system/crypto.hpp"
#include <algorithm>
#include <map>

namespace dunlin::sharding {

std::uint32_t shard_of_key(std::string_view key, std::uint32_t shards) {
    auto const open = key.find('{'), close = key.find('}', open);
    if (close != key.npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
    return std::uint32_t(hash64(key) % shards);
}

std::string space_of_shard(std::string const& sharded, std::uint32_t shard) {
    return sharded + "#" + std::to_string(shard);
}

std::vector<node_id> wanted_holders(std::vector<candidate> const& all, std::string const& space, std::size_t copies) {
    std::vector<std::pair<std::uint64_t, candidate const*>> ranked;
    ranked.reserve(all.size());
    for (auto const& c : all) ranked.emplace_back(hash64(std::string(view_of(c.node)) + space), &c);
    std::ranges::sort(ranked, {}, [](auto const& one) { return std::pair(one.first, one.second->node); });
    std::vector<node_id> chosen;
    std::map<std::string, std::size_t> on_disk, in_zone;
    while (chosen.size() < copies && !ranked.empty()) {
        auto const next = std::ranges::min_element(ranked, {}, [&](auto const& one) {
            return std::tuple(on_disk[one.second->disk], one.second->stands_in, in_zone[one.second->zone]);
        });
        chosen.push_back(next->second->node);
        if (!next->second->zone.empty()) ++in_zone[next->second->zone];
        if (!next->second->disk.empty()) ++on_disk[next->second->disk];
        ranked.erase(next);
    }
    return chosen;
}

} // namespace dunlin::sharding
