// Requests: write requests, imports, cascades and expiries of transactional objects. Outside of a transaction, each
// becomes one.
#include "../../crdt/bytes/digits.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../../crdt/type/description.hpp"
#include "../../net/explain.hpp"
#include "../node/node_body.hpp"
#include "../service/in_space/kept_reply.hpp"
#include "../service/in_space/space_place.hpp"
#include "../transaction.hpp"
#include "attempt.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

using service::verdict, service::write_action, service::write_request, service::write_result;

namespace {
using maybe_result = std::optional<std::string>;

attempt& attempt_of(transaction const& t) { return static_cast<attempt&>(*t.scope().transaction()); }

void change_copy(attempt::copy const& one, write_request const& r) {
    auto& o = one->get();
    boost::system::error_code no_json;
    auto const words = r.words.empty() ? boost::json::value() : parse_json(r.words, no_json);
    service::apply_all(
        r.operations.empty() ? r.checked : read_operations(r.operations), words, [&](operation const& change) {
            if (o.made_by->members().empty() && !change.path.empty() &&
                is_guarded_in(one->kinds(), o.type->name, change.path[0]))
                throw_bad_call("the field " + printable(change.path[0]) +
                               " is unique or has a cascade; set it at a node whose program has the type");
            dunlin::apply(o.fields(), o.value(), change, &one->kinds());
        });
    if (r.values) r.values->write_to(one.object);
    if (r.function) r.function(one.object);
}

awaitable<maybe_result> write_and_keep(transaction t, query_scope const& in, write_request const& r,
                                       write_result& done) {
    done = co_await attempt_of(t).write(in, r);
    if (done.is != verdict::made) co_return std::nullopt;
    bool const keeps_json = done.json && done.json->size() < service::reply_keeper::body_max;
    co_return sharding::encoded(r.repeat.change, done.existed, keeps_json ? *done.json : std::string());
}

awaitable<maybe_result> change_each(transaction t, query_scope const& in, rules::transacted const& what,
                                    struct_ops const* declared) {
    for (auto const& key : what.keys) {
        auto* const one = co_await attempt_of(t).copy_of(in, what.type, declared, key);
        one->is_import = true;
        one->is_child = what.are_children;
        what.change({one->object, (*one)->kinds(), [&] { attempt_of(t).create(*one); }});
    }
    co_return std::string();
}

any_io_executor executor_of_node(query_scope const& in) {
    return rules::living_node(rules::space_beside(in))->context.executor;
}

awaitable<maybe_result> run_at_node(any_io_executor const& own, query_scope const& in, body f, maybe_result id) {
    auto running = run(in, std::move(f), std::move(id), std::chrono::seconds(10));
    return executor_of_node(in) == own ? std::move(running) : run_on(executor_of_node(in), std::move(running));
}
} // namespace

awaitable<write_result> attempt::write(query_scope in, write_request r) {
    if (r.declared && !r.declared->is_transactional())
        throw_bad_call("a transaction cannot change the ordinary type '" + printable(r.type) +
                       "'; declare that as transactional, change it afterwards, or push a job");
    if (r.key.empty() && r.declared) r.key = rules::new_key_for(*r.declared, main_.body()->context());
    if (r.values) r.values->check(r.creates() ? &r.key : nullptr);
    co_await cascade();
    auto* const found = co_await copy_of(in, r.type, r.declared, r.key);
    auto& one = *found;
    auto& o = one->get();
    write_result done{service::check_condition(r.condition, o),
                      o.shows() && r.condition.life.value_or(o.life()) == o.life()};
    done.exists = done.existed && (r.action != write_action::erase || done.is != verdict::made);
    if (done.is != verdict::made) co_return done;
    if (r.action == write_action::erase) {
        if (done.existed) one.object.erase();
        co_return done;
    }
    if (!done.existed && !r.creates()) throw_not_found(r.type, r.key);

    bool const can_undo = !one->is_dirty();
    auto const checked = one.checked;
    if (r.creates()) create(one);
    undo_log changes;
    one->set_undo(&changes);
    try {
        change_copy(one, r);
        if (r.creates()) check_new_object(*o.made_by, o.key, o.value(), &one->kinds());
        co_await check_guards(one);
    } catch (...) {
        one->set_undo(nullptr);
        if (!can_undo) spoil(std::current_exception());
        for (; can_undo && one->is_dirty() && !changes.empty(); changes.pop_back()) changes.back()->undo();
        if (can_undo) o.made_by->rollback(o.value());
        one.checked = checked;
        throw;
    }
    one->set_undo(nullptr);
    done.exists = o.shows();
    done.object = one.object;
    if (r.shows_json) done.json = object_json(o);
    co_return done;
}

} // namespace dunlin::transacting

