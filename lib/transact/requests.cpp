// Requests: write requests, imports, cascades and expiries of transactional objects. Outside of a transaction, each
// becomes one.
#include "../../crdt/bytes/digits.hpp"
#include "../../crdt/type/description.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../node/node_body.hpp"
#include "../service/in_space/kept_reply.hpp"
#include "../service/in_space/space_place.hpp"
#include "../transaction.hpp"
#include "attempt.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

using service::verdict, service::write_action, service::write_request, service::write_result, service::write_results;

namespace {
using maybe_result = std::optional<std::string>;

attempt& attempt_of(transaction const& t) { return static_cast<attempt&>(*t.scope().transaction()); }

void change_copy(attempt::copy const& one, write_request const& r) {
    auto& o = one->get();
    service::apply_change(r, one.object, [&](operation const& change) {
        if (o.made_by->members().empty() && !change.path.empty() &&
            is_guarded_in(one->kinds(), o.type->name, change.path[0]))
            throw_bad_call("the field " + printable(change.path[0]) +
                           " is unique or has a cascade; set it at a node whose program has the type");
        dunlin::apply(o.fields(), o.value(), change, &one->kinds());
    });
}

/// It leaves a later request that fails to the next transaction. So it does with those that might not fit into the
/// commit, because their functions would then have to run again.
awaitable<maybe_result> write_and_keep(transaction t, query_scope const& in, std::span<write_request> rows,
                                       write_results& all) {
    constexpr std::size_t bytes_max = 64 << 10;
    all.clear();
    for (std::size_t bytes = 0; all.size() < rows.size() && bytes < bytes_max;) {
        auto done = co_await service::with_failure(attempt_of(t).write(in, rows[all.size()]));
        if (done.failure && all.empty()) std::rethrow_exception(done.failure);
        if (done.failure) break;
        auto const* const o = done.object.is_empty() ? nullptr : &object_in(done.object);
        bytes += 64 + (o ? o->key.size() + o->made_by->weigh(o->value()) : 0);
        all.push_back(std::move(done));
    }
    auto const& first = all.front();
    if (all.size() == 1 && first.is != verdict::made) co_return std::nullopt;
    bool const keeps_json = first.json && first.json->size() < service::reply_keeper::body_max;
    co_return sharding::encoded(rows.front().repeat.change, first.existed, keeps_json ? *first.json : std::string());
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

/// Replaces the private copy by the live object, or by a snapshot. A write to a shard also gets its token.
void complete(write_result& done, write_request const& r, query_scope const& in, attempt const* committed) {
    auto const copy = std::exchange(done.object, {});
    auto const& key = copy.is_empty() ? r.key : copy.key();
    for (auto const& one : committed ? std::span(committed->shard_changes) : std::span<attempt::shard_change const>())
        if (one.sharded_space == rules::name_of(in) &&
            in.storage().space_of(in, one.key) == in.storage().space_of(in, key))
            done.token = one.token;
    if (!r.declared || copy.is_empty()) return;
    done.object = copy.exists() ? copy.frozen() : copy;
    if (auto live = in.shards() ? pinned() : rules::get_at_once(in.in(), *r.declared, key); !live.is_empty())
        done.object = std::move(live).tied(copy.life());
}

awaitable<write_results> transact_some(query_scope given, std::span<write_request> rows) {
    auto const& r = rows.front();
    auto const& here = given.in();
    bool const is_in_space = !given.shards();
    auto in = given;
    if (is_in_space) in = co_await rules::scope_of(here);
    if (is_in_space && r.declared) here.body()->type_of(*r.declared);
    write_results all;
    std::shared_ptr<attempt> last;
    auto const make = [&](transaction t) {
        if (!is_in_space) last = attempt_of(t).shared_from_this();
        return write_and_keep(std::move(t), in, rows, all);
    };
    maybe_result id;
    if (!r.repeat.key.empty()) id = to_hex(view_of(hash128(rules::name_of(in) + '\0' + r.repeat.key)));
    auto const kept = co_await run_at_node(given.executor(), in, make, id);
    if (kept) {
        auto const [change, existed, json] = sharding::decoded<std::string, bool, std::string>(*kept);
        all.assign(1, {change == r.repeat.change ? verdict::made : verdict::key_reused, existed,
                       r.action != write_action::erase});
        if (!json.empty() && all[0].is == verdict::made) all[0].json = json;
    }
    if (is_in_space && r.confirm != service::confirmation::readable) try {
            co_await reach_position(here, 0); // another holder may have served the transaction
            here.body()->turns().note_commit();
        } catch (boost::system::system_error const&) {} // the commit holds all the same
    for (std::size_t k = 0; k < all.size(); ++k) complete(all[k], rows[k], given, last.get());
    co_return all;
}
} // namespace

awaitable<write_result> attempt::write(query_scope in, write_request r) {
    if (r.declared && !r.declared->is_transactional())
        throw_bad_call("a transaction cannot change the ordinary type '" + printable(r.type) +
                       "'; declare that as transactional, change it afterwards, or push a job");
    if (r.key.empty() && r.declared) r.key = rules::new_key_for(*r.declared, main_.body()->context());
    service::parse_change(r);
    if (auto const* const values = r.as<service::draft>()) values->check(r.creates() ? &r.key : nullptr);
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
    auto all = co_await transacting::transact_some(in, std::span(&r, 1));
    co_return std::move(all.front());
}

/// Cascades run late, so their errors do not say to which row they belong.
awaitable<service::write_results> service::write_by_transaction(query_scope in, std::span<write_request> rows) {
    for (;; rows = rows.first(rows.size() / 2)) try {
            co_return co_await transacting::transact_some(in, rows);
        } catch (boost::system::system_error const& e) {
            if (rows.size() == 1 || (e.code() != node_errc::turn_too_large && e.code() != node_errc::is_protected))
                throw;
        }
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
