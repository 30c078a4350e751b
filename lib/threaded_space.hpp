// Threaded space: the objects of one space of a threaded_node. The node itself is the space `main`.
//
//   dunlin::threaded_space tenant = db.space("tenant 17");
//   tenant.change<page>("home", [](page& p) { p.visits += 1; });
//
// Errors   A call throws what its function throws. Under the lock, a call that would wait for itself throws bad_call.
// Threads  Any thread may use, copy and destroy it. It may outlive its node, and then fails with `stopped`.
#pragma once
#include "threaded_query.hpp"

namespace dunlin {

class threaded_space {
public:
    std::string const& name() const { return in_.name(); }
    ///@{
    /// See space::close() and space::drop().
    void close() const;
    void drop(drop_options const& o = {}) const;
    ///@}

    // ---- reading. An object comes as a snapshot, but inside an atomic or a transaction you can change it

    ///@{
    /// The object with this key, or with this value of a unique field. Throws not_found.
    template <class T> ref<T> get(key_view key) const { return ref<T>(fetch(type_of<T>(), key, true)); }
    template <class T = void, class M, class B> ref<named_or<T, B>> get(M B::*member, sought_in<M> const& value) const {
        return fetch_by<named_or<T, B>, M>(member, value, true);
    }
    ///@}
    ///@{
    /// Like get(), but a missing object gives an empty ref.
    template <class T> ref<T> find(key_view key) const { return ref<T>(fetch(type_of<T>(), key, false)); }
    template <class T = void, class M, class B>
    ref<named_or<T, B>> find(M B::*member, sought_in<M> const& value) const {
        return fetch_by<named_or<T, B>, M>(member, value, false);
    }
    ///@}
    ///@{
    /// Like find() for each key, but the objects are loaded together.
    template <class T, integer_key N> std::vector<ref<T>> load(std::vector<N> const& numbers) const {
        std::vector<std::string> keys;
        keys.reserve(numbers.size());
        for (auto const one : numbers) keys.push_back(std::to_string(one));
        return load<T>(std::move(keys));
    }
    template <class T> std::vector<ref<T>> load(std::vector<std::string> keys) const {
        auto found = load(type_of<T>(), std::move(keys));
        std::vector<ref<T>> all;
        all.reserve(found.size());
        for (auto& one : found) all.emplace_back(std::move(one));
        return all;
    }
    ///@}
    /// See object_calls::backfill().
    template <class T> std::size_t backfill(std::string field) const {
        return backfill(type_of<T>(), std::move(field));
    }
    /// The objects of a type, for loops, queries and calls on many objects: see threaded_query.hpp.
    template <class T> threaded_query<T> all() const { return {link(), objects_of<T>(scope_for(home_of<T>))}; }

    // ---- writing. If a function throws or returns false, nothing is changed

