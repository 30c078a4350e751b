#include "threaded_space.hpp"
#include "../net/explain.hpp"
#include "service/rules/places.hpp"
#include "space/space_body.hpp"
#include "threads/node_thread.hpp"
#include "transact/call.hpp"

namespace dunlin {

using blocking::node_thread;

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
} // namespace

threaded_space::threaded_space(std::shared_ptr<node_thread> at) : node_(std::move(at)), in_(node_->main()) {}

void threaded_space::close() const {
    refuse_in_transaction("close()");
    node_->wait([&](node&) { return in_.close(boost::asio::use_awaitable); });
}

void threaded_space::drop(drop_options const& o) const {
    refuse_in_transaction("drop()");
    node_->wait([&](node&) { return in_.drop(o, boost::asio::use_awaitable); });
}

blocking::link threaded_space::link() const { return blocking::link(node_); }
void threaded_space::refuse_in_transaction(char const* call) const { node_->refuse_in_transaction(call); }

query_scope threaded_space::scope_for(char const* home) const {
    auto in = in_.scope();
    if (home) node_->locked([&] { in = in.at_home(home); });
    return in;
}

// ---- objects

pinned threaded_space::fetch(named_type type, std::string_view key, bool needed) const {
    auto& at = *node_;
    auto const checked = [&](pinned found) {
        if (needed && found.is_empty()) throw_not_found(type.ops.name(), std::string(key));
        return found;
    };
    if (at.is_in_atomic(in_)) return checked(existing(in_, type.ops, type.home, key));
    if (!type.home && !at.transaction()) {
        node_thread::access const locked(at, true);
        if (auto const object = object_at_hand(in_, type.ops, key); !object.is_empty())
            return checked(snapshot_or_nothing(object));
    }
    auto const finding = [&] {
        return rules::unless_missing(rules::get(in_transaction(at, scope_for(type.home)), type.ops, std::string(key)));
    };
    return checked(at.result(finding, freeze_one, {.uses_disk = true}));
}

pinned threaded_space::fetch(named_type type, std::size_t offset, std::string value, bool needed) const {
    auto const finding = [&] {
        auto getting = rules::get(in_transaction(*node_, scope_for(type.home)), type.ops,
                                  type.ops.at_offset(offset).name, std::move(value));
        return needed ? std::move(getting) : rules::unless_missing(std::move(getting));
    };
    return node_->result(finding, freeze_one, {.uses_disk = true});
}

std::vector<pinned> threaded_space::load(named_type type, std::vector<std::string> keys) const {
    if (!node_->is_in_atomic(in_))
        return node_->result(
            [&] { return rules::load(in_transaction(*node_, scope_for(type.home)), type.ops, std::move(keys)); },
            std::identity(), {.uses_disk = true});
    std::vector<pinned> all;
    all.reserve(keys.size());
    for (auto const& key : keys) all.push_back(fetch(type, key, false));
    return all;
}

std::size_t threaded_space::backfill(named_type type, std::string field) const {
    refuse_in_transaction("backfill()");
    return node_->result([&] { return rules::backfill(scope_for(type.home), type.ops, std::move(field)); });
}

pinned threaded_space::create(named_type type, std::string key, rules::filler fill) const {
    auto& at = *node_;
    auto const creating = [&] {
        return rules::create(in_transaction(at, scope_for(type.home)), type.ops, std::move(key), lent(fill));
    };
    if (!at.is_in_atomic(in_)) return at.result(creating, freeze_one, {.is_change = true});
    return create_now(type, key, fill, false);
}

pinned threaded_space::create_now(named_type type, std::string const& key, rules::filler const& fill,
                                  bool may_exist) const {
    auto& at = *node_;
    if (!at.is_in_atomic(in_))
        throw_bad_call("get_or_create_now() is for an atomic; outside, use all<T>().get_or_create()");
    if (auto found = existing(in_, type.ops, type.home, key); may_exist && !found.is_empty()) return found;
    pinned made;
    try {
        in_.atomic([&] { made = rules::create_now(in_, type.ops, key, fill, {.shares_life = may_exist}); });
    } catch (rules::declined const&) { return {}; }
    return made;
}

pinned threaded_space::update(named_type type, std::string_view key, rules::filler f,
                              std::optional<std::uint64_t> life) const {
    auto& at = *node_;
    auto const updating = [&] {
        return rules::update(in_transaction(at, scope_for(type.home)), type.ops, std::string(key), lent(f),
                             {.life = life});
    };
    if (!at.is_in_atomic(in_)) return at.result(updating, freeze_one, {.is_change = true});
    auto object = existing(in_, type.ops, type.home, key);
    if (is_another_life(object, life)) throw_not_found(type.ops.name(), std::string(key));
    try {
        in_.atomic([&] { f(object); });
    } catch (rules::declined const&) { return {}; }
    return object;
}

bool threaded_space::erase(named_type type, std::string_view key, std::optional<std::uint64_t> life) const {
    auto& at = *node_;
    auto const erasing = [&] {
        return rules::erase(in_transaction(at, scope_for(type.home)), type.ops, std::string(key), {.life = life});
    };
    if (!at.is_in_atomic(in_)) return at.result(erasing, std::identity(), {.is_change = true});
    auto const object = existing(in_, type.ops, type.home, key);
    if (is_another_life(object, life)) return false;
    object.erase();
    return true;
}

void threaded_space::change(struct_ops const& type, std::string_view key, function_view<bool(pinned const&)> f,
                            bool returns_bool, function_view<void()> after) const {
    auto& at = *node_;
    if (at.is_in_atomic(in_)) { // after a false, that one cannot commit
        auto const object = rules::insider::open_now(in_, type, std::string(key));
        return void(in_.atomic([&] { return f(object); }));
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
        in_.atomic([&] {
            if (!f(object) && has_changes(in_.body()->turns().changed())) refuse_false_after_changes(type, key);
        });
    };
    {
        node_thread::access const locked(at, true);
        if (auto const object = object_at_hand(in_, type, key); !object.is_empty() && !in_.body()->overloaded()) {
            at.keep([&] { make(object); });
            return after();
        }
    }
    node_thread::busy const until_its_end(at);
    auto const object = at.result([&] { return rules::insider::open(in_, type, std::string(key)); });
    at.with_room(in_, [&] {
        at.keep([&] { make(object); });
        after();
    });
}

void threaded_space::atomic(function_view<bool()> f, function_view<void()> after) const {
    auto& at = *node_;
    if (at.is_in_atomic(in_)) return void(in_.atomic(f));
    if (at.transaction()) throw_bad_call("a transaction is atomic already, so call the function without atomic()");
    node_thread::busy const until_its_end(at);
    bool is_ready = false;
    auto const make = [&] {
        is_ready = is_ready || rules::serves_at_once(in_);
        if (!is_ready) return;
        at.keep([&] { in_.atomic(f); });
        after();
    };
    at.with_room(in_, make);
    if (std::exchange(is_ready, true)) return;
    at.wait([&](node&) { return service::ready(in_); });
    at.with_room(in_, make);
}

} // namespace dunlin
