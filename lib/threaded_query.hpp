// Threaded query: a query of a threaded_node. It is built like one of query.hpp, and its results block.
//
//   for (auto const& p : db.all<player>().order_by(&player::score, dunlin::descending).limit(10)) ...
//
// Objects come as snapshots. In a transaction, the results are a part of it, and objects come as its private copies.
// That holds also for a query that was built before.
// Threads  Any thread may use it. It may outlive its node, and then fails with `stopped`.
#pragma once
#include "threaded_watch.hpp"

namespace dunlin {

namespace blocking {
///@{
/// The results that do not depend on a type.
index_page rows_of(link const& db, query_builder const& query);
std::shared_ptr<loaded_page> page_of(link const& db, query_builder const& query);
std::size_t count_of(link const& db, query_builder const& query);
pinned first_of(link const& db, query_builder const& query);
///@}

/// Reads the objects of a query, a batch at a time.
class cursor {
public:
    cursor(link const& db, query_builder const& query);
    /// Empty at the end.
    pinned next();

private:
    struct state;
    std::shared_ptr<state> state_;
};
} // namespace blocking

/// The keys of a type, see key_query.hpp.
class threaded_keys {
public:
    /// threaded_query::keys() calls this.
    threaded_keys(blocking::link const& db, key_query keys) : db_(db), keys_(std::move(keys)) {}

