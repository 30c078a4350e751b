#include "watched_type.hpp"
#include "../../space/space_body.hpp"
#include "../in_shards/shard_queries.hpp"
#include "../place.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::service {

namespace asio = boost::asio;

awaitable<std::optional<change_record>> next_of(object_watch& changes) {
    using changed = void(boost::system::error_code, std::optional<change_record>);
    auto wait = [&changes](auto handler) { changes.next(std::move(handler)); };
    return asio::async_initiate<asio::use_awaitable_t<> const, changed>(wait, asio::use_awaitable);
}

awaitable<std::vector<std::string>> watched_type::list_more() {
    constexpr std::size_t keys_at_once = 100;
    if (!in_.shards()) {
        auto page = co_await any_objects(in_.in()).list(type_, listed_.cursor, keys_at_once, asio::use_awaitable);
        listed_.cursor = page.second;
        co_return std::move(page.first);
    }
    keys_request const next{type_, {}, listed_.key, false, 10 * keys_at_once}; // more, because it asks all shards
    auto page = co_await ask(in_, next);
    listed_.cursor.end = !page.has_more;
    if (page.has_more) listed_.key = page.keys.back();
    co_return std::move(page.keys);
}

awaitable<void> watched_type::begin_watch() {
    if (auto const& shards = in_.shards())
        of_shards_ = co_await sharding::watch_type(*shards, type_);
    else
        of_space_.emplace(in_.in().body(), nullptr, in_.in().body()->find_type(type_), object_watch::when::applied);
}

awaitable<std::optional<changed_object>> watched_type::next_change() {
    if (!of_space_) co_return co_await of_shards_.next(asio::use_awaitable);
    auto record = co_await next_of(*of_space_);
    if (!record) co_return std::nullopt;
    co_return changed_object{std::move(record->key), record->erased};
}

awaitable<void> watched_type::append(std::string key, std::string& out) {
    if (of_space_) {
        auto const held = co_await any_objects(in_.in()).open(type_, key, asio::use_awaitable);
        auto& body = *in_.in().body();
        of_space_->append_json(*body.find(*body.find_type(type_), key), out);
    } else {
        object_request const one{type_, key};
        out += co_await ask(in_, one);
    }
}

} // namespace dunlin::service
