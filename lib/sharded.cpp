#include "sharded.hpp"
#include "../net/explain.hpp"
#include "call/awaited.hpp"
#include "call/transaction_mark.hpp"
#include "node/node_body.hpp"
#include "service/in_shards/shard_queries.hpp"
#include "service/in_shards/shards_place.hpp"
#include "service/rules/steps.hpp"
#include "service/write_request.hpp"
#include "shards/call_outcome.hpp"
#include "shards/sharded_spaces.hpp"
#include "transact/at_holder.hpp"
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace dunlin {

namespace {
sharding::shard_keeper& keeper_at(sharding::address const& in) {
    auto const alive = in.node.lock();
    if (!alive) throw boost::system::system_error(node_errc::stopped);
    return *alive->sharded_spaces().keepers().at(in.name);
}

/// Makes a call that runs `f(node, answer)` on the node's executor, and passes the answer to the executor `to`.
template <class Value, class F>
call_start<Value> call_on_node(sharding::address const& in, any_io_executor const& to, F f) {
    return call_with_callback<Value>(to, [&in, to, f](auto done) {
        boost::asio::dispatch(in.executor, [weak = in.node, f, answer = posted_to(to, done)] {
            transaction_mark::scope const unmarked(nullptr); // the calls of others may begin here
            auto const alive = weak.lock();
            if (!alive) return answer(node_errc::stopped, Value());
            if (alive->context.state.has_started()) return f(*alive, answer);
            alive->start([weak, f, answer](boost::system::error_code failed) {
                auto const started = weak.lock();
                failed || !started ? answer(failed ? failed : node_errc::stopped, Value()) : f(*started, answer);
            });
        });
    });
}

dot sealed_so_far(space const& shard) {
    shard.body()->turns().try_seal();
    return shard.body()->last_own_entry();
}

/// The changes of calls that run at the same time cannot be told apart, so each waits for all.
awaitable<std::string> run_and_save(sharding::ticket_code code, space here, std::string arguments,
                                    std::shared_ptr<sharding::call_ticket> ticket) {
    auto const before = sealed_so_far(here);
    auto running = code(here, std::move(arguments), std::move(ticket));
    auto result = co_await std::move(running);
    auto const last = sealed_so_far(here);
    if (last == before) co_return result;
    auto saving = service::confirm_change(receipt(here.body(), last), 0, std::chrono::nanoseconds::max());
    co_await std::move(saving);
    co_return result;
}
} // namespace

std::uint32_t sharding::shard_of(address const& in, std::string_view key) { return shard_of_key(key, in.shards); }

/// The usual text of bad_call says that nothing was changed.
void sharding::throw_other_types() {
    throw boost::system::system_error(
        reworded(node_errc::bad_call, "if only the type of the result differs, the function has run"),
        "the caller and the holder have other types for this function: give a changed function a new name");
}

void sharding::throw_other_result() {
    throw_bad_call("the transaction with this id has taken effect earlier, and its result has another type; use "
                   "another id for another kind of work");
}

awaitable<std::string> sharding::call(address in, std::uint32_t shard, std::string function, std::string arguments,
                                      std::chrono::nanoseconds deadline) {
    if (!function.starts_with("dunlin")) transaction_mark::refuse("a shard function");
    return call_at(std::nullopt, std::move(in), shard, std::move(function), std::move(arguments), deadline);
}

awaitable<std::string> sharding::call_at(std::optional<node_id> holder, address in, std::uint32_t shard,
                                         std::string function, std::string arguments,
                                         std::chrono::nanoseconds deadline) {
    if (arguments.size() > call_message::payload_max)
        throw_bad_call("the arguments of a call are too large: split them into parts well below 1 MiB");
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
    shared->request.only_at = holder;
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
    if (failed) throw_failure(failed, bytes);
    co_return std::move(bytes);
}

sharded node::sharded(std::string const& name, shard_options const& o) const {
    thread_check::scope const inside(*body()->context.threads);
    auto& all = body()->sharded_spaces();
    auto& keeper = all.named(name, o);
    if (keeper.declared().empty())
        for (auto const& one : program_structs())
            if (one.home && one.home == name && !one.dynamic) keeper.declare(one.ops());
    service::offer_reads(all.own_offers());
    service::offer_writes(all.own_offers());
    rules::offer_steps(all.own_offers());
    transacting::offer_steps(all.own_offers());
    return dunlin::sharded({body(), executor(), name, o.shards()});
}

void sharded::function_of_bytes(std::string const& name, shard_code code) const {
    sharding::offer_with_ticket(in_, name, sharding::offered_function(std::move(code)).code);
}

void sharding::offer_with_ticket(address const& in, std::string const& name, ticket_code code) {
    offer_without_wait(in, name, std::bind_front(run_and_save, std::move(code)));
}

void sharding::offer_without_wait(address const& in, std::string const& name, ticket_code code) {
    constexpr std::size_t name_max = 250;
    if (name.empty() || name.size() > name_max || name.starts_with("dunlin"))
        throw boost::system::system_error(node_errc::bad_name, "function '" + printable(name) + "', at most 250 bytes");
    if (!keeper_at(in).offered.functions.emplace(name, std::move(code)).second)
        throw_bad_call("this node offers the function '" + printable(name) +
                       "' already: offer it once, and keep the result");
}

std::vector<node_id> sharded::holders(std::string_view key) const {
    auto const alive = in_.node.lock();
    if (alive && alive->context.is_unlinked()) return {alive->file.id()};
    return keeper_at(in_).holders(sharding::shard_of(in_, key));
}

sharded_stats sharded::stats() const { return keeper_at(in_).stats(); }

void sharded::drain(bool drains) const {
    if (auto const failed = keeper_at(in_).drain(drains)) throw boost::system::system_error(failed);
}

awaitable<space> sharded::visit(sharding::address in, std::uint32_t shard) {
    any_io_executor const caller = co_await boost::asio::this_coro::executor;
    auto const begin = call_on_node<space>(in, caller, [name = in.name, shard](node_body& node, auto const& answer) {
        node.sharded_spaces().calls().notice_pause();
        node.sharded_spaces().keepers().at(name)->visit(shard, answer);
    });
    co_return co_await wait_for<void(boost::system::error_code, space)>(boost::asio::use_awaitable, begin);
}

void sharding::declare(address const& in, struct_ops const& type) { keeper_at(in).declare(type); }

std::vector<struct_ops const*> const& sharding::declared_types(address const& in) { return keeper_at(in).declared(); }

void sharded::declare(struct_ops const& type) const { sharding::declare(in_, type); }

query_scope sharded::scope() const { return query_scope(std::make_shared<sharding::address const>(in_)); }

awaitable<shard_watch> sharded::watch(struct_ops const& type) const {
    declare(type);
    return sharding::watch_type(in_, type.name());
}

call_start<std::optional<changed_object>> shard_watch::waiting() const { return not_empty(of_, "watch")->next(); }

} // namespace dunlin
