#include "tool_backup.hpp"
#include "../../crdt/json/json_text.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdlib>

namespace dunlin {

awaitable<std::string> tool_backup::begin(shard_lister list_shards, std::function<bool()> is_linked,
                                          std::string away_in_hex) {
    end_if_left();
    if (snapshot_) refuse_backup("another backup or export of this node is running; wait for it to finish");
    std::set<node_id> away;
    for (std::size_t at = 0; at < away_in_hex.size(); at += 2 * sizeof(node_id))
        if (node_id n; read_hex(away_in_hex.substr(at, 2 * sizeof n), n)) away.insert(n);
    auto from = co_await take_snapshot(node_, list_shards, is_linked, away);
    snapshot_ = std::move(from.snapshot);
    is_linked_ = std::move(is_linked);
    id_ = std::to_string(node_.context.seams.chance.next());
    heard_ = node_.context.now();
    boost::json::object answer{{"id", id_}, {"bytes", from.head.bytes}, {"time", from.head.made.count()}};
    auto& sharded = answer["sharded"].emplace_object();
    for (auto const& [name, shards] : from.head.sharded)
        sharded[name] = {{"count", shards.count},
                         {"whole", boost::json::array(shards.whole.begin(), shards.whole.end())}};
    auto& unreached = answer["unreached"].emplace_object();
    for (auto const& [space, holders] : from.unreached) {
        auto& ids = unreached[space].emplace_array();
        for (auto const& n : holders) ids.emplace_back(hex_of(n));
    }
    answer["unheld"] = boost::json::array(from.unheld.begin(), from.unheld.end());
    answer["position"] = from.position;
    answer["full"] = from.is_disk_full;
    end_if_left();
    co_return json_text(answer);
}

void tool_backup::end_if_left() {
    if (!snapshot_) return;
    if (!is_linked_() || node_.context.now() - heard_ > std::chrono::minutes(1)) return snapshot_.reset();
    watch_->expires_after(std::chrono::seconds(1), [this] { end_if_left(); });
}

awaitable<std::string> tool_backup::read(std::string id, std::string offset) {
    if (!snapshot_ || id != id_)
        throw std::runtime_error("the node aborted the backup, because it was not fetched in time");
    auto const held = std::exchange(snapshot_, nullptr); // an error ends it
    auto const from = std::strtoull(offset.c_str(), nullptr, 10);
    auto bytes = co_await read_snapshot(node_, held, from);
    if (id == id_ && from + bytes.size() < held->bytes) snapshot_ = held;
    heard_ = node_.context.now();
    end_if_left();
    co_return bytes;
}

} // namespace dunlin
