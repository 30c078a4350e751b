// Query: lists the objects of a type in the order of an indexed field. For example, the ten best players:
//
//   auto top = node.all<player>().order_by(&player::score, dunlin::descending).limit(10);
//
//   for (auto& [key, score] : co_await top.read()) ...    waits only if objects must be read from the file
//   if (auto rows = top.local()) ...                      never waits; an empty optional if read() would have to wait
//   auto changes = top.watch();
//   while (auto rows = co_await changes.next()) ...       returns the ten rows now, and again whenever they change
//
// where() and its kin select objects. Each combination of fields has an index of its own:
//
//   node.all<order>().where(&order::user, "ada").order_by(&order::placed, dunlin::descending)
//   node.all<article>().where_any(&article::author, followed).where(&article::tags, "cpp").count()
//   node.all<article>().count_by(&article::tags).limit(10).read()
//
// query_condition.hpp has "or", "not", tests of text and references. With these, or with a field that has no index, one
// index narrows the query, and its objects are then examined. If none does, it fails with not_indexed, unless it is a
// scan().
//
// A query object is cheap to create and to copy. The first read builds the index, and waits for that. Then the index
// stays in the data file, and follows every change, made here or at peers (indexes.hpp). Objects with equal values are
// ordered by their keys; descending is the exact reverse of ascending. A row contains the key and the value of the
// field. objects() returns the objects themselves.
// Concurrent  A query shows what this node has seen. Nodes that have seen the same changes give the same answer.
// Cost        With n objects, a page takes O(log n + rows). Its total, skip() and a rank pass the rows that they count,
//             unless the index is in memory.
// Bounds      Without a limit, a read returns all rows, and fails with bad_call if there are more than 100,000. A watch
//             needs a limit.
// Errors      Without a data file, a query fails with memory_full if the indexes need more than half of the memory.
// Shards      In a sharded space, a query merges the rows of all shards. local() and rank() give nothing there.
// Threads     Use it on the executor of the space.
#pragma once
#include "node.hpp"
#include "query_builder.hpp"
#include "query_condition.hpp"
#include "snapshot.hpp"
#include <charconv>
#include <map>

namespace dunlin {

enum class order : bool { ascending, descending };
inline constexpr auto ascending = order::ascending, descending = order::descending;

template <class V> struct ranked {
    std::string key;
    V value;
    friend bool operator==(ranked const&, ranked const&) = default;
};

/// The rows that a query returns, in its order.
template <class V> class ranking {
    std::vector<ranked<V>> rows_;
    std::vector<std::string> json_;
    std::size_t first_ = 0, total_ = 0;
    bool exact_ = true;

public:
    ranking() = default;
    explicit ranking(index_page const& p);
    ///@{
    /// The rows, in order.
    auto begin() const { return rows_.begin(); }
    auto end() const { return rows_.end(); }
    std::size_t size() const { return rows_.size(); }
    bool empty() const { return rows_.empty(); }
    ranked<V> const& operator[](std::size_t n) const {
        if (n >= rows_.size()) throw_out_of_bound("a ranking has no row at this position");
        return rows_[n];
    }
    ///@}
    /// After with_json(): the object of each row, or `null` if it was erased since the row was read.
    std::vector<std::string> const& json() const { return json_; }
    /// How many rows of the query come before the first one here.
    std::size_t first() const { return first_; }
    /// How many rows there would be without after, skip and limit.
    std::size_t total() const { return total_; }
    /// True if the limit has left out rows behind the last one.
    bool has_more() const { return first_ + rows_.size() < total_; }
    /// False in the report of a watch if this node's file is damaged. Then objects may be missing, or be sorted by an
    /// old value, until the node has fetched them from peers. A read fails with object_unknown instead.
    bool is_exact() const { return exact_; }
    friend bool operator==(ranking const& a, ranking const& b) { return a.rows_ == b.rows_; }
};

template <class V> ranking<V>::ranking(index_page const& p)
    : json_(p.objects), first_(p.first), total_(p.total), exact_(p.exact) {
    rows_.reserve(p.rows.size());
    for (auto& r : p.rows) rows_.push_back({r.key, index_value_in<V>(r.value)});
}

/// Snapshots of the objects of one page. It lacks those that were erased or have left the selection meanwhile.
template <class T, class V> struct snapshot_page : std::vector<ref<T>> {
    /// They have the total, and the last row for after().
    ranking<V> rows;
};

template <class T, class V> snapshot_page<T, V> typed_page(loaded_page& found) {
    snapshot_page<T, V> page{std::vector<ref<T>>(found.objects.size()), ranking<V>(found.rows)};
    for (std::size_t k = 0; k < page.size(); ++k) page[k] = ref<T>(std::move(found.objects[k]));
    return page;
}

/// Some objects of an iteration, in its order.
template <class T> struct object_batch : std::vector<ref<T>> {
    object_batch() = default;
    explicit object_batch(opened_objects found) {
        for (auto& o : found.take()) this->emplace_back(std::move(o));
    }
};

/// Returns any number of objects, a batch at a time. None comes twice, also if the loop moves it. Those that this
/// node creates after the first next() are left out.
template <class T> class object_cursor {
    query_body what_;
    std::shared_ptr<iteration_place> place_ = what_.begin_iteration();

public:
    explicit object_cursor(query_body what) : what_(std::move(what)) {}

    /// The next objects; none at the end. A query with a limit of up to 1,000 returns all of them at once.
    template <class Token = default_token> auto next(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code, object_batch<T>)>(std::forward<Token>(token),
                                                                          what_.next_objects(place_));
    }
};

