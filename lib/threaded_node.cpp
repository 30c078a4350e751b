#include "threaded_node.hpp"
#include "../net/explain.hpp"
#include "call/context_watch.hpp"
#include "node/node_body.hpp"
#include "service/rules/places.hpp"
#include "space/space_body.hpp"
#include "threads/node_thread.hpp"
#include "transact/call.hpp"

namespace dunlin {

using blocking::node_thread;
using boost::asio::use_awaitable;

namespace {
/// Empty if open() would wait.
pinned object_at_hand(space const& in, struct_ops const& type, std::string_view key) {
    auto& body = *in.body();
    if (auto const why = body.context().ended()) throw boost::system::system_error(why);
    if (!body.synced()) return {};
    std::string const name(key);
    return {in.body(), body.objects().open_at_once(body.type_of(type), name, false)};
}

/// Inside an atomic: the live object, or nothing.
pinned existing(space const& in, struct_ops const& type, char const* home, std::string_view key) {
    if (home) in.require_shard(type);
    std::string const name(key);
    auto object = rules::can_be_key(name) ? rules::insider::open_now(in, type, name) : pinned();
    return !object.is_empty() && object.exists() ? std::move(object).tied() : pinned();
}

bool is_another_life(pinned const& object, std::optional<std::uint64_t> life) {
    return object.is_empty() || (life && object.life() != life);
}

/// The caller keeps its function, so that the captures are destroyed without the lock. They may call the node.
rules::filler lent(rules::filler const& f) {
    return [&f](pinned const& object) { f(object); };
}

void freeze_one(pinned* object) { blocking::freeze(*object); }

/// A function that switches a flag off may return its new value, and one that gives up may mean to undo its changes.
[[noreturn]] void refuse_false_after_changes(struct_ops const& type, std::string_view key) {
    throw_bad_call("the function of change() has returned false after it has changed " + printable(type.name()) + " '" +
                   printable(key) +
                   "'. To keep the changes, return dunlin::keep_changes(false); to undo them, throw, or use update()");
}

bool has_changes(turn const& changed) {
    for (std::size_t k = 0; k < changed.size(); ++k)
        if (!changed[k].was_only_looked_at()) return true;
    return false;
}

bool would_wait_for_itself() {
    return thread_check::held || blocking::worker_pool::is_here() || node_thread::runs_plain_function();
}

void destroy(node_thread* one) {
    if (one->is_forked() || would_wait_for_itself()) return keep_until_exit(one);
    delete one;
}
} // namespace

threaded_node::threaded_node(options const& o, std::function<void(node&)> const& prepare)
    : node_(new node_thread(o), destroy) {
    if (prepare) node_->call(prepare);
    node_->wait([](node& n) { return n.start(use_awaitable); });
}

threaded_node::~threaded_node() {
    if (node_->is_forked()) return; // all belongs to the parent
    try {
        stop();
    } catch (std::exception const& e) {
        log_to_standard_error(severity::error, "a node could not stop, and its last changes may be lost",
                              {{"error", e.what()}});
    }
}

blocking::link threaded_node::link() const { return blocking::link(node_); }
void threaded_node::refuse_in_transaction(char const* call) const { node_->refuse_in_transaction(call); }

query_scope threaded_node::scope_for(char const* home) const {
    auto in = node_->main().scope();
    if (home) node_->locked([&] { in = in.at_home(home); });
    return in;
}

// ---- objects

pinned threaded_node::fetch(named_type type, std::string_view key, bool needed) const {
    auto& at = *node_;
    auto const checked = [&](pinned found) {
        if (needed && found.is_empty()) throw_not_found(type.ops.name(), std::string(key));
        return found;
    };
    if (at.is_in_atomic()) return checked(existing(at.main(), type.ops, type.home, key));
    if (!type.home && !at.transaction()) {
        node_thread::access const locked(at, true);
        if (auto const object = object_at_hand(at.main(), type.ops, key); !object.is_empty())
            return checked(snapshot_or_nothing(object));
    }
    auto const finding = [&] {
        return rules::unless_missing(rules::get(in_transaction(at, scope_for(type.home)), type.ops, std::string(key)));
    };
    return checked(at.result(finding, freeze_one));
}

pinned threaded_node::fetch(named_type type, std::size_t offset, std::string value, bool needed) const {
    auto const finding = [&] {
        auto getting = rules::get(in_transaction(*node_, scope_for(type.home)), type.ops,
                                  type.ops.at_offset(offset).name, std::move(value));
        return needed ? std::move(getting) : rules::unless_missing(std::move(getting));
    };
    return node_->result(finding, freeze_one);
}

std::vector<pinned> threaded_node::load(named_type type, std::vector<std::string> keys) const {
    if (!node_->is_in_atomic())
        return node_->result(
            [&] { return rules::load(in_transaction(*node_, scope_for(type.home)), type.ops, std::move(keys)); });
    std::vector<pinned> all;
    all.reserve(keys.size());
    for (auto const& key : keys) all.push_back(fetch(type, key, false));
    return all;
}

std::size_t threaded_node::backfill(named_type type, std::string field) const {
    refuse_in_transaction("backfill()");
    return node_->result([&] { return rules::backfill(scope_for(type.home), type.ops, std::move(field)); });
}

pinned threaded_node::create(named_type type, std::string key, rules::filler fill) const {
    auto& at = *node_;
    auto const creating = [&] {
        return rules::create(in_transaction(at, scope_for(type.home)), type.ops, std::move(key), lent(fill));
    };
    if (!at.is_in_atomic()) return at.result(creating, freeze_one, {.is_change = true});
    return create_now(type, key, fill, false);
}

pinned threaded_node::create_now(named_type type, std::string const& key, rules::filler const& fill,
                                 bool may_exist) const {
    auto& at = *node_;
    if (!at.is_in_atomic())
        throw_bad_call("get_or_create_now() is for an atomic; outside, use all<T>().get_or_create()");
    if (auto found = existing(at.main(), type.ops, type.home, key); may_exist && !found.is_empty()) return found;
    pinned made;
    try {
        at.main().atomic([&] { made = rules::create_now(at.main(), type.ops, key, fill, {.shares_life = may_exist}); });
    } catch (rules::declined const&) { return {}; }
    return made;
}

pinned threaded_node::update(named_type type, std::string_view key, rules::filler f,
                             std::optional<std::uint64_t> life) const {
    auto& at = *node_;
    auto const updating = [&] {
        return rules::update(in_transaction(at, scope_for(type.home)), type.ops, std::string(key), lent(f),
                             {.life = life});
    };
    if (!at.is_in_atomic()) return at.result(updating, freeze_one, {.is_change = true});
    auto object = existing(at.main(), type.ops, type.home, key);
    if (is_another_life(object, life)) throw_not_found(type.ops.name(), std::string(key));
    try {
        at.main().atomic([&] { f(object); });
    } catch (rules::declined const&) { return {}; }
    return object;
}

bool threaded_node::erase(named_type type, std::string_view key, std::optional<std::uint64_t> life) const {
    auto& at = *node_;
    auto const erasing = [&] {
        return rules::erase(in_transaction(at, scope_for(type.home)), type.ops, std::string(key), {.life = life});
    };
    if (!at.is_in_atomic()) return at.result(erasing, std::identity(), {.is_change = true});
    auto const object = existing(at.main(), type.ops, type.home, key);
    if (is_another_life(object, life)) return false;
    object.erase();
    return true;
}

void threaded_node::change(struct_ops const& type, std::string_view key, function_view<bool(pinned const&)> f,
                           bool returns_bool, function_view<void()> after) const {
    auto& at = *node_;
    auto const& main = at.main();
    if (at.is_in_atomic()) { // after a false, that one cannot commit
        auto const object = rules::insider::open_now(main, type, std::string(key));
        return void(main.atomic([&] { return f(object); }));
    }
    if (at.transaction()) {
        auto const content = [&](pinned const& copy) {
            if (!returns_bool) return std::string();
            thread_check::borrowed_lock const for_schema(*at.threads());
            return transacting::fingerprint(object_in(copy));
        };
        auto const on_copy = [&](pinned const& copy) {
            auto const before = content(copy);
            if (!f(copy) && content(copy) != before) refuse_false_after_changes(type, key);
        };
        update({type, nullptr}, key, on_copy, {});
        return;
    }
    auto const make = [&](pinned const& object) {
        main.atomic([&] {
            if (!f(object) && has_changes(main.body()->turns().changed())) refuse_false_after_changes(type, key);
        });
    };
    {
        node_thread::access const locked(at, true);
        if (auto const object = object_at_hand(main, type, key); !object.is_empty() && !main.body()->overloaded()) {
            at.keep([&] { make(object); });
            return after();
        }
    }
    node_thread::busy const until_its_end(at);
    auto const object = at.result([&] { return rules::insider::open(main, type, std::string(key)); });
    at.with_room([&] {
        at.keep([&] { make(object); });
        after();
    });
}

void threaded_node::atomic(function_view<bool()> f, function_view<void()> after) const {
    auto& at = *node_;
    auto const& main = at.main();
    if (at.is_in_atomic()) return void(main.atomic(f));
    if (at.transaction()) throw_bad_call("a transaction is atomic already, so call the function without atomic()");
    node_thread::busy const until_its_end(at);
    bool is_ready = false;
    auto const make = [&] {
        is_ready = is_ready || rules::serves_at_once(main);
        if (!is_ready) return;
        at.keep([&] { main.atomic(f); });
        after();
    };
    at.with_room(make);
    if (std::exchange(is_ready, true)) return;
    at.wait([&](node&) { return service::ready(main); });
    at.with_room(make);
}

// ---- transactions

std::optional<std::string> threaded_node::transact(transaction_terms const& terms, function_view<bool(std::string&)> f,
                                                   function_view<void()> after) const {
    auto& at = *node_;
    auto const run_once = [&] {
        std::optional<std::string> kept(std::in_place);
        return f(*kept) ? kept : std::nullopt;
    };
    if (auto const outer = thread_check::held ? nullptr : at.transaction()) {
        transacting::attempt::part inner(outer, terms.id.has_value(), terms.is_read_only);
        inner.end(run_once().has_value());
        return std::nullopt;
    }
    node_thread::busy const until_its_end(at);
    auto const destroy_call = [&](transacting::call const* one) {
        thread_check::borrowed_lock const locked(*at.threads());
        delete one;
    };
    std::unique_ptr<transacting::call, decltype(destroy_call)> call(nullptr, destroy_call);
    auto const beginning = [&] {
        if (!call) call.reset(new transacting::call(at.main(), terms.id, terms.deadline, {terms.is_read_only}));
        return call->begin();
    };
    for (;;) {
        if (auto earlier = at.result(beginning)) return earlier;
        std::optional<std::string> result;
        std::exception_ptr failure;
        try {
            node_thread::running const here(at, call->present());
            result = run_once();
        } catch (...) { failure = std::current_exception(); }
        auto const finish = [&](bool const* has_ended) {
            if (*has_ended && !failure) after();
        };
        if (!at.result([&] { return call->end(std::move(result)); }, finish, {.uses_disk = true})) continue;
        if (failure) std::rethrow_exception(failure);
        return std::nullopt;
    }
}

// ---- the node

threaded_queue threaded_node::queue(std::string name) const {
    std::optional<job_queue> made;
    node_->locked([&] { made = node_->its_node().queue(std::move(name)); });
    return {link(), std::move(*made)};
}

void threaded_node::repeat(std::string name, std::chrono::milliseconds period, std::function<void()> work) const {
    refuse_in_transaction("every()");
    node_->locked([&] {
        node_->note_program_mask();
        node_->its_node().every(std::move(name), period, [&pool = node_->add_pool(1), work] { return pool.run(work); });
    });
}

namespace {
template <class Wait> awaitable<void> wait_for_each(std::vector<receipt> all, Wait wait) {
    for (auto const& one : all) co_await wait(one);
}

/// Awaits wait(receipt) for `main`, and for each named space that this node has changed.
template <class Wait> awaitable<void> wait_in_all_spaces(node& n, Wait wait) {
    std::vector<receipt> all{n.seal()};
    auto& spaces = n.body()->spaces;
    for (auto const& [name, body] : spaces.all()) {
        if (name == "main" || name.starts_with("dunlin") || spaces.is_shard(name)) continue;
        if (body->executor() != n.executor() || body->context().ended()) continue;
        auto made = space(body, n.body()).seal();
        if (body->last_own_entry() != dot()) all.push_back(std::move(made));
    }
    return all.size() == 1 ? wait(all[0]) : wait_for_each(std::move(all), wait);
}
} // namespace

void threaded_node::saved() const {
    refuse_in_transaction("saved()");
    auto const wait = [](receipt const& r) { return r.saved(use_awaitable); };
    node_->wait([&](node& n) { return wait_in_all_spaces(n, wait); }, {.uses_disk = true, .outlasts_stop = true});
}

void threaded_node::replicated(time_span<std::chrono::nanoseconds> deadline) const {
    refuse_in_transaction("replicated()");
    auto const wait = [deadline](receipt const& r) { return r.replicated(deadline, use_awaitable); };
    node_->wait([&](node& n) { return wait_in_all_spaces(n, wait); });
}

void threaded_node::archived(time_span<std::chrono::nanoseconds> deadline) const {
    refuse_in_transaction("archived()");
    auto const wait = [deadline](receipt const& r) { return r.archived(deadline, use_awaitable); };
    node_->wait([&](node& n) { return wait_in_all_spaces(n, wait); });
}

std::string threaded_node::address() const {
    std::string own;
    node_->locked([&] { own = node_->its_node().address(); });
    return own;
}

void threaded_node::prepare_stop() const {
    node_->call([](node& n) { n.prepare_stop(); });
}

void threaded_node::prepare_restart() const {
    node_->call([](node& n) { n.prepare_restart(); });
}

void threaded_node::stop() const {
    auto const at = node_; // another thread may run the destructor meanwhile
    std::exception_ptr failure;
    try {
        at->stop();
    } catch (...) { failure = std::current_exception(); }
    if (!would_wait_for_itself() && !at->is_forked()) at->await_threads();
    if (failure) std::rethrow_exception(failure);
}

} // namespace dunlin
