// Query words: reads a query from the parameters of a URL, or from the words of the tool.
//
//   where.F=V   any.F=V, once for each value   null.F   from.F=V   above.F=V   to.F=V   below.F=V
//
// A value is written as in a key of a map. Only `null` finds an optional without a value.
//
// A *filter* is JSON with the names of Django: {"or":[{"title__icontains":"x"},{"not":{"author__name":"ada"}}]}.
// Errors  A wrong field throws not_indexed, and a wrong value bad_call.
#pragma once
#include "../place.hpp"
#include "lookups.hpp"

namespace dunlin::service {

using query_word = std::pair<std::string, std::string>;

/// The field of a parameter such as `where.city`; nothing if that is no condition.
std::optional<std::string_view> field_in_condition(std::string_view parameter);

/// True for `key`, `pk` and `id`, unless the type has such a field.
bool is_name_of_key(struct_ops const& type, std::string_view name);
/// Like indexed_field_named(), but throws bad_call for a secret field.
indexed_field public_field(struct_ops const& type, std::string_view name);
std::string read_sortable(struct_ops const& type, std::string_view field, std::string_view text);

/// Fills a query from words.
struct query_reader {
    query_builder query;
    /// Says whether the query may use an index of this field.
    std::function<bool(struct_ops const&, indexed_field const&)> is_indexed;
    /// The type with this name, for a condition through a reference. Null if there is none.
    std::function<struct_ops const*(std::string const&)> find_type;

    /// Sorts the conditions by the fields in `first`, so that the order of the words does not make another index.
    void add_conditions(std::vector<query_word> words, std::vector<std::string> const& first);
    void add_filter(std::string_view json);
    /// Such as "city,-score". `reverses` turns each direction around.
    void set_order(std::string_view fields, bool reverses);
    /// `groups` has fields with commas between them, or is empty.
    void set_aggregate(std::string_view measured, std::string_view groups);
    indexed_field field(struct_ops const& type, std::string_view name) const;

private:
    lookup condition(struct_ops const& type, std::string_view path, boost::json::value const& value,
                     std::size_t depth) const;
    lookup filter(struct_ops const& type, boost::json::value const& json, std::size_t depth) const;
    query_expression test(struct_ops const& type, std::string_view name, std::string_view lookup,
                          boost::json::value const& value) const;
    lookup link(struct_ops const& type, std::string const& name) const;
};

/// The value of a row, or null if the plan has no values.
std::string value_json(query_plan const& plan, index_row const& row);
/// [{"value":…,"count":…},…]
std::string counts_json(query_plan const& plan, index_page const& page);

/// [{"by":[…],"objects":…,"count":…,"sum":…,"min":…,"max":…,"average":…},…]
std::string sums_json(query_builder const& of, index_page const& page);
std::string explanation_json(query_explanation const& e);

} // namespace dunlin::service
