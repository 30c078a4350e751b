#include "shard_catalog.hpp"
#include "../../../net/explain.hpp"
#include "../../call/while_alive.hpp"
#include <charconv>

namespace dunlin {

std::optional<std::pair<std::string, std::uint32_t>> read_shard_name(std::string const& space) {
    auto const mark = space.rfind('#');
    if (mark == space.npos) return std::nullopt;
    std::uint32_t number = 0;
    std::from_chars(space.data() + mark + 1, space.data() + space.size(), number);
    if (space.compare(mark + 1, space.npos, std::to_string(number)) != 0) return std::nullopt;
    return std::pair(space.substr(0, mark), number);
}

void shard_catalog::start(std::shared_ptr<space_body> roster, std::function<void()> on_change) {
    roster_ = std::move(roster);
    on_change_ = std::move(on_change);
    alive_ = std::make_shared<bool>(true);
    read_again_ = roster_->context().make_timer();
    watch_ = std::make_unique<object_watch>(
        roster_, nullptr, &roster_->type_of(struct_of<sharding::shards_entry>(), true), object_watch::when::applied);
    watch();
    read();
}

void shard_catalog::stop() {
    alive_.reset();
    watch_.reset();
    read_again_.reset();
    roster_.reset();
}

/// One read covers all changes that the watch has collected.
void shard_catalog::watch() {
    watch_->next(while_alive(std::weak_ptr(alive_), [this](auto ec, std::optional<change_record> const& c) {
        if (ec || !c) return;
        must_read_ = true;
        if (!watch_->has_answer()) read();
        watch();
    }));
}

void shard_catalog::read() {
    if (is_reading_) return;
    is_reading_ = true;
    must_read_ = false;
    auto const ended = [this](boost::system::error_code ec, std::map<std::string, sharding::shard_record> rows) {
        is_reading_ = false;
        // A record that is missing could make this node found a shard again.
        must_read_ = must_read_ || ec;
        if (ec) return read_again_->expires_after(std::chrono::seconds(1), [this] { read(); });
        records_ = sharding::by_sharded_space(std::move(rows));
        ++version_;
        if (must_read_) read();
        on_change_();
    };
    // The lister may call back at once, and the objects of its page exist until then.
    auto const later = [to = roster_->executor(), f = while_alive(std::weak_ptr(alive_), ended)](auto ec, auto rows) {
        boost::asio::post(
            to, [f = f, ec = owned_error(ec), rows = std::move(rows)]() mutable { f(ec.code(), std::move(rows)); });
    };
    read_all<sharding::shards_entry>(roster_, sharding::shard_record::in, later);
}

sharding::shard_records const& shard_catalog::of(std::string const& name) const {
    static sharding::shard_records const none;
    auto const it = records_.find(name);
    return it == records_.end() ? none : it->second;
}

std::uint32_t shard_catalog::count_of(std::string const& name) const {
    auto const& records = of(name);
    return records.common.is_dropped ? 0 : records.definition().count;
}

boost::system::error_code shard_catalog::wrong_kind(std::string const& name) const {
    return reworded(node_errc::bad_name,
                    "'" + printable(name) + "' is a sharded space with " + std::to_string(count_of(name)) +
                        " shards, and this program declares it as an ordinary space; use sharded()");
}

void shard_catalog::change(std::string const& name, std::optional<node_id> const& node, record_change how,
                           after_change then) {
    if (!roster_) return then ? then(node_errc::stopped) : void();
    auto const apply = [space = roster_, how = std::move(how)](ref<sharding::shards_entry> const& record) {
        if (how)
            how(*record);
        else if (record.exists())
            record.erase();
        space->turns().try_seal();
    };
    change_object<sharding::shards_entry>(roster_, (node ? hex_of(*node) : "") + "/" + name, apply, std::move(then));
}

} // namespace dunlin