template <class V> class query_watch {
    query_body what_;
    std::shared_ptr<reported_page> last_ = std::make_shared<reported_page>();

public:
    explicit query_watch(query_body what) : what_(std::move(what)) {}
    query_watch(query_watch&&) = default;
    query_watch& operator=(query_watch&&) = default;

    /// The first call returns the present rows. Each later call waits until the rows differ from those returned last.
    /// If several changes happened meanwhile, you get their result once. Empty when the node has stopped.
    template <class Token = default_token> auto next(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code, std::optional<ranking<V>>)>(std::forward<Token>(token),
                                                                                    what_.next(last_));
    }
};

template <class V> struct counted {
    V value;
    std::size_t count;
    friend bool operator==(counted const&, counted const&) = default;
};

template <class V> struct value_counts : std::vector<counted<V>> {
    value_counts() = default;
    explicit value_counts(index_page const& p) {
        for (auto const& r : p.rows) this->push_back({index_value_in<V>(r.value), count_in(r)});
    }
};

/// The result of count_by(). Its cost grows with the number of different values.
template <class V> class count_query {
    query_body what_;

public:
    explicit count_query(query_body what) : what_(std::move(what)) {}

    /// Returns at most `n` values.
    count_query limit(std::size_t n) const {
        auto other = *this;
        other.what_.range().limit = n;
        other.what_.has_limit = true;
        return other;
    }
    /// The most frequent value comes first. Values with equal counts are in their own order.
    template <class Token = default_token> auto read(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, value_counts<V>)>(std::forward<Token>(token),
                                                                          what_.reading_complete());
    }
};

