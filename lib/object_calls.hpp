// Object calls: what a node, a space, a sharded space and a transaction all do with objects (docs/guides/rules.md).
//
// A space returns live objects. A sharded space returns snapshots, after a holder has saved the change. A transaction
// returns its private copies, and snapshots of ordinary types, which it does not check.
// Threads  Await these on executor(). With g++ 12, a lambda that is written into the call must capture by reference.
#pragma once
#include "any_number.hpp"
#include "call/with_token.hpp"
#include "object_key.hpp"
#include "ref.hpp"

namespace dunlin {

class query_scope;
template <class T> class objects_of;

/// `Handle` has scope() and executor(). rules.hpp and query.hpp have the definitions.
template <class Handle> class object_calls {
    template <class Work, class Token> auto with(Work work, Token&& token) const {
        return with_token(static_cast<Handle const&>(*this).executor(), std::move(work), std::forward<Token>(token));
    }

public:
    ///@{
    /// Makes an object, and calls fill(T&) in one atomic. Without a key, it makes a UUID. Throws `taken` if the key or
    /// a unique value is in use, and not_found if the target of a cascade is missing. `fill` runs again only if an
    /// object that it has changed gets another change while the call waits.
    template <class T, class F> awaitable<ref<T>> create(F fill) const;
    template <class T, class F> awaitable<ref<T>> create(object_key key, F fill) const;
    ///@}
    /// Changes an object that exists, in the same way. If a function of these calls returns false, nothing is changed,
    /// and the result converts to false.
    template <class T, class F> awaitable<ref<T>> update(ref<T> const& object, F change) const;
    /// Erases the object, also that of a snapshot. Returns false if it was gone already.
    template <class T> awaitable<bool> erase(ref<T> const& object) const;
    ///@{
    /// The object with this key, or with this value of a unique field. Throws not_found. For an inherited field,
    /// name the type: get<admin>(&admin::email, ...).
    template <class T> awaitable<ref<T>> get(object_key key) const;
    template <class T = void, class M, class B>
    awaitable<ref<named_or<T, B>>> get(M B::*member, sought_in<M> value) const;
    ///@}
    ///@{
    /// Like get(), but a missing object gives an empty ref.
    template <class T> awaitable<ref<T>> find(object_key key) const;
    template <class T = void, class M, class B>
    awaitable<ref<named_or<T, B>>> find(M B::*member, sought_in<M> value) const;
    ///@}
    /// Snapshots of the objects with these keys, which are loaded together. A missing object gives an empty ref.
    template <class T> awaitable<std::vector<ref<T>>> load(std::vector<std::string> keys) const;
    /// Rewrites the values that a `changed_from` field has under its earlier type, so that the struct can forget that.
    /// Returns how many objects it has changed. It needs all members to run the new program (docs/guides/changes.md).
    template <class T> awaitable<std::size_t> backfill(std::string field) const;

    ///@{
    /// The same calls with a completion token.
    template <class T, class F, class Token>
    requires(!std::convertible_to<F, object_key>) auto create(F fill, Token&& token) const {
        return with(create<T>(std::move(fill)), std::forward<Token>(token));
    }
    template <class T, class F, class Token> auto create(object_key key, F fill, Token&& token) const {
        return with(create<T>(std::move(key), std::move(fill)), std::forward<Token>(token));
    }
    template <class T, class F, class Token> auto update(ref<T> const& object, F change, Token&& token) const {
        return with(update(object, std::move(change)), std::forward<Token>(token));
    }
    template <class T, class Token> auto erase(ref<T> const& object, Token&& token) const {
        return with(erase(object), std::forward<Token>(token));
    }
    template <class T, class Token> auto get(object_key key, Token&& token) const {
        return with(get<T>(std::move(key)), std::forward<Token>(token));
    }
    template <class T = void, class M, class B, class Token>
    auto get(M B::*member, sought_in<M> value, Token&& token) const {
        return with(get<T>(member, std::move(value)), std::forward<Token>(token));
    }
    template <class T, class Token> auto find(object_key key, Token&& token) const {
        return with(find<T>(std::move(key)), std::forward<Token>(token));
    }
    template <class T = void, class M, class B, class Token>
    auto find(M B::*member, sought_in<M> value, Token&& token) const {
        return with(find<T>(member, std::move(value)), std::forward<Token>(token));
    }
    template <class T, class Token> auto load(std::vector<std::string> keys, Token&& token) const {
        return with(load<T>(std::move(keys)), std::forward<Token>(token));
    }
    ///@}

    /// The objects of a type, for queries and for calls on many objects: see query.hpp.
    template <class T> objects_of<T> all() const;
    /// How many objects of the type exist, see key_query::count().
    template <class T, class Token = default_token> auto count(Token&& token = Token()) const {
        return all<T>().keys().count(std::forward<Token>(token));
    }
    /// Where the calls for this type go.
    template <class T> query_scope scope_for() const;
};

} // namespace dunlin
