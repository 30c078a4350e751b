#include "places.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/gossip/rounds.hpp"
#include "../../call/awaited.hpp"
#include "../../call/change_token.hpp"
#include "../../decide/decisions_body.hpp"
#include "../../decide/node_decisions.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/sharded_spaces.hpp"
#include "../../space/features/cleanups.hpp"
#include "../../space/heads_poll.hpp"

namespace dunlin::rules {

std::shared_ptr<node_body> living_node(space const& in) {
    auto node = insider::node_of(in).lock();
    if (!node || !node->context.state.finishes_calls()) throw boost::system::system_error(node_errc::stopped);
    return node;
}

namespace {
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
        if (field.starts_with(cascade_lines(target)) && !(known && known->known)) found.undeclared.push_back(type);
        if (field == protect_line(target) && !(known && known->known)) found.undeclared_protector = type;
    });
    co_return found;
}

awaitable<bool> is_declared_in(space in, std::string type) {
    auto const* const found = in.body()->find_type(type);
    co_return found && found->known;
}

awaitable<std::vector<deciding::result>> ask_decider(space in, std::vector<deciding::request> all, instant deadline) {
    struct answers {
        std::vector<deciding::result> results;
        std::size_t count = 0;
        owned_error failure;
    };
    auto const body = living_node(in)->decisions.body();
    auto const got = std::make_shared<answers>();
    got->results.resize(all.size());
    auto const ask = [&](auto done) {
        auto const end = posted_to(body->context().setup.executor, done);
        for (std::size_t k = 0; k < all.size(); ++k)
            body->ask(std::move(all[k]), deadline, [got, k, end](boost::system::error_code ec, deciding::result one) {
                got->results[k] = std::move(one);
                if (ec) got->failure = ec;
                if (++got->count == got->results.size()) end(got->failure.code());
            });
    };
    if (!all.empty()) co_await awaited(ask);
    co_return std::move(got->results);
}

bool has_all_nodes(space_context const& context, std::set<node_id> const& some) {
    auto const has = [&](node_id const& n) { return n == context.setup.node || some.contains(n); };
    auto const& cluster = context.cluster;
    return cluster.is_known && std::ranges::all_of(cluster.members, has) && std::ranges::all_of(cluster.others, has);
}

std::size_t holders_in(space_context const& context) {
    return context.cluster.members.size() + !context.cluster.members.contains(context.setup.node);
}
} // namespace

awaitable<pinned> insider::open(space const& in, struct_ops const& type, std::string key) {
    return wait_unless_ready<pinned>(boost::asio::use_awaitable, space::opening(in, type, std::move(key)));
}

awaitable<held_object> held_object::open(space in, std::string type, std::string key) {
    if (!in.body()->is_current() || !in.body()->context().state.is(start_stage::done)) co_await service::ready(in);
    held_object made;
    made.body_ = in.body();
    made.type_ = &made.body_->types().registry.named(type);
    if (auto* const o = made.body_->objects().open_at_once(*made.type_, key)) {
        made.ref_ = any_ref(made.body_, *o);
        co_return made;
    }
    auto const load = [&](auto done) {
        made.body_->open(*made.type_, key, [body = made.body_, done](boost::system::error_code ec, object* o) {
            done(ec, o ? any_ref(body, *o) : any_ref());
        });
    };
    made.ref_ = co_await awaited<any_ref>(load);
    co_return made;
}

bool can_be_key(std::string const& key) { return !key.empty() && key.size() <= 512 && is_utf8(key); }

std::string given_key(std::string key) {
    if (key.empty()) throw boost::system::system_error(node_errc::bad_name, "an empty key");
    return key;
}

bool serves_at_once(space const& in) {
    auto const& context = in.body()->context();
    return in.body()->is_current() && !context.ended() && context.state.is(start_stage::done) &&
           !context.state.is_rebuilding();
}

// ---- scopes

std::vector<query_scope> all_scopes(node_body& node) {
    std::vector<query_scope> all;
    for (auto const& [name, body] : node.spaces.all())
        if (!name.starts_with("dunlin") && !node.spaces.is_shard(name))
            all.emplace_back(space(body, node.context.body));
    if (node.spaces.shard_executor)
        for (auto const& [name, keeper] : node.sharded_spaces().keepers())
            if (auto address = node.sharded_address(name)) all.emplace_back(std::move(address));
    return all;
}

awaitable<query_scope> scope_of(space in) {
    if (!in.body()->context().setup.is_shard) co_return query_scope(in);
    auto const find = [&](node_body& node) { return node.sharded_address(in.name().substr(0, in.name().rfind('#'))); };
    auto address = co_await on_node(in, find);
    if (!address) throw boost::system::system_error(node_errc::closed);
    co_return query_scope(std::move(address));
}

