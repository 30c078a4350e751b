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
// A query object is cheap to create and to copy. The first read builds the index, and waits for that. Then the index
// stays in the data file, and follows every change, made here or at peers (indexes.hpp). Objects with equal values are
// ordered by their keys; descending is the exact reverse of ascending. A row contains the key and the value of the
// field. objects() returns the objects themselves.
// Concurrent  A query shows what this node has seen. Nodes that have seen the same changes give the same answer.
// Cost        With n objects, a page takes O(log n + rows). Its total, skip() and a rank pass the rows that they count,
//             unless the index is in memory.
// Bounds      A page has 100 rows if you set no limit. ranking::has_more() says whether more follow.
// Errors      Without a data file, a query fails with memory_full if the indexes need more than half of the memory.
// Shards      In a sharded space, a query merges the rows of all shards. local() and rank() give nothing there.
// Threads     Use it on the executor of the space.
#pragma once
#include "../crdt/indexed.hpp"
#include "key_query.hpp"
#include "node.hpp"
#include "space/core/index/query_plan.hpp"
#include <variant>

namespace dunlin {

enum class order : bool { ascending, descending };
inline constexpr auto ascending = order::ascending, descending = order::descending;

template <class V> struct ranked {
    std::string key;
    V value;
    friend bool operator==(ranked const&, ranked const&) = default;
};

/// In place of a field, for rows that are ordered only by their keys. Their value is a std::monostate.
struct no_field {};
template <class F> struct query_value { using type = typename indexed<F>::value_type; };
template <> struct query_value<no_field> { using type = std::monostate; };

/// Converts between values and the bytes that an index sorts.
template <class F> std::string index_bytes_of(typename query_value<F>::type const& v) {
    encoder out;
    if constexpr (!std::same_as<F, no_field>) indexed<F>::put_value(v, out);
    return out.take();
}
template <class V> V index_value_in(std::string const& bytes) {
    V v{};
    if constexpr (is_optional_with_order<V>)
        value_codec<V>::get(plain_value('a', bytes), v);
    else
        value_codec<V>::get(bytes, v);
    return v;
}

/// The rows that a query returns, in its order.
template <class V> class ranking {
    std::vector<ranked<V>> rows_;
    std::vector<std::string> json_;
    std::size_t first_ = 0, total_ = 0;
    bool exact_ = true;

public:
    ranking() = default;
    explicit ranking(index_page const& p) : json_(p.objects), first_(p.first), total_(p.total), exact_(p.exact) {
        rows_.reserve(p.rows.size());
        for (auto& r : p.rows) rows_.push_back({r.key, index_value_in<V>(r.value)});
    }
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
    /// False if this node's file is damaged. Then objects may be missing, or be sorted by an old value, until the node
    /// has fetched them from peers.
    bool is_exact() const { return exact_; }
    friend bool operator==(ranking const& a, ranking const& b) { return a.rows_ == b.rows_; }
};

namespace sharding {
struct index_name;
class page_watch;
} // namespace sharding

/// The page that the watch of a query returned last.
struct reported_page {
    index_page page;
    bool waits = false;
    std::shared_ptr<sharding::page_watch> of_shards{};
};

/// Where an iteration over objects goes on.
struct iteration_place {
    std::optional<index_row> row{}; // of a query
    std::int64_t hash = -1;         // of all objects
    std::size_t left = SIZE_MAX;
};

/// The next objects of an iteration. It moves on when they are taken, so a cancelled call loses none.
struct opened_objects {
    std::vector<pinned> objects{};
    iteration_place next{};
    std::shared_ptr<iteration_place> of{};

    std::vector<pinned> take() {
        if (of) *of = std::move(next);
        return std::move(objects);
    }
};

/// Rows, and snapshots of those of their objects that still meet the conditions.
struct loaded_page {
    index_page rows;
    std::vector<pinned> objects;
};

/// The part of a query that does not depend on its types.
class query_body {
    query_scope scope_;
    field_index* index_ = nullptr;                     // null in a sharded space, and for a scan
    std::shared_ptr<sharding::index_name const> name_; // null unless index_ is
    struct_ops const* type_;
    query_plan plan_;

public:
    bool has_limit = false, with_json = false;

    query_body(query_scope in, struct_ops const& type, query_plan plan);
    query_body(query_scope in, struct_ops const& type, indexed_fields const& fields)
        : query_body(std::move(in), type, query_plan{{fields}}) {}
    query_scope const& scope() const { return scope_; }
    struct_ops const& type() const { return *type_; }
    query_plan& plan() { return plan_; }
    query_plan const& plan() const { return plan_; }
    index_range& range() { return plan_.range; }
    index_range const& range() const { return plan_.range; }

