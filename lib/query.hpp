// Query: lists the objects of a type in the order of an indexed field. For example, the ten best players:
//
//   auto top = node.all<player>().order_by(&player::score, dunlin::descending).limit(10);
//
//   for (auto& [key, score] : co_await top.read()) ...    waits only if objects must be read from the file
//   if (auto rows = top.local()) ...                      never waits; an empty optional if read() would have to wait
//   auto changes = top.watch();
//   while (auto rows = co_await changes.next()) ...       returns the ten rows now, and again whenever they change
//
// where() selects the objects with one value of a field. Together with order_by(), it uses an index over both fields:
//
//   node.all<order>().where(&order::user, "ada").order_by(&order::placed, dunlin::descending)
//
// A query object is cheap to create and to copy. The first read for a field reads all objects of the type, also those
// that are only in the file. Then an index in memory follows every change, made here or at peers (indexes.hpp). Objects
// with equal values are ordered by their keys; descending is the exact reverse of ascending. A row contains the key and
// the value of the field: to get the object, open it by its key.
// Concurrent  A query shows what this node has seen. Nodes that have seen the same changes give the same answer.
// Cost        With n objects, reading a page takes O(log n + rows). Finding a rank takes O(log n), and so does updating
//             the index after a change of an object.
// Bounds      A page has 100 rows if you set no limit. ranking::has_more() says whether more follow.
// Errors      A query fails with memory_full if the index needs more than half of options().memory.
// Shards      In a sharded space, a query merges the rows of all shards. local() and rank() return nothing there.
// Threads     Use it on the executor of the space.
#pragma once
#include "../crdt/indexed.hpp"
#include "key_query.hpp"
#include "node.hpp"
#include "space/core/index/index_page.hpp"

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
    std::size_t first_ = 0, total_ = 0;
    bool exact_ = true;

public:
    ranking() = default;
    explicit ranking(index_page const& p) : first_(p.first), total_(p.total), exact_(p.exact) {
        for (auto& r : p.rows) {
            rows_.push_back({r.key, V()});
            value_codec<V>::get(r.value, rows_.back().value);
        }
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

/// The part of a query that does not depend on its types.
class query_body {
    query_scope scope_;
    field_index* index_ = nullptr;                     // in an ordinary space
    std::shared_ptr<sharding::index_name const> name_; // in a sharded one
    index_range range_;

public:
    query_body(query_scope in, struct_ops const& type, indexed_fields const& fields);
    index_range& range() { return range_; }
    index_range const& range() const { return range_; }
    std::optional<index_page> local() const;
    std::optional<std::size_t> rank(std::string_view key) const;
    call_start<index_page> reading() const;
    call_start<std::optional<index_page>> next(std::shared_ptr<reported_page> const& last) const;

private:
    space_body& body() const { return *scope_.in().body(); }
    void read(page_handler handler) const;
    /// Waits for rows that differ from `last`.
    void read_others(std::shared_ptr<index_page> last, page_handler handler) const;
    void read_others_of_shards(std::shared_ptr<reported_page> const& last, page_handler handler) const;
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
    template <class Set> query with(Set set) const {
        auto other = *this;
        set(other.what_.range());
        return other;
    }

public:
    using value_type = typename indexed<F>::value_type;
    using rows = ranking<value_type>;
    /// Deprecated: limit() takes any number.
    static constexpr std::size_t limit_max = 10'000;

    explicit query(query_body what) : what_(std::move(what)) {}

    /// Returns at most `n` rows. The default is 100.
    query limit(std::size_t n) const {
        return with([&](index_range& r) { r.limit = n; });
    }
    /// Leaves out the first `n` rows.
    query skip(std::size_t n) const {
        return with([&](index_range& r) { r.skip = n; });
    }
    /// Begins behind this row, also if it has moved or was erased since. For the next page, pass the last row of a
    /// page. Then each row that does not move is returned exactly once, whatever happens to the others.
    query after(ranked<value_type> const& row) const {
        return with([&](index_range& r) { r.after = index_row{row.key, bytes_of(row.value)}; });
    }
    /// Only rows whose value is `v` or greater, in ascending and in descending order.
    query at_least(value_type const& v) const {
        return with([&](index_range& r) { r.from = bytes_of(v); });
    }
    /// Only rows whose value is `v` or less.
    query at_most(value_type const& v) const {
        return with([&](index_range& r) { r.to = bytes_of(v); });
    }

    /// Returns the rows without waiting if they are known in memory. Returns nothing before the first read() or watch
    /// for this field, after this node took over the whole state of a peer, and while an object is being loaded. For a
    /// type with a presence, also after a node has come or gone.
    std::optional<rows> local() const {
        auto p = what_.local();
        return p ? std::optional<rows>(*p) : std::nullopt;
    }
    /// Returns the position of an object among the rows, counted from 0 and ignoring the page. Returns nothing if
    /// the object is not among them, or if the answer would not be exact: see local() and ranking::is_exact().
    std::optional<std::size_t> rank(std::string_view key) const { return what_.rank(key); }
    /// Returns the rows, with every change that this node has seen before the call. Starts the node if it was not
    /// started, and waits for the first synchronisation, as open() does.
    template <class Token = default_token> auto read(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, rows)>(std::forward<Token>(token), what_.reading());
    }
    /// Reports the rows now, and again whenever they have changed.
    query_watch<value_type> watch() const { return query_watch<value_type>(what_); }

private:
    static std::string bytes_of(value_type const& v) {
        encoder out;
        indexed<F>::put_value(v, out);
        return out.take();
    }
};

