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
#include "call.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

using service::verdict, service::write_action, service::write_request, service::write_result, service::write_results;

namespace {
using maybe_result = std::optional<std::string>;

attempt& attempt_of(transaction const& t) { return static_cast<attempt&>(*t.scope().transaction()); }

void change_copy(attempt::copy const& one, write_request const& r) {
    auto& o = one->get();
    bool const relies_on_tag = r.condition.if_match && !std::ranges::count(*r.condition.if_match, "*");
    service::apply_change(r, one.object, [&](operation change) {
        change.relies_on_tag = relies_on_tag;
        if (o.made_by()->members().empty() && !change.path.empty() &&
            is_guarded_in(one->kinds(), o.type()->name, change.path[0]))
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
        bytes += 64 + (o ? o->key.size() + o->made_by()->weigh(o->value()) : 0);
        all.push_back(std::move(done));
    }
    auto const& first = all.front();
    if (all.size() == 1 && first.is != verdict::made) co_return std::nullopt;
    bool const keeps_json =
        first.json && !rows.front().repeat.shows_current && first.json->size() < service::reply_keeper::body_max;
    co_return sharding::encoded(rows.front().repeat.change, first.existed, keeps_json ? *first.json : std::string());
}

awaitable<maybe_result> read_json(transaction t, query_scope const& in, write_request const& r, write_result& to) {
    auto* const one = co_await attempt_of(t).copy_of(in, r.type, r.declared, r.key);
    to.json = object_json((*one)->get());
    co_return std::string();
}

awaitable<maybe_result> change_each(transaction t, query_scope const& in, rules::transacted const& what,
                                    struct_ops const* declared) {
    for (auto const& key : what.keys) {
        auto* const one = co_await attempt_of(t).copy_of(in, what.type, declared, key);
        one->is_import = true;
        one->is_child = what.are_children;
        if (what.on_protected && one->object.exists()) try {
                co_await attempt_of(t).require_unprotected(*one);
                one->is_unprotected = true;
            } catch (boost::system::system_error const& e) {
                if (e.code() != node_errc::is_protected) throw;
                what.on_protected(subject_of(e));
                continue;
            }
        what.change({one->object, (*one)->kinds(), [&] { attempt_of(t).create(*one); }});
    }
    co_return std::string();
}

awaitable<maybe_result> write_and_count(query_builder of, write_request model, std::size_t& count) {
    count = co_await service::write_selected(std::move(of), std::move(model));
    co_return std::string();
}

/// The function of a `create` runs once, because it may move its arguments away. A retry repeats what it has done.
struct filled_once {
    rules::filler fill;
    std::shared_ptr<redo_step> done = std::make_shared<redo_step>();

    void operator()(pinned const& blank) const {
        auto& o = private_copy::of(blank).get();
        if (*done) return (*done)(o.value());
        fill(blank);
        *done = o.made_by()->redo(o.value());
    }
};

any_io_executor executor_of_node(query_scope const& in) {
    return rules::living_node(rules::space_beside(in))->context.executor;
}

awaitable<maybe_result> run_at_node(any_io_executor const& own, query_scope const& in, body f, maybe_result id,
                                    bool repeats_program = false) {
    auto* const start = repeats_program ? run_repeatable : run;
    auto running = start(in, std::move(f), std::move(id), std::chrono::seconds(10), false);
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
    for (auto& one : rows) {
        auto* const fill = std::get_if<rules::filler>(&one.change);
        if (fill && one.creates() && !fill->target<filled_once>()) *fill = filled_once{std::move(*fill)};
    }
    bool const repeats_program = r.is_of_program && r.action == write_action::update;
    write_results all;
    std::shared_ptr<attempt> last;
    auto const make = [&](transaction t) {
        if (!is_in_space) last = attempt_of(t).shared_from_this();
        return write_and_keep(std::move(t), in, rows, all);
    };
    maybe_result id;
    if (!r.repeat.key.empty()) id = to_hex(view_of(hash128(rules::name_of(in) + '\0' + r.repeat.key)));
    auto const kept = co_await run_at_node(given.executor(), in, make, id, repeats_program);
    if (kept) {
        auto const [change, existed, json] = sharding::decoded<std::string, bool, std::string>(*kept);
        all.assign(1, {change == r.repeat.change ? verdict::made : verdict::key_reused, existed,
                       r.action != write_action::erase});
        bool const shows = r.shows_json && all[0].is == verdict::made; // it may have been kept for another user
        if (shows && !r.repeat.shows_current && !json.empty()) all[0].json = json;
        auto const read = [&](transaction t) { return read_json(std::move(t), in, r, all[0]); };
        maybe_result const no_id;
        if (shows && r.repeat.shows_current) co_await run_at_node(given.executor(), in, read, no_id);
    }
    if (is_in_space && r.confirm != service::confirmation::readable) try {
            co_await reach_position(here, 0); // another holder may have served the transaction
            here.body()->turns().note_commit();
        } catch (boost::system::system_error const&) {} // the commit holds all the same
    for (std::size_t k = 0; k < all.size(); ++k) complete(all[k], rows[k], given, last.get());
    co_return all;
}
} // namespace

attempt::copy* attempt::own_ordinary(query_scope const& in, std::string const& type, std::string const& key) {
    auto const found = copies_.find(name_in(place_of(in), type, 'o', key));
    return found == copies_.end() || found->second->type.is_transactional ? nullptr : &found->second;
}

/// Nobody else can know its key, so it needs no check.
attempt::copy& attempt::add_ordinary(query_scope const& in, write_request const& r) {
    auto const& type = *r.declared;
    if (auto* const own = own_ordinary(in, r.type, r.key); own && r.action == write_action::update) return *own;
    if (r.action != write_action::create || !r.has_new_key || in.shards() || in.in().body() != main_.body())
        throw_bad_call(
            "a transaction cannot change the ordinary type '" + printable(r.type) +
            "', except to create an object in `main` without a key; declare that as transactional, change it "
            "afterwards, or push a job");
    auto const& known = main_.body()->type_of(type);
    auto const is_unfit = [](auto const& m) { return m.is_guarded() || m.type->kind()[0] == 'P'; };
    if (known.holds_rights || type.ephemeral_members() || type.converts_to_text() ||
        std::ranges::any_of(type.members(), is_unfit))
        throw_bad_call("a transaction cannot create an object of the ordinary type '" + printable(r.type) +
                       "', because that has a unique field, a cascade, a bounded counter, an ephemeral or a presence; "
                       "declare it as transactional, or create it afterwards");
    advance();
    return adopt(main_, r.type, &type, r.key, {});
}

awaitable<write_result> attempt::write(query_scope in, write_request r) {
    if (r.key.empty() && r.declared) {
        r.key = rules::new_key_for(*r.declared, main_.body()->context());
        r.has_new_key = true;
    }
    auto* found = r.declared && !r.declared->is_transactional() ? &add_ordinary(in, r) : nullptr;
    service::parse_change(r);
    if (auto* const given = std::get_if<service::draft>(&r.change)) {
        given->merges = false; // a transaction has no concurrent changes
        given->check(r.creates() ? &r.key : nullptr);
    }
    if (!erased_.empty()) co_await cascade();
    if (!found) found = co_await copy_of(in, r.type, r.declared, r.key);
    auto& one = *found;
    auto& o = one->get();
    write_result done{service::check_condition(r.condition, o),
                      o.shows() && r.condition.life.value_or(o.life()) == o.life()};
    done.exists = done.existed && (r.action != write_action::erase || done.is != verdict::made);
    if (done.is != verdict::made) co_return done;
    if (terms_.report || terms_.is_read_only) will_change(*one.operator->());
    if (done.existed && r.is_selected) {
        bool const is_selected = co_await r.is_selected(in.within(shared_from_this()), one.object);
        if (!is_selected) co_return write_result{verdict::no_match, false, true};
    }
    if (r.action == write_action::erase) {
        if (!done.existed) co_return done;
        co_await require_unprotected(one);
        one.is_unprotected = true;
        one.object.erase();
        co_return done;
    }
    if (!done.existed && !r.creates()) throw_not_found(r.type, r.key);

    auto const* const values = r.as<service::draft>();
    auto const undo = one->savepoint([values](struct_ops::member const& m) {
        auto const is_it = [&](auto const& given) {
            return given.first->offset == m.offset || given.first->form->ops->nested();
        };
        return !values || m.is_guarded() || std::ranges::any_of(values->fields, is_it);
    });
    if (r.creates() && (one->type.is_transactional || o.made_by()->has_lives())) create(one);
    std::string before_waits; // other calls of the transaction may change the object meanwhile
    try {
        auto const change = [&] { change_copy(one, r); };
        if (call_function && r.as<rules::filler>()) {
            auto calling = call_function(change);
            co_await std::move(calling);
        } else {
            change();
        }
        if (r.creates()) check_new_object(*o.made_by(), o.key, o.value(), &one->kinds());
        if (needs_guards(one)) {
            if (done.existed) before_waits = fingerprint(o);
            co_await check_guards(one);
        }
    } catch (...) {
        if (is_closed_) throw;
        undo && (before_waits.empty() || before_waits == fingerprint(o)) ? undo() : spoil(std::current_exception());
        throw;
    }
    if (auto& loops = (in.shards() ? main_ : in.in()).body()->context().loops;
        r.creates() && loops.may_have_some() && !one->before().shows())
        loops.note_created(in.storage().name(in), r.type, r.key);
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

awaitable<query_scope> service::with_all_commits(query_scope in, struct_ops const& type) {
    if (!in.needs_transaction(type) || transacting::executor_of_node(in) != in.executor()) co_return in;
    transacting::call one(in, std::nullopt, std::chrono::seconds(10), {});
    auto const position = co_await one.present_position();
    co_await transacting::at_position(in, position, type.name());
    co_return in;
}

/// In a transaction, the joins are resolved before the first change, and are checked like any read.
awaitable<std::optional<std::size_t>> service::write_selected_at_once(query_builder of, write_request model) {
    if (!of.scope().needs_transaction(of.type()) || is_tested_again(of)) co_return std::nullopt;
    std::size_t count = 0;
    auto const in = of.scope();
    auto const change_all = [&](transaction const& t) {
        of.move_to(in.within(t.scope().transaction()));
        return transacting::write_and_count(of, model, count);
    };
    try {
        co_await transacting::run_at_node(in.executor(), in, change_all, std::nullopt);
    } catch (boost::system::system_error const& e) {
        if (e.code() == node_errc::turn_too_large) co_return std::nullopt;
        throw;
    }
    co_return count;
}

/// The error for a commit that is too large does not say to which row it belongs.
awaitable<service::write_results> service::write_by_transaction(query_scope in, std::span<write_request> rows) {
    for (;; rows = rows.first(rows.size() / 2)) try {
            co_return co_await transacting::transact_some(in, rows);
        } catch (boost::system::system_error const& e) {
            if (rows.size() == 1 || e.code() != node_errc::turn_too_large) throw;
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