    std::optional<index_page> local() const;
    /// Like local(), but it never blocks.
    std::optional<index_page> at_once() const;
    std::optional<std::size_t> rank(std::string_view key) const;
    call_start<index_page> reading() const;
    /// These three fail with object_unknown if the answer would not be exact.
    call_start<index_page> reading_exactly() const;
    call_start<std::size_t> counting() const;
    call_start<std::optional<std::size_t>> ranking_of(std::string key) const;
    call_start<std::optional<index_page>> next(std::shared_ptr<reported_page> const& last) const;
    /// True if the object meets the conditions now.
    bool selects(object const& o) const;
    sharding::index_name name() const;
    /// Like at_once(), but only if read() would give the same without waiting.
    std::optional<index_page> answer_now() const;
    /// Without fields, it iterates over all objects.
    std::shared_ptr<iteration_place> begin_iteration() const;
    call_start<opened_objects> next_objects(std::shared_ptr<iteration_place> const& place) const;

private:
    space_body& body() const { return *scope_.in().body(); }
    /// With `last`, it waits for other rows.
    void read(std::shared_ptr<index_page> last, page_handler handler) const;
    void read_others_of_shards(std::shared_ptr<reported_page> const& last, page_handler handler) const;
};

awaitable<loaded_page> load_page(query_body of);
/// Leaves out the snapshots that are empty, or do not meet the conditions.
awaitable<std::vector<pinned>> only_selected(query_plan plan, awaitable<std::vector<pinned>> loading);

/// Snapshots of the objects of one page. It lacks those that were erased or have left the selection meanwhile.
template <class T, class V> struct snapshot_page : std::vector<ref<T>> {
    /// They have the total, and the last row for after().
    ranking<V> rows;
};

/// Some objects of an iteration, in its order.
template <class T> struct object_batch : std::vector<ref<T>> {
    object_batch() = default;
    explicit object_batch(opened_objects found) {
        for (auto& o : found.take()) this->emplace_back(std::move(o));
    }
};

/// Returns any number of objects, a batch at a time. An object whose place changes meanwhile may come twice, or never.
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

template <class T, class F> class query {
    query_body what_;
    using page_of_objects = snapshot_page<T, typename query_value<F>::type>;
    static awaitable<page_of_objects> read_page(query of) {
        page_of_objects page;
        auto found = co_await load_page(of.what_);
        page.rows = rows(found.rows);
        for (auto& one : found.objects) page.emplace_back(std::move(one));
        co_return page;
    }

    template <class Set> query with(Set set) const {
        auto other = *this;
        set(other.what_);
        return other;
    }

public:
    using value_type = typename query_value<F>::type;
    using rows = ranking<value_type>;
    /// Deprecated: limit() takes any number.
    static constexpr std::size_t limit_max = 10'000;

    explicit query(query_body what) : what_(std::move(what)) {}

    /// Returns at most `n` rows. The default is 100.
    query limit(std::size_t n) const {
        return with([&](query_body& q) {
            q.range().limit = n;
            q.has_limit = true;
        });
    }
    /// Leaves out the first `n` rows.
    query skip(std::size_t n) const {
        return with([&](query_body& q) { q.range().skip = n; });
    }
    /// Begins behind this row, also if it has moved or was erased since. For the next page, pass the last row of a
    /// page. Then each row that does not move is returned exactly once, whatever happens to the others.
    query after(ranked<value_type> const& row) const {
        return with([&](query_body& q) { q.plan().set_after(row.key, index_bytes_of<F>(row.value)); });
    }
    /// Only rows whose value is `v` or greater, in ascending and in descending order.
    query at_least(value_type const& v) const {
        return with([&](query_body& q) { q.range().from = index_bytes_of<F>(v); });
    }
    /// Only rows whose value is `v` or less.
    query at_most(value_type const& v) const {
        return with([&](query_body& q) { q.plan().set_greatest(index_bytes_of<F>(v)); });
    }
    /// Does not count the rows outside of the page. Then only has_more() is of use, and not first() and total().
    query without_total() const {
        return with([](query_body& q) { q.range().wants_total = false; });
    }
    /// read() also returns the objects as JSON. A page then ends early if they have more than 4 MiB.
    query with_json() const {
        return with([](query_body& q) { q.with_json = true; });
    }

    /// Returns the rows from the memory. Its first call may block to copy the index there. Returns nothing before the
    /// first read() or watch of this index in this run, while an object is being loaded, and if the indexes would need
    /// more than half of the memory.
    std::optional<rows> local() const {
        auto p = what_.local();
        return p ? std::optional<rows>(*p) : std::nullopt;
    }
    /// Returns the position of an object among the rows, counted from 0 and ignoring the page. Returns nothing if
    /// the object is not among them, or if the answer would not be exact: see local() and ranking::is_exact().
    std::optional<std::size_t> rank(std::string_view key) const { return what_.rank(key); }
    /// Like rank(), but for an index of any size.
    template <class Token = default_token> auto read_rank(object_key key, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::optional<std::size_t>)>(std::forward<Token>(token),
                                                                                     what_.ranking_of(std::move(key)));
    }
    /// How many rows there are, whatever after(), skip() and limit() say.
    template <class Token = default_token> auto count(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::size_t)>(std::forward<Token>(token), what_.counting());
    }
    /// The objects of all rows, or of as many as limit() says. Throws bad_call in a sharded space: use page().
    object_cursor<T> objects() const { return object_cursor<T>(what_); }
    /// Returns the rows, with every change that this node has seen before the call. Starts the node if it was not
    /// started, and waits for the first synchronisation, as open() does.
    template <class Token = default_token> auto read(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, rows)>(std::forward<Token>(token), what_.reading());
    }
    ///@{
    /// Like read(), but returns a snapshot_page. It also works in a sharded space.
    awaitable<page_of_objects> page() const { return read_page(*this); }
    template <class Token> auto page(Token&& token) const {
        return with_token(what_.scope().executor(), page(), std::forward<Token>(token));
    }
    ///@}
    /// Reports the rows now, and again whenever they have changed.
    query_watch<value_type> watch() const { return query_watch<value_type>(what_); }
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

    /// Returns at most `n` values. The default is 100.
    count_query limit(std::size_t n) const {
        auto other = *this;
        other.what_.range().limit = n;
        return other;
    }
    /// The most frequent value comes first. Values with equal counts are in their own order.
    template <class Token = default_token> auto read(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, value_counts<V>)>(std::forward<Token>(token),
                                                                          what_.reading_exactly());
    }
};

