#include "tool_backup.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../call/while_alive.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdlib>

namespace dunlin {

namespace {
tool_reply backup_refusal(std::string const& problem) { return {true, "dunlin.node.backup_failed: " + problem}; }
} // namespace

void tool_backup::begin(std::function<bool()> is_linked, reply const& done) {
    end_if_left();
    if (snapshot_ || (source_ && is_linked_()))
        return done(backup_refusal("another backup or export of this node runs; wait for it"));
    is_linked_ = std::move(is_linked);
    auto const source = std::make_shared<backup_source>(node_, [this, done](backup_source::result from) {
        source_.reset();
        done(offer(std::move(from)));
    });
    source_ = source;
    source->begin();
}

tool_reply tool_backup::offer(backup_source::result from) {
    if (!from.problem.empty()) return backup_refusal(from.problem);
    auto& seams = node_.seams();
    snapshot_ = std::move(from.snapshot);
    id_ = std::to_string(seams.chance.next());
    heard_ = seams.clock.steady_now();
    if (!watch_) watch_ = seams.clock.make_timer(node_.executor());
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
    end_if_left();
    return {false, json_text(answer)};
}

void tool_backup::end_if_left() {
    if (!snapshot_) return;
    if (!is_linked_() || node_.seams().clock.steady_now() - heard_ > std::chrono::minutes(1)) return snapshot_.reset();
    watch_->expires_after(std::chrono::seconds(1), [this] { end_if_left(); });
}

void tool_backup::read(std::string const& id, std::string const& offset, reply const& done) {
    if (!snapshot_ || id != id_) return done({true, "the node gave the backup up, because it was not fetched in time"});
    heard_ = node_.seams().clock.steady_now();
    auto const from = std::strtoull(offset.c_str(), nullptr, 10);
    auto const read = [this, id, from, done](boost::system::error_code ec, std::string bytes) {
        if (snapshot_ && id == id_ && (ec || from + bytes.size() >= snapshot_->bytes)) snapshot_.reset();
        done(ec ? backup_refusal(snapshot_problem(ec)) : tool_reply{false, std::move(bytes)});
    };
    node_.file()->read_snapshot(snapshot_, from, while_alive(std::weak_ptr(alive_), read));
}

} // namespace dunlin
