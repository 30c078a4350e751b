// Query builder: collects the calls of a query in any order, and gives its results. The typed queries, the dynamic
// ones, the gateway and the tool all use it. Its values are sortable (crdt/type/index_values.hpp).
// Threads  Building needs no executor. plan(), body() and the results need that of the scope.
#pragma once
#include "index/value_sums.hpp"
#include "query_body.hpp"

namespace dunlin {

/// How a query has found the rows of its page.
struct query_explanation {
    std::string index;        // as `dunlin indexes` names it; or "scan", or "keys". Several are joined by " or "
    std::size_t examined = 0; // the objects that it had to test; 0 if the index alone had the answer
    std::size_t rows = 0;
};

struct group_sums {
    std::vector<std::string> values; // one for each field of the groups
    value_sums sums;
};

class query_builder {
public:
    query_wish wish;
    bool has_limit = false, with_json = false;

    query_builder(query_scope in, struct_ops const& type);
    query_builder(query_builder const&);
    query_builder(query_builder&&) noexcept;
    query_builder& operator=(query_builder const&);
    query_builder& operator=(query_builder&&) noexcept;
    ~query_builder();

    query_scope const& scope() const { return scope_; }
    void move_to(query_scope in) { scope_ = std::move(in); }
    struct_ops const& type() const { return *type_; }

    void where(query_expression condition);
    /// The same, but the rows keep their order and their values.
    void also_where(query_expression condition);
    /// A bound for the values of the rows, see query_expression::number_test().
    void keep_within(std::string_view lookup, char kind, std::string_view number);
    /// The same for a sortable value, with "gte" or "lte". An earlier bound still holds.
    void keep_within(std::string_view lookup, std::string value);
    /// Replaces the order.
    void order_by(field_order const& by);
    void then_by(field_order const& by);
    /// It takes one value for each of value_kinds().
    void after(std::string key, std::vector<std::string> const& values);
    void limit(std::size_t n) {
        wish.page.limit = n;
        has_limit = true;
    }
    /// The rows become counts, or the sums of groups.
    void count_by(indexed_field const& field);
    void aggregate(std::optional<indexed_field> const& measured, std::vector<indexed_field> const& groups);
    /// Throws bad_call if the query has a limit, a skip or a place to begin, which `call` would ignore.
    void require_whole(char const* call) const;

    /// The kinds of the values of a row. Several form a tuple (field_terms.hpp).
    std::string value_kinds() const;
    /// Makes the type known to the scope.
    void declare() const;
    query_plan plan() const;
    query_body body() const;
    std::shared_ptr<query_body const> shared_body() const;
    /// For a loop over objects. If nothing was chosen, it has all: by their integer keys, or else in
    /// the order that is quickest to read.
    query_body body_for_loop() const;
    bool has_all() const;
    /// The same query. If it has no condition and no order, the keys give the order.
    query_builder with_order() const;

private:
    query_scope scope_;
    struct_ops const* type_;

    template <class F> void change_values(F f);
};

/// The values of a row of a query with these value_kinds().
std::vector<std::string> values_in_row(std::string const& kinds, std::string const& value);

/// The object of the first row, as get() returns it. Empty if there is none.
awaitable<pinned> first_object(query_builder of);
awaitable<bool> has_rows(query_builder of);
awaitable<query_explanation> explain_query(query_builder of);
/// After aggregate(). The groups are in the order of their values. Without fields for them, there is exactly one.
awaitable<std::vector<group_sums>> read_sums(query_builder of);
/// Only `count`, and `greatest` or else `least`, are valid. For an indexed field, it reads one row of an index.
awaitable<value_sums> read_extreme(query_builder of, indexed_field field, bool is_greatest);
std::vector<group_sums> sums_in(query_builder const& of, index_page const& page);

/// False if selected_objects tests a join only once, because the caller's own changes could alter its result, or
/// because each test would need a scan.
bool is_tested_again(query_builder const& of);
/// True if the object, which the transaction of the scope has read, meets the conditions of a query.
using selection_test = std::function<awaitable<bool>(query_scope, pinned)>;

/// Gives each selected object once, also if the caller changes or erases those that it has got.
class selected_objects {
public:
    /// `call` is for messages.
    selected_objects(query_builder of, char const* call);
    /// Snapshots of the next ones that still meet the conditions. There are none at the end.
    awaitable<std::vector<pinned>> next();
    /// For the write requests of these objects. Call it after next().
    selection_test test() const;

private:
    query_builder of_;
    std::optional<query_body> query_;
    std::shared_ptr<query_body const> first_query_;
    index_page ahead_{.rows = {}, .total = 1};
    std::size_t taken_ = 0;
    bool erases_;

    awaitable<void> begin();
};

} // namespace dunlin