/// The field F of an indexed<F>, or any other field itself.
template <class M> struct without_index { using type = M; };
template <class F> struct without_index<indexed<F>> { using type = F; };
template <class M> using field_in = typename without_index<M>::type;

/// Describes a field for the code that does not know its type.
template <class T, class M> indexed_field indexed_field_of(M T::*member) {
    using F = field_in<M>;
    alignas(T) static char place[sizeof(T)];
    auto at = std::size_t(reinterpret_cast<char*>(&(reinterpret_cast<T*>(place)->*member)) - place);
    auto& known = struct_of<T>().at_offset(at);
    indexed_field made{at, known.number, known.type, nullptr, !has_own_value<F>};
    if constexpr (!is_set_field<F>)
        made.put = [](void const* field, encoder& out) {
            indexed<F>::put_value(static_cast<M const*>(field)->value(), out);
        };
    return made;
}

/// The same by the name of the field. Throws not_indexed if the type has no such field, or its values have no order.
indexed_field indexed_field_named(struct_ops const& type, std::string_view name);

/// A field that a query may name.
template <class M, bool Scans>
concept queried_field = !std::same_as<M, field_in<M>> || (Scans && indexable<M>);

template <class T, class F, bool Scans = false> class selection;

/// The objects of a type that fulfil some conditions. If it `Scans`, their fields need not be indexed.
template <class T, bool Scans = false> class object_group {
    template <class M> using value_in = typename query_value<field_in<M>>::type;

    template <class F, class Add> selection<T, F, Scans> narrowed(Add add) const {
        auto other = *this;
        add(other.conditions_);
        return {query_body(scope_, struct_of<T>(), other.conditions_.plan()), other};
    }
    template <class M, class B> auto bounded(M B::*member, comparison_with how, value_in<M> const& v) const {
        static_assert(!is_set_field<field_in<M>>, "a set has no order: select it with where() or where_any()");
        return narrowed<field_in<M>>([&](conditions& all) {
            all.add_bound(indexed_field_of<T, M>(member), how, index_bytes_of<field_in<M>>(v));
        });
    }

protected:
    query_scope scope_;
    conditions conditions_;

public:
    explicit object_group(query_scope in) : scope_(std::move(in)) {
        if (Scans) conditions_.origin = row_origin::scan;
    }

    ///@{
    /// These objects in the order of an indexed field.
    template <queried_field<Scans> M, base_of<T> B>
    query<T, field_in<M>> order_by(M B::*member, order by = ascending) const {
        static_assert(!is_set_field<field_in<M>>, "a set gives no order: use it in where() or count_by()");
        auto plan = conditions_.plan_order(indexed_field_of<T, M>(member), by == descending);
        return query<T, field_in<M>>(query_body(scope_, struct_of<T>(), std::move(plan)));
    }
    template <class M, class B> void order_by(M B::*, order = ascending) const requires(!queried_field<M, Scans>) {
        static_assert(!std::is_same_v<M, M>, "order_by needs an indexed field: declare it as dunlin::indexed<...>; its "
                                             "bytes stay as they are. Or read all objects with scan()");
    }
    ///@}
    ///@{
    /// Those of them whose indexed field has this value. A set must have it as an element. A reference takes a ref too.
    template <queried_field<Scans> M, base_of<T> B>
    selection<T, field_in<M>, Scans> where(M B::*member, value_in<M> const& value) const {
        return narrowed<field_in<M>>([&](conditions& all) {
            all.add_equal(indexed_field_of<T, M>(member), index_bytes_of<field_in<M>>(value));
        });
    }
    template <queried_field<Scans> M, base_of<T> B>
    auto where(M B::*member, ref<typename M::target> const& object) const {
        return where(member, value_in<M>(object.key()));
    }
    template <queried_field<Scans> M, base_of<T> B, std::same_as<std::string_view> V>
    auto where(M B::*member, V text) const {
        return where(member, value_in<M>(text));
    }
    template <class M, class V, class B> void where(M B::*, V const&) const requires(!queried_field<M, Scans>) {
        static_assert(!std::is_same_v<M, M>, "where needs an indexed field: declare it as dunlin::indexed<...>; its "
                                             "bytes stay as they are. Or read all objects with scan()");
    }
    ///@}
    /// Those that have one of up to 10,000 values.
    template <queried_field<Scans> M, class Values = std::initializer_list<value_in<M>>, base_of<T> B>
    selection<T, no_field, Scans> where_any(M B::*member, Values const& values) const {
        std::vector<std::string> bytes;
        for (auto const& one : values) bytes.push_back(index_bytes_of<field_in<M>>(value_in<M>(one)));
        return narrowed<no_field>(
            [&](conditions& all) { all.add_one_of(indexed_field_of<T, M>(member), std::move(bytes)); });
    }
    ///@{
    /// Those whose value is within this bound. An optional without a value is within none.
    template <queried_field<Scans> M, base_of<T> B> auto where_at_least(M B::*member, value_in<M> const& v) const {
        return bounded(member, comparison_with::at_least, v);
    }
    template <queried_field<Scans> M, base_of<T> B> auto where_above(M B::*member, value_in<M> const& v) const {
        return bounded(member, comparison_with::above, v);
    }
    template <queried_field<Scans> M, base_of<T> B> auto where_at_most(M B::*member, value_in<M> const& v) const {
        return bounded(member, comparison_with::at_most, v);
    }
    template <queried_field<Scans> M, base_of<T> B> auto where_below(M B::*member, value_in<M> const& v) const {
        return bounded(member, comparison_with::below, v);
    }
    ///@}
    /// How many of these objects have each value, or each element.
    template <queried_field<Scans> M, base_of<T> B> count_query<value_in<M>> count_by(M B::*member) const {
        return count_query<value_in<M>>(
            query_body(scope_, struct_of<T>(), conditions_.plan_counts(indexed_field_of<T, M>(member))));
    }
};

