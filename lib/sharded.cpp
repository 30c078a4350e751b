#include "sharded.hpp"
#include "../net/explain.hpp"
#include "call/any_waiter.hpp"
#include "node/node_body.hpp"
#include "shards/sharded_spaces.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin {

namespace {
constexpr char count_function[] = "dunlin.count", keys_function[] = "dunlin.keys";
constexpr std::chrono::minutes shard_query_time{1};

sharding::shard_keeper& keeper_at(sharding::address const& in) {
    auto const alive = in.node.lock();
    if (!alive) throw boost::system::system_error(node_errc::stopped);
    return *alive->sharded_spaces().keepers().at(in.name);
}

/// Makes a call that runs `f(node, answer)` on the node's executor, and passes the answer to the executor `to`.
template <class Value, class F>
call_start<Value> call_on_node(sharding::address const& in, any_io_executor const& to, F f) {
    return [&in, to, f](auto who) {
        auto const h = std::make_shared<typename any_handler_of<Value>::type>(handler_of(std::move(who)));
        auto const answer = [h, to](boost::system::error_code ec, Value value) {
            boost::asio::post(to,
                              [h, ec, value = std::move(value)]() mutable { std::move (*h)(ec, std::move(value)); });
        };
        boost::asio::dispatch(in.executor, [weak = in.node, f, answer] {
            auto const alive = weak.lock();
            if (!alive) return answer(node_errc::stopped, Value());
            if (alive->started()) return f(*alive, answer);
            alive->start([weak, f, answer](boost::system::error_code failed) {
                auto const started = weak.lock();
                failed || !started ? answer(failed ? failed : node_errc::stopped, Value()) : f(*started, answer);
            });
        });
    };
}

/// A shard in which no such object was ever written does not know the type.
awaitable<std::string> count_in_shard(space here, std::string arguments) {
    key_query const all(here, std::get<0>(sharding::decoded<std::string>(arguments)));
    auto [failed, count] = co_await all.count(boost::asio::as_tuple(boost::asio::use_awaitable));
    if (failed && failed != node_errc::unknown_type) throw boost::system::system_error(failed);
    co_return sharding::encoded(std::uint64_t(count));
}

awaitable<std::string> keys_in_shard(space here, std::string arguments) {
    auto const asked = sharding::decoded<std::string, std::string, std::string, std::uint64_t>(arguments);
    auto const some = key_query(here, std::get<0>(asked))
                          .prefix(std::get<1>(asked))
                          .after(std::get<2>(asked))
                          .limit(std::get<3>(asked));
    auto [failed, page] = co_await some.read(boost::asio::as_tuple(boost::asio::use_awaitable));
    if (failed && failed != node_errc::unknown_type) throw boost::system::system_error(failed);
    co_return sharding::encoded(page.keys);
}
} // namespace

std::uint32_t sharding::shard_of(address const& in, std::string_view key) { return shard_of_key(key, in.shards); }

void sharding::throw_other_types() {
    throw_bad_call("the caller and the holder have other types for this function: give a changed function a new name");
}

awaitable<std::string> sharding::call(address in, std::uint32_t shard, std::string function, std::string arguments,
                                      std::chrono::nanoseconds deadline) {
    if (arguments.size() > call_message::payload_max)
        throw_bad_call("the arguments of a call have more than 1 MiB: split them");
    deadline = std::clamp<std::chrono::nanoseconds>(deadline, {}, std::chrono::hours(24));
    struct state {
        call_message request;
        std::uint64_t id = 0;
        bool is_cancelled = false;
    };
    auto const shared = std::make_shared<state>();
    shared->request = {call_message::call,
                       0,
                       std::move(arguments),
                       in.name,
                       std::move(function),
                       shard,
                       std::uint32_t(std::chrono::ceil<std::chrono::milliseconds>(deadline).count())};
    any_io_executor const caller = co_await boost::asio::this_coro::executor;
    auto const begin = call_on_node<std::string>(in, caller, [shared](node_body& node, auto const& answer) {
        if (!shared->is_cancelled) shared->id = node.sharded_spaces().calls().begin(std::move(shared->request), answer);
    });
    auto [failed, bytes] = co_await wait_for<void(boost::system::error_code, std::string)>(
        boost::asio::as_tuple(boost::asio::use_awaitable), begin);
    if (failed == boost::asio::error::operation_aborted)
        boost::asio::post(in.executor, [weak = in.node, shared] {
            shared->is_cancelled = true;
            if (auto const alive = weak.lock()) alive->sharded_spaces().calls().cancel(shared->id);
        });
    if (failed) throw bytes.empty() ? boost::system::system_error(failed) : boost::system::system_error(failed, bytes);
    co_return std::move(bytes);
}

