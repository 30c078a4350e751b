#include "space.hpp"
#include "../net/explain.hpp"
#include "call/awaited.hpp"
#include "call/change_token.hpp"
#include "call/refusal.hpp"
#include "node/membership/space_keeper.hpp"
#include "node/node_body.hpp"
#include "service/joining.hpp"
#include "service/spawned_call.hpp"
#include "space/features/space_waits.hpp"
#include "space/listing.hpp"
#include "space/turns/atomic_now.hpp"
#include "transact/dropping.hpp"
#include <algorithm>
#include <boost/asio/post.hpp>

namespace dunlin {

std::string const& space::name() const { return body()->name(); }
any_io_executor space::executor() const { return body()->executor(); }
bool space::synced() const { return body()->synced(); }

receipt space::seal() const {
    body()->turns().seal_for_receipt();
    return {body_, body_->last_own_entry()};
}

/// Only threaded_node::run() can wait here. It gives up the lock meanwhile.
static void await_first_data(std::shared_ptr<space_body> const& body) {
    auto const* const wait = thread_check::blocking_wait;
    if (!wait || !body->context().threads().is_locked_by_program() || body->name().starts_with("dunlin")) return;
    if (!atomic_now && (body->waits().awaits_first_contact() || body->gossip().lacks_first_state())) (*wait)(body);
}

space::atomic_scope::atomic_scope(std::shared_ptr<space_body> const& b)
    : body_(b), is_inner_(atomic_now == &b->context() && b->turns().in_atomic()) {
    auto& turns = body_->turns();
    transaction_mark::refuse("atomic()");
    await_first_data(body_);
    if (!is_inner_) turns.begin_atomic();
    if (is_inner_ && !turns.nested) turns.nested = std::make_shared<outer_atomic>();
}

space::atomic_scope::~atomic_scope() {
    auto& turns = body_->turns();
    if (open_ && is_inner_ && turns.nested) turns.nested->is_spoiled = true;
    if (!open_ || is_inner_) return;
    if (turns.nested) std::exchange(turns.nested, {})->has_ended = true;
    turns.roll_back();
}

receipt space::atomic_scope::commit() {
    auto& turns = body_->turns();
    if (is_inner_ && !turns.nested) throw_bad_call("the atomic around this one has ended already");
    if (!is_inner_ && turns.nested && turns.nested->is_spoiled)
        throw_bad_call("a part of this atomic has failed, and cannot be undone alone, so nothing was changed; catch "
                       "its error outside of the outermost atomic");
    open_ = false;
    if (is_inner_) return {turns.nested, body_};
    auto const nested = std::exchange(turns.nested, {});
    if (nested) nested->has_ended = true;
    turns.commit_atomic();
    if (nested) nested->made = body_->last_own_entry();
    return {body_, body_->last_own_entry()};
}

void space::require_shard(struct_ops const& type) const {
    if (body()->context().setup.is_shard) return;
    throw_bad_call("the objects of '" + printable(type.name()) +
                   "' are in a sharded space, perhaps on other nodes; use get() and update(), or a shard function");
}
void space::refuse_in_transaction(struct_ops const& type) const {
    if (auto const* const mark = transaction_mark::now(); !mark || !mark->running->is_at_node_of(*this)) return;
    throw_bad_call("this call cannot be part of a transaction, which would not check what it reads of '" +
                   printable(type.name()) + "'; use get(), find() or a query");
}
void space::require_own(struct_ops const& type, pinned const& object) const {
    if (object.is_in_transaction()) return;
    if (auto const own = in_memory(type, object.key()); own.is_empty() || &object_in(own) != &object_in(object))
        throw_bad_call("update() takes an object of its own space, and no snapshot");
}
pinned space::in_memory(struct_ops const& type, std::string_view key) const {
    body()->require_key(type, key);
    if (body()->is_shut_out()) return {body_, nullptr};
    return {body_, body()->objects().local(body()->type_of(type), key)};
}
std::vector<pinned> space::find_all(struct_ops const& type, std::span<std::string const> keys) const {
    std::vector<pinned> all(keys.size());
    if (body()->is_shut_out()) return all;
    thread_check::scope const inside(body_->context().threads());
    auto& known = body_->type_of(type);
    for (std::size_t k = 0; k < keys.size(); ++k) {
        body_->require_key(type, keys[k]);
        body_->objects().look_ahead(known, keys, k);
        all[k] = {body_, body_->objects().local(known, keys[k])};
    }
    return all;
}
pinned space::load_now(struct_ops const& type, std::string const& key) const {
    body()->require_key(type, key);
    await_first_data(body_);
    if (!body_->synced()) {
        if (auto const lack = body_->waits().lack_of_data()) throw boost::system::system_error(lack);
        if (body_->context().state.is(start_stage::done) && body_->waits().awaits_first_contact() &&
            !name().starts_with("dunlin"))
            throw boost::system::system_error(reworded(
                node_errc::timed_out, "this node has not heard from its cluster since it has started, and open_now() "
                                      "cannot wait for that; await open() or get() of any object of the space first"));
    }
    return {body_, &body()->objects().open_now(body()->type_of(type), key)};
}
std::unique_ptr<object_watch> space::watching(struct_ops const& type, object_watch::when w) const {
    return std::make_unique<object_watch>(body_, nullptr, &body()->type_of(type), w);
}

/// Returns how long open() still waits for the cluster once the node has started. The time that the start took is
/// subtracted from `deadline`. But the result is at least half of `deadline`, because links are opened only after the
/// start and need time too.
static std::chrono::nanoseconds left_of(std::chrono::nanoseconds deadline, std::chrono::nanoseconds start_took) {
    return std::max(deadline - start_took, deadline / 2);
}

/// A coroutine that was spawned inside an atomic must not go on there, because its changes could be undone.
static bool may_open_at_once(space_body& body, std::weak_ptr<node_body> const& weak) {
    if (!body.context().state.is(start_stage::done) || !body.is_current()) return false;
    auto const node = weak.lock();
    return node && node->context.state.has_started() && !atomic_now && body.turns().may_seal();
}

space::opening::opening(space const& in, struct_ops const& type, std::string key, std::chrono::nanoseconds deadline,
                        bool is_of_program)
    : body_(in.body()), node_(in.node_), type_(&body_->type_of(type)), key_(std::move(key)), deadline_(deadline),
      may_join_(transaction_mark::now() && is_of_program) {
    body_->require_key(type, key_);
}

std::optional<pinned> space::opening::answer_now() const {
    auto* const o =
        !may_join_ && may_open_at_once(*body_, node_) ? body_->objects().open_at_once(*type_, key_) : nullptr;
    if (!o) return std::nullopt;
    return pinned(body_, o);
}

/// Starts the node, waits for the cluster, then opens the object. The deadline limits only the wait for the cluster.
/// It posts twice, so the turn ends, and its entry is sent, before the caller goes on.
call_start<pinned> space::opening::start() const {
    return [s = space(body_, node_), &t = *type_, key = key_, deadline = deadline_, may_join = may_join_](auto who) {
        if (auto const in = may_join ? service::joined(s, who->executor(), *t.ops, service::use::fetch) : s.scope();
            in.transaction()) {
            auto const open = [in, &t, key] { return in.transaction()->open_copy(in, *t.ops, key); };
            return service::spawned_call<pinned>(in.executor(), open)(std::move(who));
        }
        auto h = shared_handler_of(std::move(who), s.body_->executor());
        auto node = s.node_.lock();
        // A deadline of min() stands for options.sync_deadline. Other negative values mean 0.
        bool usual = deadline == std::chrono::nanoseconds::min();
        auto wait = usual && node ? node->context.sync_deadline() : std::max(deadline, std::chrono::nanoseconds(0));
        auto clock = node ? &node->context.seams.clock : nullptr; // the space keeps the clock alive
        auto asked = clock ? clock->steady_now() : std::chrono::nanoseconds(0);
        s.when_started([body = s.body_, &t, key, h, usual, most = wait, clock,
                        asked](boost::system::error_code failed) {
            if (failed) return std::move(*h)(failed, pinned());
            auto left = clock ? left_of(most, clock->steady_now() - asked) : most;
            boost::asio::post(body->executor(), [body, &t, key, h, usual, left, most] {
                // A deadline of 0 asks for what this node has, as local() does.
                bool const needs_data = usual || most.count() > 0;
                auto open = [body, &t, key, h, needs_data](boost::system::error_code) {
                    if (auto const lack = body->waits().lack_of_data(); lack && needs_data && !body->context().ended())
                        return std::move(*h)(lack, pinned());
                    auto const load = [body, &t, key, h](boost::system::error_code late) {
                        try {
                            if (!late && t.accepted != t.ops) body->admit(*t.ops); // the schema may have come meanwhile
                        } catch (boost::system::system_error const& e) { late = e.code(); }
                        if (late) return std::move(*h)(late, pinned());
                        body->open(t, key, [body, h](boost::system::error_code ec, object* o) {
                            std::move (*h)(ec, pinned(body, o));
                        });
                    };
                    needs_data && body->missing().are_any() ? body->missing().await(load) : load({});
                };
                if (body->synced()) return open({});
                usual ? body->waits().for_data(left, open) : body->waits().for_sync(left, open);
            });
        });
    };
}

/// Queues all loads at once, so that the storage thread is woken once for them.
template <class Done> static void open_together(std::shared_ptr<space_body> const& body, object_type& type,
                                                std::vector<std::string> keys, Done done) {
    struct answers {
        std::vector<pinned> objects;
        std::size_t missing;
        owned_error failure;
    };
    auto const all = std::make_shared<answers>(answers{std::vector<pinned>(keys.size()), keys.size(), {}});
    for (std::size_t k = 0; k < keys.size(); ++k)
        body->open(type, std::move(keys[k]), [body, all, k, done](boost::system::error_code ec, object* o) {
            all->objects[k] = pinned(body, o);
            if (!all->failure) all->failure = ec;
            if (!--all->missing) done(all->failure.code(), std::move(all->objects));
        });
}

awaitable<std::vector<pinned>> space::open_all(space in, struct_ops const& type, std::vector<std::string> keys) {
    auto const& body = in.body();
    auto& known = body->type_of(type);
    std::vector<pinned> all;
    all.reserve(keys.size());
    for (bool has_gone_on = false; all.size() < keys.size();) {
        auto const next = keys.begin() + std::ssize(all);
        body->objects().look_ahead(known, keys, all.size());
        auto* const o = may_open_at_once(*body, in.node_) ? body->objects().open_at_once(known, *next) : nullptr;
        if (o) {
            all.emplace_back(body, o);
            has_gone_on = true;
            continue;
        }
        if (std::exchange(has_gone_on, false)) { // perhaps only the time slice is used up
            co_await boost::asio::post(in.executor(), boost::asio::use_awaitable);
            continue;
        }
        auto const count = std::min(keys.size() - all.size(), body->context().setup.thresholds.opened_together);
        auto const load = [&](auto done) {
            in.when_synced([body, &known, some = std::vector(next, next + std::ptrdiff_t(count)), done](auto failed) {
                failed ? done(failed, std::vector<pinned>()) : open_together(body, known, some, done);
            });
        };
        auto loaded = co_await awaited<std::vector<pinned>>(load);
        std::ranges::move(loaded, std::back_inserter(all));
    }
    co_return all;
}

awaitable<std::vector<pinned>> space::open_for_program(space in, struct_ops const& type,
                                                       std::vector<std::string> keys) {
    for (auto const& key : keys) in.body()->require_key(type, key);
    auto scope = in.scope().of_program();
    if (service::may_join(scope)) co_await service::join(scope, type, service::use::fetch);
    if (!scope.transaction()) co_return co_await open_all(in, type, std::move(keys));
    std::vector<pinned> all(keys.size());
    for (std::size_t k = 0; k < keys.size(); ++k)
        all[k] = co_await scope.transaction()->open_copy(scope, type, keys[k]);
    co_return all;
}

call_start<listed_keys> space::listing(struct_ops const& type, page_cursor cursor, std::size_t limit) const {
    return call_with_callback<listed_keys>(
        executor(), [s = *this, &t = body()->type_of(type), cursor, limit](auto done) {
            s.when_synced([body = s.body_, &t, cursor, limit, done](boost::system::error_code failed) {
                failed ? done(failed, listed_keys({}, cursor)) : list_keys(*body, t, cursor.after, limit, done);
            });
        });
}

call_start<nothing> space::wait_ready() const {
    return [body = body()](auto who) { body->waits().for_room(handler_of(std::move(who), body->executor())); };
}

call_start<nothing> space::reaching(std::string token, std::chrono::nanoseconds deadline) const {
    auto change = token.empty() ? change_token() : change_token::read(token, name());
    return [s = *this, to = executor(), change, deadline](auto who) {
        if (!change) return refuse_call(to, handler_of(std::move(who), to), node_errc::bad_token);
        auto h = shared_handler_of(std::move(who), to);
        s.when_started([body = s.body_, to, change = *change, deadline, h](boost::system::error_code failed) {
            if (failed) return refuse_call(to, std::move(*h), failed);
            auto has_it = [&known = body->known(), change] { return known.covers(change.writer, change.number); };
            body->waits().for_entries(has_it, deadline, std::move(*h));
        });
    };
}

call_start<std::string> space::digesting() const {
    return call_with_callback<std::string>(executor(), [s = *this, body = body()](auto done) {
        s.when_started(
            [body, done](auto failed) { failed ? done(failed, std::string()) : digest_objects(body, done); });
    });
}

call_start<nothing> space::ending(std::optional<drop_options> drop) const {
    transaction_mark::refuse(drop ? "drop()" : "close()");
    if (name() == "main" || name() == "dunlin")
        throw_bad_call("the space " + name() + " cannot be closed or dropped, because every node holds it");
    return call_with_callback<nothing>(executor(), [s = *this, drop](auto done) {
        s.when_started([s, drop, answer = posted_to(s.executor(), done)](boost::system::error_code failed) {
            auto node = s.node_.lock();
            if (failed || !node) return answer(failed ? failed : node_errc::stopped);
            transacting::dropped_copy const known{s.body_->types().registry.has_transactional_lines(),
                                                  s.body_->synced()};
            boost::asio::post(node->context.executor, [weak = s.node_, body = s.body_, drop, known, answer] {
                auto alive = weak.lock();
                if (!alive) return answer(node_errc::stopped);
                if (!drop) return alive->spaces.end(body, drop, answer);
                if (drop->copies_left()) return alive->keeper.drop(body, *drop, answer);
                alive->context.tasks.spawn(transacting::drop_for_good(weak, body, *drop, known), answer);
            });
        });
    });
}

void space::when_started(std::function<void(boost::system::error_code)> then) const {
    auto node = node_.lock();
    auto to = body()->executor();
    if (!node) return boost::asio::post(to, [then = std::move(then)] { then(node_errc::stopped); });
    if (node->context.state.has_started() && body_->context().state.is(start_stage::done)) return then({});
    if (node->context.state.has_started()) return body_->waits().for_start(std::move(then));
    boost::asio::post(node->context.executor, [node, then = std::move(then), to] { node->start(posted_to(to, then)); });
}

void space::when_synced(std::function<void(boost::system::error_code)> then) const {
    auto node = node_.lock();
    auto wait = node ? node->context.sync_deadline() : std::chrono::nanoseconds(0);
    when_started([body = body(), wait, then = std::move(then)](boost::system::error_code failed) {
        if (failed) return then(failed);
        if (body->synced()) return body->missing().await(then);
        body->waits().for_data(wait, [then, weak = std::weak_ptr(body)](boost::system::error_code ec) {
            auto const alive = weak.lock();
            if (alive && alive->gossip().lacks_first_state()) return then(ec);
            if (alive && alive->is_shut_out()) return then(alive->context().ended());
            alive ? alive->missing().await(then) : then({});
        });
    });
}

} // namespace dunlin