/// The result of aggregate() for a field with values of the type V.
template <class V> class field_aggregate {
    using value = typename decltype(std::optional(std::declval<V>()))::value_type;
    value_sums sums_;

    std::optional<value> extreme(std::string const& bytes) const {
        return sums_.count ? std::optional(index_value_in<V>(bytes)) : std::nullopt;
    }

public:
    field_aggregate() = default;
    explicit field_aggregate(value_sums sums) : sums_(std::move(sums)) {}

    /// How many objects there are.
    std::size_t objects() const { return sums_.objects; }
    /// How many values they have. An empty optional has none.
    std::size_t count() const { return sums_.count; }
    /// A double, a decimal, a duration or a std::int64_t. Throws out_of_bound if it does not fit. It is 0 without
    /// values.
    auto sum() const {
        if constexpr (std::floating_point<value>) {
            return sums_.real_sum();
        } else if constexpr (std::same_as<value, decimal>) {
            return exact_sum();
        } else {
            static_assert(std::integral<value> || std::convertible_to<value, std::chrono::nanoseconds>,
                          "only numbers and durations have a sum");
            auto const text = sums_.exact_sum();
            std::int64_t whole = 0;
            if (std::from_chars(text.data(), text.data() + text.size(), whole).ec != std::errc())
                throw_out_of_bound("this sum has more than 64 bits; use exact_sum()");
            return std::conditional_t<std::integral<value>, std::int64_t, std::chrono::nanoseconds>(whole);
        }
    }
    /// The sum of integers or decimals.
    decimal exact_sum() const requires(!std::floating_point<value>) { return decimal(sums_.exact_sum()); }
    ///@{
    /// Nothing if there is no value. The average of durations is in nanoseconds.
    std::optional<value> minimum() const { return extreme(sums_.least); }
    std::optional<value> maximum() const { return extreme(sums_.greatest); }
    std::optional<double> average() const {
        return sums_.has_numbers() ? std::optional(sums_.real_sum() / double(sums_.count)) : std::nullopt;
    }
    ///@}
};

/// A field that a query may name.
template <class M>
concept queried_field = indexable<field_in<M>>;

/// The target of a reference, other than by the text of its key.
template <class T> struct target_key {
    std::string key;
    target_key(ref<T> const& object) : key(object.key()) {}
    target_key(snapshot<T> const& object) : key(object.key()) {}
    template <integer_key N> target_key(N number) : key(std::to_string(number)) {}
};

template <class T, class F> class query;
template <class T, class F> class basic_selection;