/// The result of where() and its kin. Read it as a query, whose rows are ordered by the field that was named last, and
/// by their keys. Or go on with another condition, with order_by() or with count_by().
template <class T, class F, bool Scans> class selection : public query<T, F>, public object_group<T, Scans> {
public:
    /// object_group calls this.
    selection(query_body what, object_group<T, Scans> const& of)
        : query<T, F>(std::move(what)), object_group<T, Scans>(of) {}
};

/// The objects of a type in a space.
template <class T> class objects_of : public object_group<T> {
public:
    explicit objects_of(query_scope in) : object_group<T>(std::move(in)) {}

    /// Their keys in order, see key_query.hpp. It needs no indexed field.
    key_query keys() const { return key_query(this->scope_, struct_of<T>()); }
    /// All of them, in the order that is quickest to read. Throws bad_call in a sharded space: use keys() there.
    object_cursor<T> objects() const {
        return object_cursor<T>(query_body(this->scope_, struct_of<T>(), query_plan()));
    }
    /// For a query that reads all objects for each page, and makes no index. It sees each object at another moment, and
    /// cannot be watched.
    object_group<T, true> scan() const { return object_group<T, true>(this->scope_); }
};

template <class T> objects_of<T> space::all() const { return objects_of<T>(*this); }
template <class T> objects_of<T> sharded::all() const { return objects_of<T>(scope()); }
template <class T> objects_of<T> node::all() const { return main_.all<T>(); }

} // namespace dunlin