namespace dunlin {

awaitable<service::write_result> service::write_by_transaction(query_scope in, write_request r) {
    auto const own = in.executor();
    auto const here = in.in();
    bool const is_in_space = !in.shards();
    if (is_in_space) in = co_await rules::scope_of(here);
    if (is_in_space && r.declared) here.body()->type_of(*r.declared);
    write_result done;
    std::shared_ptr<transacting::attempt> last;
    auto const make = [&](transaction t) {
        if (!is_in_space) last = transacting::attempt_of(t).shared_from_this();
        return transacting::write_and_keep(std::move(t), in, r, done);
    };
    std::optional<std::string> id;
    if (!r.repeat.key.empty()) id = to_hex(view_of(hash128(rules::name_of(in) + '\0' + r.repeat.key)));
    auto const kept = co_await transacting::run_at_node(own, in, make, id);
    if (kept) {
        auto const [change, existed, json] = sharding::decoded<std::string, bool, std::string>(*kept);
        done = {change == r.repeat.change ? verdict::made : verdict::key_reused, existed,
                r.action != write_action::erase};
        if (!json.empty() && done.is == verdict::made) done.json = json;
    }
    auto const copy = std::exchange(done.object, {});
    for (auto const& one : last ? last->shard_changes : decltype(last->shard_changes)())
        if (auto const& shards = *in.shards();
            one.sharded_space == shards.name &&
            sharding::shard_of(shards, one.key) == sharding::shard_of(shards, copy.is_empty() ? r.key : copy.key()))
            done.token = one.token;
    if (is_in_space && r.confirm != confirmation::readable) try {
            co_await transacting::reach_position(here, 0); // another holder may have served the transaction
            here.body()->turns().note_commit();
        } catch (boost::system::system_error const&) {} // the commit holds all the same
    if (!r.declared || copy.is_empty()) co_return done;
    done.object = copy.exists() ? copy.frozen() : copy;
    if (auto live = is_in_space ? rules::get_at_once(here, *r.declared, copy.key()) : pinned(); !live.is_empty())
        done.object = std::move(live).tied(copy.life());
    co_return done;
}

awaitable<void> rules::transact(space here, transacted what) {
    auto const* const ops = here.body()->types().registry.named(what.type).ops;
    auto const in = co_await scope_of(here);
    auto const make = [&](transaction t) {
        return transacting::change_each(std::move(t), in, what, ops->is_transactional() ? ops : nullptr);
    };
    std::optional<std::string> const no_id;
    co_await transacting::run_at_node(here.executor(), in, make, no_id);
}

awaitable<void> rules::forget_results(space main) {
    using transacting::kept_result;
    constexpr std::size_t at_once = 256;
    service::keys_request next{public_name<kept_result>(), {}, {}, false, at_once};
    if (!main.body()->types().registry.kinds().knows(next.type)) co_return;
    main.body()->type_of(struct_of<kept_result>(), true);
    auto const forget = [](transacted::target const& one) {
        ref<kept_result> const kept{pinned(one.object)};
        if (!kept.exists() || kept->bytes.value().empty()) return;
        kept->bytes = "";
        kept->is_purged = true;
    };
    for (;;) {
        auto const page = co_await service::in_space::keys(main, next);
        transacted const some{next.type, page.keys, forget};
        if (!page.keys.empty()) co_await transact(main, some);
        if (!page.has_more) co_return;
        next.after = page.keys.back();
    }
}

} // namespace dunlin