/// The objects of a type that fulfil some conditions. Await its coroutines on the executor of the space.
template <class T> class basic_object_group {
    template <class F> basic_selection<T, F> narrowed(query_condition<T> condition) const {
        return changed<basic_selection<T, F>>([&](query_builder& q) { q.where(std::move(condition.expression)); });
    }
    template <class V> static awaitable<field_aggregate<V>> one_aggregate(query_builder of) {
        auto all = co_await read_sums(std::move(of));
        co_return field_aggregate<V>(std::move(all.front().sums));
    }
    template <class V, class G> static awaitable<std::map<G, field_aggregate<V>>> aggregates(query_builder of) {
        auto const query = of.body();
        auto const page =
            co_await wait_for<void(boost::system::error_code, index_page)>(default_token(), query.reading_exactly());
        std::map<G, field_aggregate<V>> all;
        for (auto const& row : page.rows) all.emplace(index_value_in<G>(row.value), value_sums::read(row.key));
        co_return all;
    }
    template <class V> static awaitable<decltype(field_aggregate<V>().minimum())>
    extreme_of(query_builder of, indexed_field field, bool is_greatest) {
        auto sums = co_await read_extreme(std::move(of), field, is_greatest);
        field_aggregate<V> const found(std::move(sums));
        if (is_greatest) co_return found.maximum();
        co_return found.minimum();
    }
    static awaitable<ref<T>> first_of(query_builder of) {
        auto object = co_await first_object(std::move(of));
        co_return ref<T>(std::move(object));
    }

protected:
    query_builder built_;

    template <class Result, class Change> Result changed(Change change) const {
        auto other = built_;
        change(other);
        return Result(std::move(other));
    }

public:
    explicit basic_object_group(query_scope in) : built_(std::move(in), struct_of<T>()) {}
    explicit basic_object_group(query_builder built) : built_(std::move(built)) {}
    ///@{
    /// For threaded_query.
    friend query_builder& builder_of(basic_object_group& group) { return group.built_; }
    friend query_builder const& builder_of(basic_object_group const& group) { return group.built_; }
    ///@}

    /// These objects in the order of a field. It replaces an earlier order.
    template <queried_field M, base_of<T> B> query<T, field_in<M>> order_by(M B::*member, order by = ascending) const {
        static_assert(!is_set_field<field_in<M>>, "a set cannot be used for ordering: use it in where() or count_by()");
        return changed<query<T, field_in<M>>>([&](query_builder& q) {
            q.order_by({indexed_field_of<T, M>(member), by == descending});
        });
    }
    ///@{
    /// Those of them whose field has this value. A set must have it as an element. A reference takes its target too.
    template <queried_field M, base_of<T> B>
    basic_selection<T, field_in<M>> where(M B::*member, compared_with<M> const& value) const {
        return narrowed<field_in<M>>(the<T>(member) == value);
    }
    template <queried_field M, base_of<T> B> auto where(M B::*member, target_key<typename M::target> const& to) const {
        return where(member, value_for_query<M>(to.key));
    }
    template <queried_field M, base_of<T> B, std::same_as<std::string_view> V> auto where(M B::*member, V text) const {
        return where(member, value_for_query<M>(text));
    }
    ///@}
    /// Those that meet a condition of query_condition.hpp.
    basic_selection<T, no_field> where(query_condition<T> const& condition) const {
        return narrowed<no_field>(condition && query_condition<T>());
    }
    /// Those that have one of up to 10,000 values.
    template <queried_field M, class Values = std::initializer_list<value_for_query<M>>, base_of<T> B>
    basic_selection<T, no_field> where_any(M B::*member, Values const& values) const {
        return narrowed<no_field>(the<T>(member).one_of(values));
    }
    ///@{
    /// Those whose value is within this bound. An optional without a value is within none.
    template <queried_field M, base_of<T> B> auto where_at_least(M B::*member, compared_with<M> const& v) const {
        return narrowed<field_in<M>>(the<T>(member) >= v);
    }
    template <queried_field M, base_of<T> B> auto where_above(M B::*member, compared_with<M> const& v) const {
        return narrowed<field_in<M>>(the<T>(member) > v);
    }
    template <queried_field M, base_of<T> B> auto where_at_most(M B::*member, compared_with<M> const& v) const {
        return narrowed<field_in<M>>(the<T>(member) <= v);
    }
    template <queried_field M, base_of<T> B> auto where_below(M B::*member, compared_with<M> const& v) const {
        return narrowed<field_in<M>>(the<T>(member) < v);
    }
    ///@}
    /// For a query that reads all objects. Its fields get no index. It sees each object at another moment, and cannot
    /// be watched.
    basic_object_group scan() const {
        return changed<basic_object_group>([](query_builder& q) { q.wish.origin = row_origin::scan; });
    }
    ///@{
    /// As in a query. The keys give the order.
    query<T, no_field> limit(std::size_t n) const { return where(query_condition<T>()).limit(n); }
    query<T, no_field> skip(std::size_t n) const { return where(query_condition<T>()).skip(n); }
    template <class... Token> auto page(Token&&... token) const {
        return where(query_condition<T>()).page(std::forward<Token>(token)...);
    }
    ///@}

    /// How many of these objects have each value, or each element.
    template <queried_field M, base_of<T> B> count_query<value_for_query<M>> count_by(M B::*member) const {
        auto other = built_;
        other.count_by(indexed_field_of<T, M>(member));
        return count_query<value_for_query<M>>(other.body());
    }
    /// Returns the field_aggregate of a field. With further fields, it returns a std::map with one for each of their
    /// values, or for each tuple of them. There may be 100,000.
    template <queried_field M, base_of<T> B, queried_field... G, base_of<T>... C>
    auto aggregate(M B::*member, G C::*... groups) const {
        auto other = built_;
        other.aggregate(indexed_field_of<T, M>(member), {indexed_field_of<T, G>(groups)...});
        if constexpr (sizeof...(G) == 0)
            return one_aggregate<value_for_query<M>>(std::move(other));
        else if constexpr (sizeof...(G) == 1)
            return aggregates<value_for_query<M>, value_for_query<G>...>(std::move(other));
        else
            return aggregates<value_for_query<M>, std::tuple<value_for_query<G>...>>(std::move(other));
    }
    ///@{
    /// That part of aggregate(). For an indexed field, they read only one end of an index.
    template <queried_field M, base_of<T> B> auto minimum(M B::*member) const {
        return extreme_of<value_for_query<M>>(built_, indexed_field_of<T, M>(member), false);
    }
    template <queried_field M, base_of<T> B> auto maximum(M B::*member) const {
        return extreme_of<value_for_query<M>>(built_, indexed_field_of<T, M>(member), true);
    }
    ///@}
    /// The first object, as get() returns it, or an empty ref.
    awaitable<ref<T>> first() const { return first_of(built_); }
    /// True if there is one.
    awaitable<bool> exists() const { return has_rows(built_); }
    /// Reads the page, and says how.
    awaitable<query_explanation> explain() const { return explain_query(built_); }
    ///@{
    /// Calls space::update() for each of these objects, or erases it. Returns their number. After an error, the
    /// changes so far stay. Outside of a transaction this is no lock: two callers may both find an object, and change
    /// it. So in an ordinary type, update() throws bad_call if it changes a tested field of the one object that the
    /// query names by its key or a unique value.
    template <class F> awaitable<std::size_t> update(F change) const;
    awaitable<std::size_t> erase() const;
    ///@}
};