sharded node::sharded(std::string const& name, shard_options const& o) const {
    thread_check::scope const inside(body()->threads());
    auto& functions = body()->sharded_spaces().named(name, o).functions;
    functions[count_function] = count_in_shard;
    functions[keys_function] = keys_in_shard;
    return dunlin::sharded({body(), body()->executor(), name, o.shards()});
}

void sharded::add(std::string const& name, shard_code code) const {
    constexpr std::size_t name_max = 250;
    if (name.empty() || name.size() > name_max || name.starts_with("dunlin"))
        throw boost::system::system_error(node_errc::bad_name, "function '" + printable(name) + "', at most 250 bytes");
    if (!keeper_at(in_).functions.emplace(name, std::move(code)).second)
        throw_bad_call("this node offers the function '" + printable(name) +
                       "' already: offer it once, and keep the result");
}

std::vector<node_id> sharded::holders(std::string_view key) const {
    auto const alive = in_.node.lock();
    if (alive && alive->is_unlinked()) return {alive->id()};
    return keeper_at(in_).holders(sharding::shard_of(in_, key));
}

sharded_stats sharded::stats() const { return keeper_at(in_).stats(); }

void sharded::drain(bool drains) const {
    if (auto const failed = keeper_at(in_).drain(drains)) throw boost::system::system_error(failed);
}

awaitable<space> sharded::visit(sharding::address in, std::uint32_t shard) {
    any_io_executor const caller = co_await boost::asio::this_coro::executor;
    auto const begin = call_on_node<space>(in, caller, [name = in.name, shard](node_body& node, auto const& answer) {
        node.sharded_spaces().keepers().at(name)->visit(shard, answer);
    });
    co_return co_await wait_for<void(boost::system::error_code, space)>(boost::asio::use_awaitable, begin);
}

awaitable<std::size_t> sharded::counting(sharding::address in, std::string type) {
    std::size_t sum = 0;
    for (std::uint32_t shard = 0; shard < in.shards; ++shard) {
        auto asking = sharding::call(in, shard, count_function, sharding::encoded(type), shard_query_time);
        std::string const bytes = co_await std::move(asking);
        sum += std::get<0>(sharding::decoded<std::uint64_t>(bytes));
    }
    co_return sum;
}

/// Each shard is asked for one key more than the page has, to learn whether there are more.
awaitable<key_page> sharded::listing(sharding::address in, std::string type, std::string prefix, std::string after,
                                     std::size_t limit) {
    constexpr std::size_t limit_max = 1000;
    limit = std::clamp<std::size_t>(limit, 1, limit_max);
    auto const arguments = sharding::encoded(type, prefix, after, std::uint64_t(limit + 1));
    key_page page;
    for (std::uint32_t shard = 0; shard < in.shards; ++shard) {
        auto asking = sharding::call(in, shard, keys_function, arguments, shard_query_time);
        std::string const bytes = co_await std::move(asking);
        auto more = std::get<0>(sharding::decoded<std::vector<std::string>>(bytes));
        std::ranges::move(more, std::back_inserter(page.keys));
        std::ranges::sort(page.keys);
        page.has_more = page.has_more || page.keys.size() > limit;
        page.keys.resize(std::min(page.keys.size(), limit));
    }
    co_return page;
}

} // namespace dunlin