awaitable<std::vector<query_scope>> scopes_of_target(space in, std::string type) {
    space beside;
    auto const find = [&](node_body& node) {
        beside = unsharded_beside(in, node);
        std::vector<query_scope> found;
        each_sharded_type(node, [&](query_scope const& scope, struct_ops const& one) {
            if (one.name() == type) found.insert(found.begin(), scope);
        });
        return found;
    };
    auto found = co_await on_node(in, find);
    bool is_beside = found.empty();
    if (!is_beside) is_beside = co_await run_at(in, beside.executor(), is_declared_in(beside, type));
    if (is_beside) found.emplace(is_named(in) ? found.begin() : found.end(), beside);
    co_return found;
}

bool is_named(space const& in) { return in.name() != "main" && !in.body()->context().setup.is_shard; }

awaitable<bool> is_sharded_by_others(space in, std::string type) {
    auto const find = [&](node_body& node) {
        std::set<std::string> own;
        each_sharded_type(node, [&](query_scope const& scope, struct_ops const& one) {
            if (one.name() == type) own.insert(name_of(scope));
        });
        auto const declares = [&](auto const& record) {
            return record.first != node.file.id() && node.members.is_member(record.first) &&
                   ('\n' + record.second.fields).find('\n' + type + '\0') != std::string::npos;
        };
        return std::ranges::any_of(node.members.catalog().all(), [&](auto const& sharded) {
            return !own.contains(sharded.first) && sharded.second.has_data() &&
                   std::ranges::any_of(sharded.second.of_nodes, declares);
        });
    };
    co_return co_await on_node(in, find);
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

awaitable<index_page> read_exactly(query_body of) {
    if (auto page = of.answer_now(); page && page->exact) co_return std::move(*page);
    auto reading =
        wait_for<void(boost::system::error_code, index_page)>(boost::asio::use_awaitable, of.reading_exactly());
    co_return co_await std::move(reading);
}

awaitable<std::vector<std::string>> keys_with(scoped_field where, std::string value, std::size_t limit,
                                              std::string after) {
    auto const sortable = sortable_value(where.kind(), std::move(value));
    conditions equal;
    equal.add_equal(where.indexed(), sortable);
    auto plan = equal.plan();
    plan.range.limit = limit;
    plan.range.wants_total = false;
    if (!after.empty()) plan.set_after(std::move(after), sortable);
    query_body asked(where.in, *where.type, std::move(plan));
    auto page = co_await read_exactly(std::move(asked));
    std::vector<std::string> keys;
    keys.reserve(page.rows.size());
    for (auto& row : page.rows) keys.push_back(std::move(row.key));
    co_return keys;
}

awaitable<deciding::result> decide(space in, deciding::request what, instant deadline) {
    std::vector<deciding::request> const one(1, what);
    auto answers = co_await decide_all(in, one, deadline);
    co_return std::move(answers.front());
}

awaitable<std::vector<deciding::result>> decide_all(space const& in, std::vector<deciding::request> all,
                                                    instant deadline) {
    return run_at(in, living_node(in)->context.executor, ask_decider(in, std::move(all), deadline));
}

void decide_later(space const& in, deciding::request what) {
    what.timing = deciding::timing::late;
    auto const ask = [weak = insider::node_of(in), what = std::move(what)] {
        if (auto const node = weak.lock(); node && !node->context.state.has_ended())
            node->decisions.body()->ask_until_answered(what, [](deciding::result const&) {});
    };
    auto const there = living_node(in)->context.executor;
    there == in.executor() ? ask() : boost::asio::post(there, ask);
}

bool may_have_peers(space const& in) {
    return !living_node(in)->context.is_unlinked() || holders_in(in.body()->context()) > 1;
}

awaitable<void> require_first_data(space in) {
    auto& body = *in.body();
    if (in.synced() || !is_named(in) || !body.context().state.is(start_stage::done) || body.machine().counted().empty())
        co_return;
    auto const is_awaited = [&](node_body& node) {
        return !node.file.store() || node.spaces.first_syncs().is_awaited(in.name());
    };
    bool const is_new = co_await on_node(in, is_awaited);
    if (!is_new) co_return;
    throw boost::system::system_error(
        reworded(node_errc::timed_out, "this node has never received the data of the space '" + printable(in.name()) +
                                           "', so the object may exist; try again when one of its other holders runs "
                                           "and has it open"));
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

awaitable<void> await_roster(space in) {
    auto const& context = in.body()->context();
    for (auto time = std::chrono::microseconds(100);
         time < std::chrono::seconds(2) && context.setup.alone && !context.cluster.is_known; time += time / 4)
        co_await pause(in, time / 4);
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
        auto const found = poll->look(*in.body());
        bool const is_answered = needs_theirs ? found.silent.empty() && found.ahead.empty() : !found.awaits_answer;
        if (is_answered && poll->all_had(entries))
            co_return found.silent.empty() ? std::optional(found.level) : std::nullopt;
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
        auto const found = poll->look(*in.body());
        auto const waited = context.now() - began;
        if (found.ahead.empty() && (!found.awaits_answer || waited >= 1s)) co_return true;
        if (waited >= 3s) co_return false;
        co_await pause(in, poll_pause(waited));
    }
}

awaitable<bool> catch_up_with_all(space in, std::vector<std::string> away) {
    auto const& context = in.body()->context();
    auto const& cluster = context.cluster;
    if (!cluster.is_known && !context.has_links && !context.setup.alone) co_return false;
    auto const is_needed = [&](node_id const& n) {
        return n != context.setup.node && !std::ranges::count(away, hex_of(n));
    };
    auto const poll = std::make_shared<heads_poll>(context.setup.chance->next());
    for (auto const began = context.now();;) {
        auto const waited = context.now() - began;
        if (waited >= 3s || std::ranges::any_of(cluster.absent, is_needed)) co_return false;
        if (context.setup.is_shard && 2 * cluster.absent.size() >= holders_in(context)) co_return false;
        auto const found = poll->look(*in.body());
        auto const is_missing = [&](node_id const& n) { return is_needed(n) && !found.level.contains(n); };
        if (cluster.is_known && found.ahead.empty() && found.silent.empty() &&
            std::ranges::none_of(cluster.members, is_missing))
            co_return true;
        co_await pause(in, poll_pause(waited));
    }
}

awaitable<bool> level_with_all(space in, std::chrono::seconds patience) {
    auto& body = *in.body();
    auto const& context = body.context();
    if (!context.cluster.absent.empty()) co_return false;
    if (!context.has_links) co_return body.features().cleanups.is_alone() || has_all_nodes(context, {});
    body.turns().try_seal();
    auto const level = co_await poll_until_had(in, named_entries(body.known(), body.known().applied()), true, patience);
    co_return level&& has_all_nodes(context, *level);
}

/// Otherwise a new holder could be missing in the members of a space.
static awaitable<bool> catch_up_with_roster(space in) {
    auto const& spaces = living_node(in)->spaces.all();
    if (auto const it = spaces.find("dunlin"); it != spaces.end()) {
        space const roster(it->second, insider::node_of(in));
        bool const is_level = co_await catch_up(roster);
        if (!is_level) co_return false;
        for (int tries = 0; tries < 50 && !living_node(in)->parts.knows_holders(); ++tries)
            co_await pause(roster, 10ms);
    }
    co_return living_node(in)->parts.knows_holders();
}

awaitable<bool> level_with_holders(space in, std::chrono::seconds patience) {
    auto const of_node = living_node(in)->context.executor;
    bool const knows_holders = co_await run_on(of_node, catch_up_with_roster(in));
    if (!knows_holders) co_return false;
    co_return co_await level_with_all(in, patience);
}

awaitable<bool> is_lost(space in, std::string token) {
    auto& body = *in.body();
    auto const entry = change_token::read(token, in.name()); // nothing if the count of shards has changed
    auto const has_it = [&] { return entry && body.known().covers(entry->writer, entry->number); };
    if (has_it()) co_return false;
    if (auto const& removed = body.runs().removed(); entry && removed.has(entry->writer.node)) {
        if (!removed.is_closed(entry->writer.node)) co_return false;
        if (removed.most_of(entry->writer) < entry->number) co_return true;
    }
    auto const of_node = living_node(in)->context.executor;
    bool const knows_holders = co_await run_on(of_node, catch_up_with_roster(in));
    if (!knows_holders || (entry && body.context().cluster.absent_anywhere.contains(entry->writer.node)))
        co_return false;
    bool const is_level = co_await level_with_all(in, 2s);
    co_return is_level && !has_it();
}

awaitable<void> spread_to_half(space in) {
    auto& body = *in.body();
    auto const& context = body.context();
    auto const last = body.last_own_entry();
    if (!last || holders_in(context) <= 2) co_return;
    body.turns().hurry_copies(last);
    for (auto const began = context.now(); context.now() - began < 5s;) {
        if (2 * (body.machine().copies(context.writer(), last.number()) + body.file().exists()) >= holders_in(context))
            co_return;
        co_await pause(in, poll_pause(context.now() - began));
    }
    throw boost::system::system_error(
        reworded(node_errc::timed_out, "the object has got another parent, but too few holders of its shard know that; "
                                       "do not erase the old parent before they are back"));
}

awaitable<bool> spread(space in) {
    auto& body = *in.body();
    body.turns().try_seal();
    auto const last = body.known().applied()[body.self()];
    if (last && body.gossip().contact().links()) body.turns().hurry_copies(dot(body.self(), last));
    co_return co_await spread(in, body.context().writer(), last);
}

awaitable<bool> spread(space in, writer_id writer, std::uint64_t number) {
    if (!number || !in.body()->gossip().contact().links()) co_return true;
    id_vector const entries{{writer, number}};
    auto const level = co_await poll_until_had(in, entries, false, 1s);
    co_return level.has_value();
}

} // namespace dunlin::rules
