// Rules: creating, finding and changing objects that exist or do not, with unique fields and references.
// object_calls.hpp describes the calls, and docs/guides/rules.md explains them.
//
//   auto ada = co_await node.create<user>([&](user& u) { u.email = email; });       throws `taken`
//   auto again = co_await node.get(&user::email, email);                            throws not_found
//   co_await node.update(ada, [&](user& u) { u.email = other; });
//
// Errors  A call that sets a unique field, or creates a chosen key, needs a majority of the voters, and fails after
//         10 s. If it fails with no_majority, timed_out, unsaved or stopped, it may have taken effect.
#pragma once
#include "query.hpp"

namespace dunlin {

template <class Result> constexpr bool is_coroutine = false;
template <class Result, class Executor> constexpr bool is_coroutine<boost::asio::awaitable<Result, Executor>> = true;

/// True if F can set the fields of a T. Otherwise it stops the compiler, with the reason.
template <class T, class F> constexpr bool can_fill() {
    static_assert(std::invocable<F&, T&>, "this function must take the object by reference, and have no other "
                                          "parameter: for a call with <T>, write [&](T& object) { ... }");
    if constexpr (std::invocable<F&, T&>) {
        static_assert(!is_coroutine<std::invoke_result_t<F&, T&>>,
                      "this function cannot be a coroutine: await what it needs before the call");
        return !is_coroutine<std::invoke_result_t<F&, T&>>;
    }
    return false;
}

/// The parts that do not depend on a type. Await them on the executor of the space or the scope.
namespace rules {

using filler = std::function<void(pinned const&)>;
/// A filler throws it to undo its changes. The call then returns an empty object, or a receipt that is false.
struct declined : std::exception {
    char const* what() const noexcept override { return "the function of create_now() has returned false"; }
};

/// A field with a rule.
struct scoped_field {
    query_scope in;
    struct_ops const* type;
    struct_ops::member const* member;
    bool is_name = false; // its values are those of unique_name_in()