template <class T, class F> class query : public basic_object_group<T> {
    mutable std::shared_ptr<query_body const> planned_; // at its first use
    using page_of_objects = snapshot_page<T, typename query_value<F>::type>;
    static awaitable<page_of_objects> read_page(awaitable<std::shared_ptr<loaded_page>> loading) {
        auto const found = co_await std::move(loading);
        co_return typed_page<T, typename query_value<F>::type>(*found);
    }

    query_body const& what() const {
        if (!planned_) planned_ = this->built_.shared_body();
        return *planned_;
    }
    template <class Set> query with(Set set) const { return this->template changed<query>(set); }
    query also(query_condition<T> condition) const {
        return with([&](query_builder& q) { q.also_where(std::move(condition.expression)); });
    }

    template <class V> query within(std::string_view lookup, V const& v) const {
        return with([&](query_builder& q) { q.keep_within(lookup, index_bytes_of<F>(v)); });
    }
    template <class V> query within(std::string_view lookup, any_number<V> const& n) const {
        if (n.other.empty()) return within(lookup, n.value);
        return with([&](query_builder& q) { q.keep_within(lookup, n.kind, n.other); });
    }

    template <class G, class... Fs> static several_fields<Fs..., G> with_field(several_fields<Fs...>*);
    template <class G> static std::conditional_t<std::same_as<F, no_field>, G, several_fields<F, G>> with_field(void*);
    template <class... Fs, class V> static std::vector<std::string> sortable(several_fields<Fs...>*, V const& values) {
        return std::apply([](auto const&... one) { return std::vector<std::string>{index_bytes_of<Fs>(one)...}; },
                          values);
    }
    template <class V> static std::vector<std::string> sortable(void*, V const& value) {
        return std::vector(std::same_as<F, no_field> ? 0 : 1, index_bytes_of<F>(value));
    }
    static constexpr F* fields = nullptr;

public:
    using value_type = typename query_value<F>::type;
    using rows = ranking<value_type>;

    explicit query(query_builder built) : basic_object_group<T>(std::move(built)) { this->built_.declare(); }

    ///@{
    /// As in a basic_object_group, but the rows keep their order.
    template <queried_field M, base_of<T> B> query where(M B::*member, compared_with<M> const& value) const {
        return also(the<T>(member) == value);
    }
    template <queried_field M, base_of<T> B> auto where(M B::*member, target_key<typename M::target> const& to) const {
        return where(member, value_for_query<M>(to.key));
    }
    template <queried_field M, base_of<T> B, std::same_as<std::string_view> V> auto where(M B::*member, V text) const {
        return where(member, value_for_query<M>(text));
    }
    query where(query_condition<T> const& condition) const { return also(condition && query_condition<T>()); }
    template <queried_field M, class Values = std::initializer_list<value_for_query<M>>, base_of<T> B>
    query where_any(M B::*member, Values const& values) const {
        return also(the<T>(member).one_of(values));
    }
    template <queried_field M, base_of<T> B> auto where_at_least(M B::*member, compared_with<M> const& v) const {
        return also(the<T>(member) >= v);
    }
    template <queried_field M, base_of<T> B> auto where_above(M B::*member, compared_with<M> const& v) const {
        return also(the<T>(member) > v);
    }
    template <queried_field M, base_of<T> B> auto where_at_most(M B::*member, compared_with<M> const& v) const {
        return also(the<T>(member) <= v);
    }
    template <queried_field M, base_of<T> B> auto where_below(M B::*member, compared_with<M> const& v) const {
        return also(the<T>(member) < v);
    }
    query scan() const {
        return with([](query_builder& q) { q.wish.origin = row_origin::scan; });
    }
    ///@}
    /// Orders rows with equal values by a further field. The value of a row is then a tuple.
    template <queried_field M, base_of<T> B> auto then_by(M B::*member, order by = ascending) const {
        return this->template changed<query<T, decltype(with_field<field_in<M>>(fields))>>([&](query_builder& q) {
            q.then_by({indexed_field_of<T, M>(member), by == descending});
        });
    }

    /// Returns at most `n` rows.
    query limit(std::size_t n) const {
        return with([&](query_builder& q) { q.limit(n); });
    }
    /// Leaves out the first `n` rows.
    query skip(std::size_t n) const {
        return with([&](query_builder& q) { q.wish.page.skip = n; });
    }
    /// Begins behind this row, also if it has moved or was erased since. For the next page, pass the last row of a
    /// page. Then each row that does not move is returned exactly once, whatever happens to the others.
    query after(ranked<value_type> const& row) const {
        return with([&](query_builder& q) { q.after(row.key, sortable(fields, row.value)); });
    }
    /// Only rows whose value is `v` or greater, in ascending and in descending order.
    query at_least(comparable_to<value_type> const& v) const { return within("gte", v); }
    /// Only rows whose value is `v` or less.
    query at_most(comparable_to<value_type> const& v) const { return within("lte", v); }
    /// Does not count the rows outside of the page. Then only has_more() is of use, and not first() and total().
    query without_total() const {
        return with([](query_builder& q) { q.wish.page.wants_total = false; });
    }
    /// read() also returns the objects as JSON. If they have more than 4 MiB, a page with a limit ends early, and one
    /// without fails.
    query with_json() const {
        return with([](query_builder& q) { q.with_json = true; });
    }

    /// Returns the rows from the memory. Its first call may block to copy the index there. Returns nothing before the
    /// first read() or watch of this index in this run, while an object is being loaded or is unknown, and if the
    /// indexes would need more than half of the memory.
    std::optional<rows> local() const {
        auto p = what().local();
        return p ? std::optional<rows>(*p) : std::nullopt;
    }
    /// Returns the position of an object among the rows, counted from 0 and ignoring the page. Returns nothing if
    /// the object is not among them, or if the answer would not be exact: see local().
    std::optional<std::size_t> rank(std::string_view key) const { return what().rank(key); }
    /// Like rank(), but for an index of any size.
    template <class Token = default_token> auto read_rank(object_key key, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::optional<std::size_t>)>(std::forward<Token>(token),
                                                                                     what().ranking_of(std::move(key)));
    }
    /// How many rows there are, whatever after(), skip() and limit() say.
    template <class Token = default_token> auto count(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::size_t)>(std::forward<Token>(token), what().counting());
    }
    /// The objects of all rows, or of as many as limit() says. A sharded space gives snapshots.
    object_cursor<T> objects() const { return object_cursor<T>(what()); }
    /// Returns the rows, with every change that this node has seen before the call. Starts the node if it was not
    /// started, and waits for the first synchronisation, as open() does.
    template <class Token = default_token> auto read(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, rows)>(std::forward<Token>(token), what().reading_complete());
    }
    ///@{
    /// Like read(), but returns a snapshot_page.
    awaitable<page_of_objects> page() const { return read_page(load_shared_page(what())); }
    template <class Token> auto page(Token&& token) const {
        return with_token(what().scope().executor(), page(), std::forward<Token>(token));
    }
    ///@}
    /// Reports the rows now, and again whenever they have changed. It needs limit().
    query_watch<value_type> watch() const { return query_watch<value_type>(what()); }
};