    /// Calls f(T&) in an atomic, and returns its result. A missing object is empty, and the change creates it. In a
    /// transaction, this is update(). If f returns false after a change, this throws bad_call: see keep_changes.
    template <class T, class F> auto change(key_view key, F&& f) const {
        static_assert(!names_its_home<T>, "the objects of this type are on other nodes: use create() or update()");
        if constexpr (can_fill<T, F>()) {
            using result = std::remove_cvref_t<std::invoke_result_t<F&, T&>>;
            blocking::outcome<result> made;
            auto const call = [&](pinned const& object) {
                ref<T> const typed{pinned(object)};
                return made.call(f, *typed);
            };
            change(struct_of<T>(), key, call, std::same_as<result, bool>, [&] { made.freeze(); });
            return made.take();
        }
    }
    ///@{
    /// Makes an object, and calls fill(T&), see object_calls::create(). Without a key, it makes one.
    template <class T, class F> ref<T> create(F fill) const {
        return ref<T>(create(type_of<T>(), {}, rules::filler_of<T>(std::move(fill))));
    }
    template <class T, class F> ref<T> create(object_key key, F fill) const {
        return ref<T>(create(type_of<T>(), rules::given_key(std::move(key)), rules::filler_of<T>(std::move(fill))));
    }
    ///@}
    /// For an atomic, which cannot claim a key: see space::get_or_create_now().
    template <class T, class F> ref<T> get_or_create_now(object_key key, F fill) const {
        return ref<T>(
            create_now(type_of<T>(), rules::given_key(std::move(key)), rules::filler_of<T>(std::move(fill)), true));
    }
    ///@{
    /// create() with a completion token.
    template <class T, class F, class Token>
    requires(!std::convertible_to<F, object_key>) auto create(F fill, Token&& token) const {
        return run([&](node&) { return in_.create<T>(std::move(fill), std::forward<Token>(token)); });
    }
    template <class T, class F, class Token> auto create(object_key key, F fill, Token&& token) const {
        return run([&](node&) { return in_.create<T>(std::move(key), std::move(fill), std::forward<Token>(token)); });
    }
    ///@}
    ///@{
    /// Changes an object that exists, also its unique fields. Returns it, or an empty ref if f returns false.
    template <class T, class F> ref<T> update(key_view key, F f) const {
        return ref<T>(update(type_of<T>(), key, rules::updater_of<T>(std::move(f)), {}));
    }
    template <class T, class F> ref<T> update(ref<T> const& object, F f) const {
        return ref<T>(update(type_of<T>(), object.key(), rules::updater_of<T>(std::move(f)), object.life()));
    }
    template <class T, class F> ref<T> update(snapshot<T> const& object, F f) const {
        return ref<T>(update(type_of<T>(), object.key(), rules::updater_of<T>(std::move(f)), object.life()));
    }
    ///@}
    ///@{
    /// Returns false if there was no such object.
    template <class T> bool erase(key_view key) const { return erase(type_of<T>(), key, {}); }
    template <class T> bool erase(ref<T> const& object) const {
        return erase(type_of<T>(), object.key(), object.life());
    }
    template <class T> bool erase(snapshot<T> const& object) const {
        return erase(type_of<T>(), object.key(), object.life());
    }
    ///@}

    /// Calls f() under the lock, and returns its result. All its changes are made, here and on every peer, or none.
    /// Inside, you can fetch and write objects by their keys, and push jobs. It first waits for the cluster as get()
    /// does, and for up to ten seconds if the disk is behind.
    template <class F> auto atomic(F&& f) const {
        if constexpr (blocking::is_plain_function<F>()) {
            blocking::outcome<std::remove_cvref_t<std::invoke_result_t<F&>>> made;
            atomic([&] { return made.call(f); }, [&] { made.freeze(); });
            return made.take();
        }
    }

    // ---- watches

    ///@{
    /// Watches all objects of a type from now on, or one object. For one object, the first report comes at once.
    template <class T> threaded_watch<dunlin::change<T>> watch(object_watch::when w = applied) const {
        return threaded_watch<dunlin::change<T>>({link(), in_, struct_of<T>(), home_of<T>, std::nullopt, w});
    }
    template <class T> threaded_watch<dunlin::change<T>> watch(key_view key, object_watch::when w = applied) const {
        return threaded_watch<dunlin::change<T>>({link(), in_, struct_of<T>(), home_of<T>, key, w});
    }
    ///@}
    ///@{
    /// The same for a function, which takes a snapshot<T> of each changed object, or a change<T>. If the watch cannot
    /// tell which objects have changed, it gives a snapshot of each, also of the erased ones that it has shown before.
    /// If others may be erased, it begins with a snapshot without a key.
    template <class T, class F>
    requires(!std::convertible_to<F, key_view> && !std::same_as<F, object_watch::when>) subscription
        watch(F f, object_watch::when w = applied)
    const { return subscribe<T>(std::nullopt, std::move(f), w); }
    template <class T, class F>
    requires(!std::same_as<F, object_watch::when>) subscription watch(key_view key, F f, object_watch::when w = applied)
    const { return subscribe<T>(key, std::move(f), w); }
    ///@}

    // ---- other calls