    indexed_field indexed() const { return is_name ? field_of_unique_name(*member) : field_for_query(*member); }
    char kind() const { return kind_of_terms(indexed()); }
    /// False also if the field was never set.
    bool has_value(object const& o, bytes_view value) const;
};

struct write_options {
    /// False for dunlin itself and its bindings. Their functions can simply run again.
    bool is_of_program = true;
    /// For an update: it fails with not_found if this life has ended, see pinned::life().
    std::optional<std::uint64_t> life{};
    /// For create_now(), which refuses a key without one of these. With the first, it may return an existing object.
    bool shares_life = false, needs_no_claim = false;
};

awaitable<pinned> create(query_scope in, struct_ops const& type, std::string key, filler fill, write_options how = {});
pinned create_now(space const& in, struct_ops const& type, std::string const& key, filler const& fill,
                  write_options how = {});
awaitable<pinned> update(query_scope in, struct_ops const& type, std::string key, filler change,
                         write_options how = {});
awaitable<receipt> update_for_receipt(space in, struct_ops const& type, std::string key, filler change,
                                      write_options how);
/// Returns false if there was no such object.
awaitable<bool> erase(query_scope in, struct_ops const& type, std::string key, write_options how = {});
/// In a sharded space, these two return snapshots. `value` has the bytes of the field with this name.
awaitable<pinned> get(query_scope in, struct_ops const& type, std::string key);
awaitable<pinned> get(query_scope in, struct_ops const& type, std::string field, std::string value);
/// For a field with this stored name that has had another type.
awaitable<std::size_t> backfill(query_scope in, struct_ops const& type, std::string field);
awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type, std::vector<std::string> keys);
/// The one object that the query selects. `fields` names its conditions, for errors.
awaitable<pinned> get_only(query_builder of, std::string fields);
using getter = std::function<awaitable<pinned>()>;
awaitable<std::pair<pinned, bool>> get_or_create(query_scope in, struct_ops const& type, getter getting,
                                                 std::string key, filler fill);
using new_object_source = std::function<std::pair<std::string, filler>(std::size_t)>;
awaitable<std::size_t> create_many(query_scope in, struct_ops const& type, std::size_t count, new_object_source at,
                                   bool only_missing);
/// Without `change`, it erases them.
awaitable<std::size_t> change_selected(query_builder of, filler change);

/// Throws bad_name if it is empty.
std::string given_key(std::string key);
bool can_be_key(std::string const& key);
/// True if the objects and indexes in memory can answer a call.
bool serves_at_once(space const& in);
/// Like get(), for an object in memory. Empty if only get() can tell. `offset` is that of a unique field.
pinned get_at_once(space const& in, struct_ops const& type, std::string_view key);
pinned get_at_once(space const& in, struct_ops const& type, std::size_t offset, bytes_view value);
/// Like load(), if all these objects are in memory.
std::optional<std::vector<pinned>> load_at_once(space const& in, struct_ops const& type,
                                                std::span<bytes_view const> keys);

/// Lets an object exist that the running turn has left empty.
void keep_if_empty(space_body& in, object& o);
/// True if only write_together() can make a change in an object of this type that concerns such a field.
bool is_guarded(struct_ops const& type, std::string_view field);

/// A change that dunlin itself makes in objects of a transactional type. As in an import, a parent may be missing.
struct transacted {
    struct target {
        pinned const& object; // a private copy, which need not exist
        kind_registry const& schema;
        std::function<void()> create;
    };
    std::string type;
    std::vector<std::string> keys;
    std::function<void(target const&)> change; // it may run several times, on the executor of the node
    bool are_children = false;
    std::function<void(std::string const& why)> on_protected{}; // if set, it leaves out what cannot be erased
};
awaitable<void> transact(space here, transacted what);
/// For a purge: empties the kept results of transactions.
awaitable<void> forget_results(space main);

/// Waits until the linked peers have all entries of the space, for at most a second. False if some lack them.
awaitable<bool> spread(space in);
/// The same for this entry of another writer.
awaitable<bool> spread(space in, writer_id writer, std::uint64_t number);
/// The node calls this when the space has notes (lib/space/features/cleanups.hpp).
void begin_cleanup(space const& in);
/// For a purge: waits until no note is left, for at most half a minute.
awaitable<void> await_cleanup(space in);
/// The type of the erased object of a note that was made before this time. Empty if there is none.
awaitable<std::string> oldest_unfinished(space in, std::int64_t before_ms);

/// Takes over a function of any type. Unlike a std::function of that type, this is compiled only once.
filler filler_of(void* f, void (*destroy)(void*), bool (*call)(void* f, pinned const& object));

template <class T, class F> filler filler_of(F f) {
    if constexpr (can_fill<T, F>()) {
        return filler_of(
            new F(std::move(f)), [](void* own) { delete static_cast<F*>(own); },
            [](void* own, pinned const& object) {
                ref<T> const typed{pinned(object)};
                if constexpr (std::same_as<std::invoke_result_t<F&, T&>, bool>)
                    return (*static_cast<F*>(own))(*typed);
                else
                    return static_cast<void>((*static_cast<F*>(own))(*typed)), true;
            });
    } else {
        return {};
    }
}

/// For the update of one object. In a transactional or sharded type it may be called again, so each call
/// gets a copy of what it has captured.
template <class T, class F> filler updater_of(F f) {
    if constexpr (!can_fill<T, F>())
        return {};
    else if constexpr (std::copy_constructible<F> && !std::invocable<F const&, T&>)
        return filler_of<T>([f = std::move(f)](T& object) { return F(f)(object); });
    else
        return filler_of<T>(std::move(f));
}

template <class T> awaitable<ref<T>> as_ref(awaitable<pinned> finding) {
    auto object = co_await std::move(finding);
    co_return ref<T>(std::move(object));
}

template <class T> awaitable<std::pair<ref<T>, bool>> as_ref(awaitable<std::pair<pinned, bool>> finding) {
    auto found = co_await std::move(finding);
    co_return std::pair(ref<T>(std::move(found.first)), found.second);
}

/// Turns not_found into an empty object.
awaitable<pinned> unless_missing(awaitable<pinned> getting);

template <class T, class M> awaitable<pinned> get_by(query_scope in, M T::*member, sought_in<M> const& v) {
    auto const& field = struct_of<T>().at_offset(offset_in<T>(member));
    return get(std::move(in), struct_of<T>(), field.name, sought_bytes<M>(v));
}

} // namespace rules

template <class H> template <class T, class F> awaitable<ref<T>> object_calls<H>::create(F fill) const {
    return rules::as_ref<T>(rules::create(scope_for<T>(), struct_of<T>(), {}, rules::filler_of<T>(std::move(fill))));
}
template <class H> template <class T, class F> awaitable<ref<T>> object_calls<H>::create(object_key key, F fill) const {
    return rules::as_ref<T>(rules::create(scope_for<T>(), struct_of<T>(), rules::given_key(std::move(key)),
                                          rules::filler_of<T>(std::move(fill))));
}
template <class H> template <class T, class F>
awaitable<ref<T>> object_calls<H>::update(ref<T> const& object, F change) const {
    return rules::as_ref<T>(rules::update(scope_for<T>(), struct_of<T>(), object.key(),
                                          rules::updater_of<T>(std::move(change)), {.life = object.life()}));
}
template <class H> template <class T> awaitable<bool> object_calls<H>::erase(ref<T> const& object) const {
    return rules::erase(scope_for<T>(), struct_of<T>(), object.key(), {.life = object.life()});
}
template <class H> template <class T> awaitable<ref<T>> object_calls<H>::get(object_key key) const {
    return rules::as_ref<T>(rules::get(scope_for<T>(), struct_of<T>(), std::move(key)));
}
template <class H> template <class T, class M, class B>
awaitable<ref<named_or<T, B>>> object_calls<H>::get(M B::*member, sought_in<M> value) const {
    using type = named_or<T, B>;
    return rules::as_ref<type>(rules::get_by<type, M>(scope_for<type>(), member, value));
}
template <class H> template <class T> awaitable<ref<T>> object_calls<H>::find(object_key key) const {
    return rules::as_ref<T>(rules::unless_missing(rules::get(scope_for<T>(), struct_of<T>(), std::move(key))));
}
template <class H> template <class T, class M, class B>
awaitable<ref<named_or<T, B>>> object_calls<H>::find(M B::*member, sought_in<M> value) const {
    using type = named_or<T, B>;
    return rules::as_ref<type>(rules::unless_missing(rules::get_by<type, M>(scope_for<type>(), member, value)));
}
template <class H> template <class T>
awaitable<std::vector<ref<T>>> object_calls<H>::load(std::vector<std::string> keys) const {
    return as_refs<T>(rules::load(scope_for<T>(), struct_of<T>(), std::move(keys)));
}