/// The result of where() and its kin. Read it as a query, whose rows are ordered by the field that was named last, and
/// by their keys. Or go on with another condition, with order_by() or with count_by().
template <class T, class F> class basic_selection : public query<T, F> {
    using group = basic_object_group<T>;

public:
    using query<T, F>::query;
    using group::where, group::where_any, group::where_at_least, group::where_above, group::where_at_most,
        group::where_below;
};

/// The last parameter has no effect.
template <class T, bool = false> using object_group = basic_object_group<T>;
template <class T, class F, bool = false> using selection = basic_selection<T, F>;

/// The objects of a type in a space.
template <class T> class objects_of : public object_group<T> {
public:
    explicit objects_of(query_scope in) : object_group<T>(std::move(in)) {}

    /// Their keys in order, see key_query.hpp. It needs no indexed field.
    key_query keys() const { return key_query(this->built_.scope(), struct_of<T>()); }
    /// How many there are, see key_query::count().
    template <class Token = default_token> auto count(Token&& token = Token()) const {
        return keys().count(std::forward<Token>(token));
    }
    /// All of them, in the order that is quickest to read. A sharded space gives snapshots.
    object_cursor<T> objects() const { return object_cursor<T>(this->built_.body_for_loop()); }
    /// Creates an object for each element of a vector or a view, with fill(T&, element). key(element) gives the keys,
    /// which are random without it. Returns their number. It works in batches, and has the result of a loop: after an
    /// error, which names its row, the earlier objects stay. A `fill` that throws or returns false may be called again.
    template <class Elements, class F, class Key = std::nullptr_t>
    awaitable<std::size_t> create_many(Elements&& elements, F fill, Key key = {}) const {
        return create_each(std::forward<Elements>(elements), std::move(fill), std::move(key), false);
    }
    /// The same with get_or_create(): it leaves out the keys that exist, and needs no other node.
    template <class Elements, class F, class Key>
    awaitable<std::size_t> create_missing(Elements&& elements, F fill, Key key) const {
        return create_each(std::forward<Elements>(elements), std::move(fill), std::move(key), true);
    }
    ///@{
    /// The object with this key, or with this value of a unique field, and true if this call has created it.
    template <class F> awaitable<std::pair<ref<T>, bool>> get_or_create(object_key key, F fill) const;
    template <class M, base_of<T> B, class F>
    awaitable<std::pair<ref<T>, bool>> get_or_create(M B::*member, sought_in<M> value, F fill) const;
    ///@}

private:
    template <class Elements, class F, class Key>
    awaitable<std::size_t> create_each(Elements&& elements, F fill, Key key, bool only_missing) const;
};

template <class H> template <class T> query_scope object_calls<H>::scope_for() const {
    return query_scope(static_cast<H const&>(*this).scope()).of_program(home_of<T>);
}
template <class H> template <class T> objects_of<T> object_calls<H>::all() const {
    return objects_of<T>(scope_for<T>());
}

} // namespace dunlin
