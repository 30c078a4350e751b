// Blocking: how a thread calls a node that runs by itself. threaded_node and its handles are built on this.
#pragma once
#include "call/function_view.hpp"
#include "snapshot.hpp"
#include "transaction.hpp"

namespace dunlin {

/// A result that is true or false, and keeps the changes of its function in both cases: a plain `false` undoes them.
struct keep_changes {
    bool value;
    explicit keep_changes(bool result) : value(result) {}
    operator bool() const { return value; }
};

namespace blocking {

template <class...> constexpr bool never = false;

class node_thread; // threads/node_thread.hpp

/// What a handle has of its node. It may outlive the node.
class link {
    std::weak_ptr<node_thread> node_;
    bool volatile is_alive_ = true; // a job may outlive a handle that it has captured by reference

public:
    explicit link(std::shared_ptr<node_thread> const& to);
    link(link const&);
    link& operator=(link const&);
    ~link();
    /// Throws `stopped` if the node is gone.
    std::shared_ptr<node_thread> get() const;
    /// Calls f under the lock, which this thread may have already.
    void locked(function_view<void()> f) const;
};

// Each of these throws bad_call if this thread has the lock of a node, because it would wait for itself.

/// Calls f under the lock. An atomic in it waits for the cluster after a start.
void call(node_thread& at, function_view<void(node&)> f);
/// Calls `make` under the lock, and waits for the end of its coroutine. After a start, it first waits for the cluster.
void wait(node_thread& at, function_view<awaitable<void>(node&)> make);
/// The same scope in the transaction that this thread runs, if any. It needs the lock.
query_scope in_transaction(node_thread const& at, query_scope const& in);

/// Makes a snapshot of a live object. The copy of a running transaction stays as it is.
void freeze(pinned& object);
template <class T> void freeze(std::vector<T>* all);
template <class T> void freeze(std::optional<T>* one);
template <class A, class B> void freeze(std::pair<A, B>* both);
template <class... T> void freeze(std::tuple<T...>* all);
inline void freeze(void const*) {}
template <class T> void freeze(ref<T>* object) { freeze(const_cast<pinned&>(pinned_in(*object))); }
template <class T> void freeze(std::vector<T>* all) {
    if constexpr (std::is_class_v<T>)
        for (auto& one : *all) blocking::freeze(std::addressof(one));
}
template <class T> void freeze(std::optional<T>* one) {
    if (*one) blocking::freeze(std::addressof(**one));
}
template <class A, class B> void freeze(std::pair<A, B>* both) {
    blocking::freeze(std::addressof(both->first));
    blocking::freeze(std::addressof(both->second));
}
template <class... T> void freeze(std::tuple<T...>* all) {
    std::apply([](auto&... one) { (blocking::freeze(std::addressof(one)), ...); }, *all);
}

/// Carries the result of a function out of the lock.
template <class R> struct outcome {
    static_assert(
        !std::derived_from<R, any_element> && !requires { R::is_handle; },
        "an element of a map or a list cannot leave the function: return its value()");
    std::optional<std::conditional_t<std::is_void_v<R>, nothing, R>> value;

    /// Returns false if the function has.
    template <class F, class... A> bool call(F& f, A&... arguments) {
        if constexpr (std::is_void_v<R>)
            f(arguments...);
        else
            value.emplace(f(arguments...));
        if constexpr (std::same_as<R, bool>) return *value;
        return true;
    }
    awaitable<void> await(awaitable<R> work) {
        auto result = co_await std::move(work);
        value.emplace(std::move(result));
        freeze();
    }
    /// It needs the lock.
    void freeze() { blocking::freeze(&value); }
    R take() {
        if constexpr (!std::is_void_v<R>) return std::move(*value);
    }
};

template <class R, class Make> R result_of(node_thread& at, Make const& make) {
    if constexpr (std::is_void_v<R>) {
        wait(at, make);
    } else {
        outcome<R> made;
        wait(at, [&](node& n) { return made.await(make(n)); });
        return made.take();
    }
}

/// See threaded_node::run(). It must not call itself: after an error in `f`, g++ 12 would never end.
template <class F> auto run(node_thread& at, F& f) {
    using result = std::invoke_result_t<F&, node&>;
    if constexpr (is_coroutine<result>) {
        return result_of<typename result::value_type>(at, [&](node& n) { return f(n); });
    } else if constexpr (boost::asio::is_deferred<result>::value) {
        using awaited = decltype(std::declval<result>()(boost::asio::use_awaitable));
        return result_of<typename awaited::value_type>(at, [&](node& n) { return f(n)(boost::asio::use_awaitable); });
    } else {
        outcome<std::remove_cvref_t<result>> made;
        call(at, [&](node& n) {
            made.call(f, n);
            made.freeze();
        });
        return made.take();
    }
}

/// For a std::function, which must be able to copy its function.
template <class F> auto shared_function(F f) {
    return [kept = std::make_shared<F>(std::move(f))](auto&&... a) { (*kept)(std::forward<decltype(a)>(a)...); };
}

/// True if F can run on a thread. Otherwise it stops the compiler, with the reason.
template <class F, class... A> constexpr bool is_plain_function() {
    if constexpr (std::invocable<F&, A...>) {
        static_assert(!is_coroutine<std::invoke_result_t<F&, A...>>,
                      "this call of a threaded_node takes a plain function: remove co_await and co_return from it");
        return !is_coroutine<std::invoke_result_t<F&, A...>>;
    } else {
        static_assert(sizeof...(A) > 0 || std::invocable<F&, A...>,
                      "this function takes no parameter: write [&] { ... }, and call the threaded_node inside of it");
        return false;
    }
}

} // namespace blocking
} // namespace dunlin
