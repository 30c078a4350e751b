#include "tool_backup.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../call/while_alive.hpp"
#include "node_backup.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdlib>

namespace dunlin {

void tool_backup::begin(std::function<bool()> is_linked, reply const& done) {
    end_if_left();
    auto const made = [this, is_linked, done, before = whole_shards(node_)](boost::system::error_code ec,
                                                                            store::snapshot_handle snapshot) {
        if (ec) return done({true, ec.message()});
        auto& seams = node_.seams();
        snapshot_ = std::move(snapshot);
        id_ = std::to_string(seams.chance.next());
        is_linked_ = is_linked;
        heard_ = seams.clock.steady_now();
        if (!watch_) watch_ = seams.clock.make_timer(node_.executor());
        boost::json::object answer{{"id", id_}, {"bytes", snapshot_->bytes}, {"time", seams.clock.wall_now().count()}};
        auto& sharded = answer["sharded"].emplace_object();
        for (auto const& [name, shards] : whole_shards(node_, &before))
            sharded[name] = {{"count", shards.count},
                             {"whole", boost::json::array(shards.whole.begin(), shards.whole.end())}};
        end_if_left();
        done({false, json_text(answer)});
    };
    node_.snapshot(while_alive(std::weak_ptr(alive_), made));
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
        done({ec.failed(), ec ? snapshot_error(ec).message() : std::move(bytes)});
    };
    node_.file()->read_snapshot(snapshot_, from, while_alive(std::weak_ptr(alive_), read));
}

} // namespace dunlin
