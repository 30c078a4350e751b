#include "places.hpp"
#include "../../crdt/type/index_values.hpp"
#include "../../net/gossip/rounds.hpp"
#include "../call/awaited.hpp"
#include "../decide/decisions_body.hpp"
#include "../decide/node_decisions.hpp"
#include "../node/node_body.hpp"
#include "../service/in_space.hpp"
#include "../shards/sharded_spaces.hpp"
#include "../space/heads_poll.hpp"

namespace dunlin::rules {

namespace {
std::shared_ptr<node_body> living_node(space const& in) {
    auto node = insider::node_of(in).lock();
    if (!node || node->context.state.has_ended()) throw boost::system::system_error(node_errc::stopped);
    return node;
}

template <class F> awaitable<std::invoke_result_t<F, node_body&>> call_with_node(space in, F f) {
    co_return f(*living_node(in));
}

/// Calls f(node) on the node's executor.
template <class F> auto on_node(space const& in, F f) {
    return run_at(in, living_node(in)->context.executor, call_with_node(in, std::move(f)));
}

/// Calls f(scope, type) for each type of each sharded space.
template <class F> void each_sharded_type(node_body& node, F f) {
    if (!node.spaces.shard_executor) return;
    for (auto const& [name, keeper] : node.sharded_spaces().keepers())
        if (auto const address = node.sharded_address(name))
            for (auto const* const type : keeper->declared()) f(query_scope(address), *type);
}

space unsharded_beside(space const& in, node_body& node) {
    return in.body()->context().setup.is_shard ? space(node.spaces.at("main"), node.context.body) : in;
}

void add_fields_of(struct_ops const& type, query_scope const& in, std::string const& target, followers& to) {
    for (auto const& m : type.members())
        if (m.rules && m.rules->cascade_from == target) to.known.push_back({in, &type, &m});
}

awaitable<followers> add_fields_in(space in, std::string target, followers found) {
    auto const& registry = in.body()->types().registry;
    for (auto const& [name, type] : registry) add_fields_of(*type->ops, in, target, found);
    registry.kinds().each([&](std::string const& type, std::string const& field, auto&) {
        auto const* const known = registry.find(type);
        if (field.starts_with(cascade_lines(target)) && !(known && known->known)) found.is_complete = false;
    });
    co_return found;
}

awaitable<deciding::result> ask_decider(space in, deciding::request what, instant deadline) {
    auto const body = living_node(in)->decisions.body();
    auto const ask = [&](auto done) { body->ask(what, deadline, posted_to(body->context().setup.executor, done)); };
    co_return co_await awaited<deciding::result>(ask);
}

bool has_all_nodes(space_context const& context, std::set<node_id> const& some) {
    auto const has = [&](node_id const& n) { return n == context.setup.node || some.contains(n); };
    auto const& cluster = context.cluster;
    return cluster.is_known && std::ranges::all_of(cluster.members, has) && std::ranges::all_of(cluster.others, has);
}
} // namespace

awaitable<pinned> insider::open(space const& in, struct_ops const& type, std::string key) {
    return wait_unless_ready<pinned>(boost::asio::use_awaitable, space::opening(in, type, std::move(key)));
}

awaitable<held_object> held_object::open(space in, std::string type, std::string key) {
    if (!in.synced() || !in.body()->context().state.is(start_stage::done)) co_await service::in_space::ready(in);
    held_object made;
    made.body_ = in.body();
    made.type_ = &made.body_->types().registry.named(type);
    auto const load = [&](auto done) {
        made.body_->open(*made.type_, key, [body = made.body_, done](boost::system::error_code ec, object* o) {
            done(ec, o ? any_ref(body, *o) : any_ref());
        });
    };
    made.ref_ = co_await awaited<any_ref>(load);
    co_return made;
}

// ---- scopes

std::string name_of(query_scope const& in) { return in.shards() ? in.shards()->name : in.in().name(); }

awaitable<query_scope> scope_of(space in) {
    if (!in.body()->context().setup.is_shard) co_return query_scope(in);
    auto const find = [&](node_body& node) { return node.sharded_address(in.name().substr(0, in.name().rfind('#'))); };
    auto address = co_await on_node(in, find);
    if (!address) throw boost::system::system_error(node_errc::closed);
    co_return query_scope(std::move(address));
}

awaitable<query_scope> scope_of_target(space in, std::string type) {
    auto const find = [&](node_body& node) {
        std::optional<query_scope> found = unsharded_beside(in, node);
        each_sharded_type(node, [&](query_scope const& scope, struct_ops const& one) {
            if (one.name() == type) found = scope;
        });
        return found;
    };
    auto const found = co_await on_node(in, find);
    co_return found.value_or(in);
}

awaitable<followers> followers_of(space in, std::string target) {
    space beside;
    auto const find = [&](node_body& node) {
        beside = unsharded_beside(in, node);
        followers found;
        bool const is_reached = beside.name() == "main";
        each_sharded_type(node, [&](query_scope const& scope, struct_ops const& one) {
            if (is_reached) add_fields_of(one, scope, target, found);
        });
        return found;
    };
    auto sharded = co_await on_node(in, find);
    co_return co_await run_at(in, beside.executor(), add_fields_in(beside, target, std::move(sharded)));
}

awaitable<std::vector<std::string>> keys_with(scoped_field where, std::string value, std::size_t limit,
                                              std::string after) {
    auto const sortable = sortable_value(where.member->type->kind()[1], std::move(value));
    conditions equal;
    equal.add_equal(indexed_field_named(*where.type, where.member->name), sortable);
    auto plan = equal.plan();
    plan.range.limit = limit;
    plan.range.wants_total = false;
    if (!after.empty()) plan.set_after(std::move(after), sortable);
    query_body const asked(where.in, *where.type, std::move(plan));
    auto reading =
        wait_for<void(boost::system::error_code, index_page)>(boost::asio::use_awaitable, asked.reading_exactly());
    auto page = co_await std::move(reading);
    std::vector<std::string> keys;
    keys.reserve(page.rows.size());
    for (auto& row : page.rows) keys.push_back(std::move(row.key));
    co_return keys;
}

awaitable<deciding::result> decide(space in, deciding::request what, instant deadline) {
    return run_at(in, living_node(in)->context.executor, ask_decider(in, std::move(what), deadline));
}

// ---- waits

awaitable<void> pause(space in, std::chrono::nanoseconds time) {
    auto const wait = [&](auto done) {
        in.body()->waits().for_entries([] { return false; }, time,
                                       [done](boost::system::error_code ec) {
                                           done(ec == node_errc::timed_out ? boost::system::error_code() : ec);
                                       });
    };
    co_await awaited(wait);
}

awaitable<void> save_all(space in) {
    auto& body = *in.body();
    body.turns().try_seal();
    auto const applied = body.known().applied();
    for (std::uint32_t slot = 0; slot < applied.size(); ++slot) {
        dot const last(slot, applied[slot]);
        auto const wait = [&](auto done) { body.waits().for_saving(last, done); };
        if (applied[slot] && !body.log().is_saved(last)) co_await awaited(wait);
    }
}

namespace {
using namespace std::chrono_literals;

std::chrono::nanoseconds poll_pause(std::chrono::nanoseconds waited) {
    return std::clamp<std::chrono::nanoseconds>(waited / 4, 200us, 100ms);
}

/// Asks again until each linked peer has had these entries. Returns the nodes whose entries we have too.
awaitable<std::optional<std::set<node_id>>> poll_until_had(space in, id_vector entries, bool needs_theirs,
                                                           std::chrono::seconds patience) {
    auto const& context = in.body()->context();
    std::shared_ptr<heads_poll> poll;
    for (auto const began = context.now(); context.now() - began < patience;) {
        if (!poll) poll = std::make_shared<heads_poll>(context.setup.chance->next());
        if (!needs_theirs) poll->waive_tickets();
        auto const found = poll->look(*in.body(), false);
        bool const is_answered = found.silent.empty() && (found.ahead.empty() || !needs_theirs);
        if (is_answered && poll->all_had(entries)) co_return found.level;
        if (is_answered) poll.reset();
        co_await pause(in, poll_pause(context.now() - began));
    }
    co_return std::nullopt;
}
} // namespace

awaitable<bool> catch_up(space in) {
    auto const& context = in.body()->context();
    auto const poll = std::make_shared<heads_poll>(context.setup.chance->next());
    for (auto const began = context.now();;) {
        auto const found = poll->look(*in.body(), false);
        auto const waited = context.now() - began;
        if (found.ahead.empty() && (found.silent.empty() || waited >= 1s)) co_return true;
        if (waited >= 3s) co_return false;
        co_await pause(in, poll_pause(waited));
    }
}

awaitable<bool> level_with_all(space in) {
    auto& body = *in.body();
    auto const& context = body.context();
    if (!context.has_links) co_return context.setup.alone;
    if (!context.cluster.absent.empty()) co_return false;
    body.turns().try_seal();
    auto const level = co_await poll_until_had(in, named_entries(body.known(), body.known().applied()), true, 10s);
    co_return level&& has_all_nodes(context, *level);
}

awaitable<void> spread(space in) {
    auto& body = *in.body();
    body.turns().try_seal();
    id_vector const ours{{body.context().writer(), body.known().applied()[body.self()]}};
    if (!ours.front().number || !body.gossip().contact().links()) co_return;
    body.turns().hurry_copies(dot(body.self(), ours.front().number));
    co_await poll_until_had(in, ours, false, 1s);
}

} // namespace dunlin::rules