    /// For all other features: calls f(node&) under the lock, and returns its result. If that is a coroutine or a
    /// deferred call, this waits for its result. A ref becomes a snapshot, also in a vector, an optional, a pair or a
    /// tuple. Other handles throw bad_call outside of the lock.
    template <class F> auto run(F&& f) const {
        static_assert(std::invocable<F&, node&>, "the function of run() takes the node: write [](dunlin::node& n) {}");
        if constexpr (std::invocable<F&, node&>) {
            refuse_in_transaction("run()");
            return blocking::run(*node_, f);
        }
    }
    /// Makes these types known before their first use. Then tools can import objects of them.
    template <class... T> void declare() const {
        run([&](node&) { in_.declare<T...>(); });
    }

    ///@{
    /// Usual mistakes. Each stops the compiler with its cure.
    template <class T> void open(key_view) const {
        static_assert(blocking::never<T>,
                      "a threaded_node has no open(): use change<T>(key, f) to write, or find<T>(key)");
    }
    template <int..., std::convertible_to<key_view> Key> void get(Key const&) const {
        static_assert(blocking::never<Key>, "name the type: write get<T>(key)");
    }
    template <int..., std::convertible_to<key_view> Key> void find(Key const&) const {
        static_assert(blocking::never<Key>, "name the type: write find<T>(key)");
    }
    template <int..., class... A> void create(A const&...) const {
        static_assert(blocking::never<A...>, "name the type: write create<T>(key, [&](T& object) { ... })");
    }
    template <int..., class F> void change(key_view, F const&) const {
        static_assert(blocking::never<F>, "name the type: write change<T>(key, [&](T& object) { ... })");
    }
    ///@}

protected:
    std::shared_ptr<blocking::node_thread> node_;

    explicit threaded_space(std::shared_ptr<blocking::node_thread> at);
    blocking::link link() const;
    void refuse_in_transaction(char const* call) const;

private:
    friend class threaded_node;
    static constexpr auto applied = object_watch::when::applied;
    dunlin::space in_;

    struct named_type {
        struct_ops const& ops;
        char const* home;
    };
    template <class T> static named_type type_of() { return {struct_of<T>(), home_of<T>}; }

    template <class T, class M> ref<T> fetch_by(M T::*member, sought_in<M> const& value, bool needed) const {
        return ref<T>(fetch(type_of<T>(), offset_in<T>(member), sought_bytes<M>(value), needed));
    }

    template <class T, class F>
    subscription subscribe(std::optional<std::string_view> key, F f, object_watch::when w) const {
        using report = dunlin::change<T>;
        static_assert(std::disjunction_v<std::is_invocable<F&, snapshot<T>>, std::is_invocable<F&, report>>,
                      "the function of watch<T>() takes a dunlin::snapshot<T>, or a dunlin::change<T>");
        blocking::any_watch const changes(link(), in_, struct_of<T>(), home_of<T>, key, w);
        auto const kept = std::make_shared<F>(std::move(f));
        if constexpr (blocking::is_plain_function<F, snapshot<T>>())
            return changes.follow_objects([kept](pinned now) { (*kept)(snapshot<T>(ref<T>(std::move(now)))); });
        else if constexpr (blocking::is_plain_function<F, report>())
            return changes.follow([kept](blocking::watch_report& found) { (*kept)(report(std::move(found.change))); });
        return {};
    }

    query_scope scope_for(char const* home) const;
    pinned fetch(named_type type, std::string_view key, bool needed) const;
    pinned fetch(named_type type, std::size_t offset, std::string value, bool needed) const;
    std::vector<pinned> load(named_type type, std::vector<std::string> keys) const;
    std::size_t backfill(named_type type, std::string field) const;
    pinned create(named_type type, std::string key, rules::filler fill) const;
    pinned create_now(named_type type, std::string const& key, rules::filler const& fill, bool may_exist) const;
    pinned update(named_type type, std::string_view key, rules::filler f, std::optional<std::uint64_t> life) const;
    bool erase(named_type type, std::string_view key, std::optional<std::uint64_t> life) const;
    /// These two call `after` under the lock, when the changes are made or undone.
    void change(struct_ops const& type, std::string_view key, function_view<bool(pinned const&)> f, bool returns_bool,
                function_view<void()> after) const;
    void atomic(function_view<bool()> f, function_view<void()> after) const;
};

} // namespace dunlin