/// Describes an indexed field for the code that does not know its type.
template <class T, class F> indexed_field indexed_field_of(indexed<F> T::*member) {
    alignas(T) static char place[sizeof(T)];
    auto at = std::size_t(reinterpret_cast<char*>(&(reinterpret_cast<T*>(place)->*member)) - place);
    auto& known = struct_of<T>().at_offset(at);
    auto put = [](void const* field, encoder& out) {
        indexed<F>::put_value(static_cast<indexed<F> const*>(field)->value(), out);
    };
    return {at, known.number, known.type, put};
}

/// The same by the name of the field. Throws not_indexed if the type has no such field, or its values have no order.
indexed_field indexed_field_named(struct_ops const& type, std::string_view name);

template <class T, class F> class selection;

/// The objects of a type that have given values in some of their fields.
template <class T> class object_group {
    template <class, class> friend class selection;
    indexed_fields fields_;
    std::string values_; // see index_range::group

protected:
    query_scope scope_;
    explicit object_group(query_scope in) : scope_(std::move(in)) {}

public:
    ///@{
    /// These objects in the order of an indexed field.
    template <class F> query<T, F> order_by(indexed<F> T::*member, order by = ascending) const {
        auto fields = fields_;
        fields.push_back(indexed_field_of(member));
        query_body what(scope_, struct_of<T>(), fields);
        what.range().group = values_;
        what.range().descending = by == descending;
        return query<T, F>(std::move(what));
    }
    template <class M> void order_by(M T::*, order = ascending) const {
        static_assert(
            !std::is_same_v<M, M>,
            "order_by needs an indexed field: declare it as dunlin::indexed<...>; its bytes stay as they are");
    }
    ///@}
    ///@{
    /// Those of them whose indexed field has this value.
    template <class F>
    selection<T, F> where(indexed<F> T::*member, typename indexed<F>::value_type const& value) const {
        return selection<T, F>(*this, member, value);
    }
    template <class M, class V> void where(M T::*, V const&) const requires(!requires { &M::put_value; }) {
        static_assert(!std::is_same_v<M, M>,
                      "where needs an indexed field: declare it as dunlin::indexed<...>; its bytes stay as they are");
    }
    ///@}
};

/// The result of where(). Read it as a query, whose rows are in the order of their keys. Or go on with another where(),
/// or with order_by().
template <class T, class F> class selection : public query<T, F>, public object_group<T> {
public:
    /// object_group::where() calls this.
    selection(object_group<T> const& of, indexed<F> T::*member, typename indexed<F>::value_type const& value)
        : query<T, F>(of.order_by(member).at_least(value).at_most(value)), object_group<T>(of) {
        encoder one, all;
        indexed<F>::put_value(value, one);
        all.bytes(one.view());
        this->fields_.push_back(indexed_field_of(member));
        this->values_ += all.view();
    }
};

/// The objects of a type in a space.
template <class T> class objects_of : public object_group<T> {
public:
    explicit objects_of(query_scope in) : object_group<T>(std::move(in)) {}

    /// Their keys in order, see key_query.hpp. It needs no indexed field.
    key_query keys() const { return key_query(this->scope_, struct_of<T>()); }
};

template <class T> objects_of<T> space::all() const { return objects_of<T>(*this); }
template <class T> objects_of<T> sharded::all() const { return objects_of<T>(scope()); }
template <class T> objects_of<T> node::all() const { return main_.all<T>(); }

} // namespace dunlin