template <class H> template <class T> awaitable<std::size_t> object_calls<H>::backfill(std::string field) const {
    return rules::backfill(scope_for<T>(), struct_of<T>(), std::move(field));
}

template <class T, class F> ref<T> space::create_now(object_key const& key, F fill) const {
    return ref<T>(rules::create_now(*this, type_here<T>(), key, rules::filler_of<T>(std::move(fill))));
}
template <class T, class F> ref<T> space::get_or_create_now(object_key const& key, F fill) const {
    return ref<T>(rules::create_now(*this, type_here<T>(), rules::given_key(key), rules::filler_of<T>(std::move(fill)),
                                    {.shares_life = true}));
}
template <class T, class F> auto space::update(ref<T> const& object, F change) const
    -> awaitable<std::conditional_t<names_its_home<T>, ref<T>, receipt>> {
    if constexpr (names_its_home<T>) {
        return object_calls::update(object, std::move(change));
    } else {
        require_own(struct_of<T>(), pinned_in(object));
        return rules::update_for_receipt(*this, struct_of<T>(), object.key(), rules::updater_of<T>(std::move(change)),
                                         {.life = object.life()});
    }
}

template <class T> template <class F> awaitable<std::size_t> basic_object_group<T>::update(F change) const {
    return rules::change_selected(built_, rules::filler_of<T>(std::move(change)));
}
template <class T> awaitable<std::size_t> basic_object_group<T>::erase() const {
    return rules::change_selected(built_, nullptr);
}

template <class T> template <class Elements, class F, class Key>
awaitable<std::size_t> objects_of<T>::create_each(Elements&& elements, F fill, Key key, bool only_missing) const {
    using all = std::remove_cvref_t<Elements>;
    auto const taken = [&]() -> all {
        if constexpr (std::copy_constructible<all> &&
                      std::copy_constructible<std::remove_cvref_t<decltype(*std::begin(elements))>>)
            if (this->built_.scope().transaction()) return elements; // its function may run again
        return std::forward<Elements>(elements);
    };
    auto const kept = std::make_shared<std::pair<all, F>>(taken(), std::move(fill));
    auto const at = [=](std::size_t k) {
        auto const element = std::begin(kept->first) + std::ptrdiff_t(k);
        std::string name;
        if constexpr (!std::is_null_pointer_v<Key>) name = rules::given_key(object_key(key(*element)));
        return std::pair(name, rules::filler_of<T>([=](T& object) { return kept->second(object, *element); }));
    };
    return rules::create_many(this->built_.scope(), struct_of<T>(), std::size(kept->first), at, only_missing);
}
template <class T> template <class F>
awaitable<std::pair<ref<T>, bool>> objects_of<T>::get_or_create(object_key key, F fill) const {
    auto const in = this->built_.scope();
    return rules::as_ref<T>(rules::get_or_create(
        in, struct_of<T>(), [=] { return rules::get(in, struct_of<T>(), key); }, rules::given_key(key),
        rules::filler_of<T>(std::move(fill))));
}
template <class T> template <class M, base_of<T> B, class F>
awaitable<std::pair<ref<T>, bool>> objects_of<T>::get_or_create(M B::*member, sought_in<M> value, F fill) const {
    auto const in = this->built_.scope();
    auto const make = rules::filler_of<T>([=, rest = std::move(fill)](T& object) mutable {
        if (!exact_value(value)) throw_out_of_bound("get_or_create() got a number that its field cannot hold");
        object.*member = *exact_value(value);
        return rest(object);
    });
    return rules::as_ref<T>(rules::get_or_create(
        in, struct_of<T>(), [=] { return rules::get_by<T, M>(in, member, value); }, {}, make));
}

} // namespace dunlin