    ///@{
    /// As in a key_query.
    threaded_keys prefix(std::string_view bytes) const { return {db_, keys_.prefix(bytes)}; }
    threaded_keys after(std::string_view key) const { return {db_, keys_.after(key)}; }
    threaded_keys limit(std::size_t n) const { return {db_, keys_.limit(n)}; }
    key_page read() const;
    std::size_t count() const;
    ///@}

private:
    blocking::link db_;
    key_query keys_;
};

/// `Query` is the class of query.hpp that it wraps.
template <class T, class Query = objects_of<T>> class threaded_query {
    blocking::link db_;
    Query query_;

    template <class F> auto then(F const& make) const {
        std::optional<decltype(make())> next;
        db_.locked([&] { next.emplace(make()); });
        return threaded_query<T, decltype(make())>(db_, std::move(*next));
    }
    /// `call` gets the query in the transaction of this thread, and returns what a coroutine would await.
    template <class F> auto result_of(F const& call) const {
        auto const at = db_.get();
        auto const begin = [&](node&) {
            auto own = query_;
            builder_of(own).move_to(blocking::in_transaction(*at, builder_of(own).scope()));
            return call(own);
        };
        return blocking::run(*at, begin);
    }
    /// Without a condition or an order, the keys give the order.
    static auto as_query(Query const& q) {
        if constexpr (requires { typename Query::rows; })
            return q;
        else
            return q.where(query_condition<T>());
    }

public:
    /// threaded_node::all() calls this.
    threaded_query(blocking::link const& db, Query query) : db_(db), query_(std::move(query)) {}

    ///@{
    /// Returns another query, see query.hpp.
    template <class... A> auto where(A const&... a) const {
        return then([&] { return query_.where(a...); });
    }
    template <class Other>
    requires(!std::same_as<Other, T>) void where(query_condition<Other> const&) const {
        static_assert(blocking::never<Other>,
                      "name a field of the query's own type; for an inherited one, write the<T>(&T::field)");
    }
    template <class M, class B, class Values = std::initializer_list<value_for_query<M>>>
    auto where_any(M B::*member, Values const& values) const {
        return then([&] { return query_.where_any(member, values); });
    }
    template <class M, class B> auto where_at_least(M B::*member, compared_with<M> const& v) const {
        return then([&] { return query_.where_at_least(member, v); });
    }
    template <class M, class B> auto where_above(M B::*member, compared_with<M> const& v) const {
        return then([&] { return query_.where_above(member, v); });
    }
    template <class M, class B> auto where_at_most(M B::*member, compared_with<M> const& v) const {
        return then([&] { return query_.where_at_most(member, v); });
    }
    template <class M, class B> auto where_below(M B::*member, compared_with<M> const& v) const {
        return then([&] { return query_.where_below(member, v); });
    }
    template <class M, class B> auto order_by(M B::*member, order by = ascending) const {
        static_assert(base_of<B, T>, "name a field of the query's own type");
        if constexpr (base_of<B, T>) return then([&] { return query_.order_by(member, by); });
    }
    template <class M, class B> auto then_by(M B::*member, order by = ascending) const {
        return then([&] { return query_.then_by(member, by); });
    }
    auto limit(std::size_t n) const {
        return then([&] { return query_.limit(n); });
    }
    auto skip(std::size_t n) const {
        return then([&] { return query_.skip(n); });
    }
    template <class Q = Query> auto after(ranked<typename Q::value_type> const& row) const {
        return then([&] { return query_.after(row); });
    }
    template <class Q = Query> auto at_least(comparable_to<typename Q::value_type> const& v) const {
        return then([&] { return query_.at_least(v); });
    }
    template <class Q = Query> auto at_most(comparable_to<typename Q::value_type> const& v) const {
        return then([&] { return query_.at_most(v); });
    }
    auto scan() const {
        return then([&] { return query_.scan(); });
    }
    auto without_total() const {
        return then([&] { return as_query(query_).without_total(); });
    }
    ///@}

    /// A loop gives the objects of all rows, or of as many as limit() says. Each comes once, also if the loop moves it.
    /// Those that this node creates meanwhile are left out.
    class iterator {
        std::optional<blocking::cursor> rest_;
        ref<T> present_;

    public:
        using value_type = ref<T>;
        using difference_type = std::ptrdiff_t;
        using reference = ref<T> const&;
        using pointer = ref<T> const*;
        using iterator_category = std::input_iterator_tag;

        iterator() = default;
        explicit iterator(blocking::cursor all) : rest_(std::move(all)) { ++*this; }
        /// The present object.
        reference operator*() const { return present_; }
        /// The present object.
        pointer operator->() const { return &present_; }
        /// Goes to the next object, and may wait for it.
        iterator& operator++() {
            present_ = ref<T>(rest_->next());
            return *this;
        }
        /// The same, but returns an iterator that still has the object before.
        iterator operator++(int) {
            auto before = *this;
            ++*this;
            return before;
        }
        friend bool operator==(iterator const& a, iterator const& b) { return a.present_ == b.present_; }
    };
    /// Begins a loop, and waits for its first object.
    iterator begin() const { return iterator(blocking::cursor(db_, builder_of(query_))); }
    /// An iterator equals this one after the last object.
    iterator end() const { return {}; }
    /// A usual mistake, which stops the compiler. Loop over the query itself.
    template <class U = T> void objects() const {
        static_assert(blocking::never<U>, "on threads, loop over the query itself: for (auto const& one : query)");
    }

    /// A snapshot_page.
    auto page() const {
        using rows = decltype(as_query(query_));
        return typed_page<T, typename rows::value_type>(*blocking::page_of(db_, builder_of(query_)));
    }
    /// The keys and the values of the rows.
    auto read() const { return typename decltype(as_query(query_))::rows(blocking::rows_of(db_, builder_of(query_))); }
    /// How many objects there are, whatever after(), skip() and limit() say.
    std::size_t count() const { return blocking::count_of(db_, builder_of(query_)); }
    /// The first object, or an empty ref.
    ref<T> first() const { return ref<T>(blocking::first_of(db_, builder_of(query_))); }
    /// The position of an object among the rows, counted from 0.
    std::optional<std::size_t> rank(object_key const& key) const {
        return result_of([&](Query const& q) { return as_query(q).read_rank(key); });
    }
    /// How many objects have each value. The most frequent one comes first.
    template <class M, class B> auto count_by(M B::*member) const {
        return result_of([&](Query const& q) { return q.count_by(member).read(); });
    }
    /// The same for the `most` most frequent values.
    template <class M, class B> auto count_by(M B::*member, std::size_t most) const {
        return result_of([&](Query const& q) { return q.count_by(member).limit(most).read(); });
    }
    /// A query of the keys of all objects of the type, see key_query.
    threaded_keys keys() const requires std::same_as<Query, objects_of<T>> {
        std::optional<key_query> all;
        db_.locked([&] { all = query_.keys(); });
        return {db_, *all};
    }

    ///@{
    /// As in query.hpp.
    bool exists() const {
        return result_of([](Query const& q) { return q.exists(); });
    }
    template <class... Members> auto aggregate(Members... members) const {
        return result_of([&](Query const& q) { return q.aggregate(members...); });
    }
    template <class Member> auto minimum(Member member) const {
        return result_of([&](Query const& q) { return q.minimum(member); });
    }
    template <class Member> auto maximum(Member member) const {
        return result_of([&](Query const& q) { return q.maximum(member); });
    }
    query_explanation explain() const {
        return result_of([](Query const& q) { return q.explain(); });
    }
    template <class F> std::size_t update(F change) const {
        return result_of([&](Query const& q) { return q.update(std::move(change)); });
    }
    std::size_t erase() const {
        return result_of([](Query const& q) { return q.erase(); });
    }
    template <class... A> std::size_t create_many(A&&... a) const {
        return result_of([&](Query const& q) { return q.create_many(std::forward<A>(a)...); });
    }
    template <class... A> std::size_t create_missing(A&&... a) const {
        return result_of([&](Query const& q) { return q.create_missing(std::forward<A>(a)...); });
    }
    template <class... A> std::pair<ref<T>, bool> get_or_create(A&&... a) const {
        return result_of([&](Query const& q) { return q.get_or_create(std::forward<A>(a)...); });
    }
    ///@}

    ///@{
    /// Reports the rows now, and again whenever they have changed: to next(), or to f(rows). It needs limit().
    auto watch() const {
        return threaded_watch<typename decltype(as_query(query_))::rows>(blocking::any_watch(db_, builder_of(query_)));
    }
    template <class F> subscription watch(F f) const {
        using rows = typename decltype(as_query(query_))::rows;
        static_assert(std::invocable<F&, rows>, "the function gets the rows: write [](auto const& rows) { ... }");
        if constexpr (blocking::is_plain_function<F, rows>())
            return blocking::any_watch(db_, builder_of(query_))
                .follow([kept = std::make_shared<F>(std::move(f))](blocking::watch_report& found) {
                    (*kept)(rows(found.rows));
                });
        return {};
    }
    ///@}
};

} // namespace dunlin
