// Threaded node: a node with a thread of its own, for programs without an event loop (docs/guides/threads.md).
//
//   dunlin::threaded_node db{dunlin::options().data("state.db")};
//   db.change<page>("home", [](page& p) { p.visits += 1; });
//   if (auto home = db.find<page>("home")) std::cout << home->visits;
//
// Calls block. Their functions run under the lock of the node: on the caller's thread if nothing must wait, and
// otherwise on the node's. So keep them short.
// Errors   A call throws what its function throws. Inside such a function, or in a handler of the node, each call
//          throws bad_call, because it would wait for itself.
// Threads  Any thread may make any call. None may begin after the destructor has.
#pragma once
#include "transaction.hpp"

namespace dunlin {

class threaded_node {
public:
    /// Starts the node, and throws if that fails. `prepare` runs before: it can set handlers, or name sharded spaces.
    explicit threaded_node(options const& o = {}, std::function<void(node&)> const& prepare = {});
    /// Calls stop(), and writes its error to standard error.
    ~threaded_node();
    threaded_node(threaded_node const&) = delete;
    threaded_node& operator=(threaded_node const&) = delete;

    /// Calls f(node&), and returns its result. If that is a coroutine or a deferred call, this waits for its result. A
    /// ref becomes a snapshot, also in a vector, an optional, a pair or a tuple. Keep all other handles inside.
    template <class F> auto run(F&& f) const {
        using result = std::invoke_result_t<F&, node&>;
        if constexpr (boost::asio::is_deferred<result>::value) {
            return run([&](node& n) { return f(n)(boost::asio::use_awaitable); });
        } else if constexpr (boost::mp11::mp_similar<result, awaitable<void>>::value) {
            outcome<typename result::value_type> made;
            wait([&](node& n) { return made.await(f(n)); });
            return made.take();
        } else {
            outcome<std::remove_cvref_t<result>> made;
            access const locked(*this, true);
            made.call(f, locked.its_node());
            return made.take();
        }
    }

    /// Opens the object, calls f(T&) in an atomic, and returns its result. If f throws or returns false, nothing is
    /// changed. If the disk is behind, the call first waits for up to ten seconds.
    template <class T, class F> auto change(std::string_view key, F&& f) const {
        static_assert(!names_its_home<T>, "the objects of this type are on other nodes: use create() or update()");
        using result = std::remove_cvref_t<std::invoke_result_t<F&, T&>>;
        outcome<result> made;
        change(struct_of<T>(), key, [&](pinned const& object) {
            ref<T> const typed{pinned(object)};
            made.call(f, *typed);
            if constexpr (std::same_as<result, bool>) return *made.value;
            return true;
        });
        return made.take();
    }

    ///@{
    /// A snapshot of the object with this key, or with this value of a unique field. An empty ref if there is none.
    template <class T> ref<T> find(std::string_view key) const {
        if constexpr (names_its_home<T>) return run([&](node& n) { return n.find<T>(key); });
        return ref<T>(find(struct_of<T>(), key));
    }
    template <class T = void, class M, class B> auto find(M B::*member, typename M::value_type const& value) const {
        return run([&](node& n) { return n.find<T>(member, value); });
    }
    ///@}

    /// As node::create(), with or without a key. Returns a snapshot.
    template <class T, class... A> ref<T> create(A&&... a) const {
        return run([&](node& n) { return n.create<T>(std::forward<A>(a)...); });
    }
    /// Changes an object that exists, also its unique fields. Returns a snapshot, or an empty ref if f returns false.
    template <class T, class F> ref<T> update(std::string_view key, F f) const {
        return run([&](node& n) {
            return rules::as_ref<T>(
                rules::update(n.scope_for<T>(), struct_of<T>(), std::string(key), rules::updater_of<T>(std::move(f))));
        });
    }
    /// Returns false if there was no such object.
    template <class T> bool erase(std::string_view key) const {
        return run([&](node& n) { return rules::erase(n.scope_for<T>(), struct_of<T>(), std::string(key)); });
    }

    ///@{
    /// As the functions of the node.
    template <class... A> auto transact(A&&... a) const {
        return run([&](node& n) { return n.transact(std::forward<A>(a)...); });
    }
    template <class... A> auto transact_read_only(A&&... a) const {
        return run([&](node& n) { return n.transact_read_only(std::forward<A>(a)...); });
    }
    template <class... A> auto transact_once(A&&... a) const {
        return run([&](node& n) { return n.transact_once(std::forward<A>(a)...); });
    }
    ///@}

    /// Waits until all changes that were made so far in the space `main` are on the disk.
    void saved() const;
    /// Saves everything, and closes the links and the file. Calls that still wait are cancelled, and fail with
    /// `stopped`. So do later reads and changes.
    void stop() const;
    /// See node::prepare_stop() and node::prepare_restart().
    void prepare_stop() const;
    void prepare_restart() const;

private:
    struct state;
    std::unique_ptr<state> state_;

    /// Holds the lock.
    class access {
        state& of_;

    public:
        access(threaded_node const& db, bool may_change);
        ~access();
        access(access const&) = delete;
        access& operator=(access const&) = delete;
        node& its_node() const;
    };

    template <class T> static void freeze(ref<T>* object) {
        *object = *object && object->exists() ? object->frozen() : ref<T>();
    }
    template <class T> static void freeze(std::vector<T>* all) {
        if constexpr (std::is_class_v<T>)
            for (auto& one : *all) freeze(std::addressof(one));
    }
    template <class T> static void freeze(std::optional<T>* one) {
        if (*one) freeze(std::addressof(**one));
    }
    template <class A, class B> static void freeze(std::pair<A, B>* both) {
        freeze(std::addressof(both->first));
        freeze(std::addressof(both->second));
    }
    template <class... T> static void freeze(std::tuple<T...>* all) {
        std::apply([](auto&... one) { (freeze(std::addressof(one)), ...); }, *all);
    }
    static void freeze(void const*) {}

    /// Carries a result out of the lock.
    template <class R> struct outcome {
        static_assert(
            !std::derived_from<R, any_element> && !requires { R::is_handle; },
            "an element of a map or a list cannot leave the function: return its value()");
        using stored = std::conditional_t<std::is_void_v<R>, nothing, R>;
        std::optional<stored> value;

        void set(stored result) {
            freeze(std::addressof(result));
            value.emplace(std::move(result));
        }
        template <class F, class A> void call(F& f, A& argument) {
            if constexpr (std::is_void_v<R>)
                f(argument);
            else
                set(f(argument));
        }
        awaitable<void> await(awaitable<R> work) {
            if constexpr (std::is_void_v<R>) {
                co_await std::move(work);
            } else {
                auto result = co_await std::move(work);
                set(std::move(result));
            }
        }
        R take() {
            if constexpr (!std::is_void_v<R>) return std::move(*value);
        }
    };

    enum class purpose : std::uint8_t { any, saving, stopping };
    void wait(std::function<awaitable<void>(node&)> const& make, purpose of = purpose::any) const;
    pinned find(struct_ops const& type, std::string_view key) const;
    void change(struct_ops const& type, std::string_view key, std::function<bool(pinned const&)> const& f) const;
};

} // namespace dunlin
