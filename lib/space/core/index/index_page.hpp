// Index page: how a query (query.hpp) names an index, and how it gets its rows.
//
// Programs include this header through dunlin.hpp. So it does not include the indexes or the object cache, which take
// long to compile.
#pragma once
#include "../../../../crdt/type/type_ops.hpp"
#include "../../../index/index_range.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/system/error_code.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

/// One index, and the queries that wait for it (indexed_type.hpp).
struct field_index;

struct examination;

/// What an index or a test takes from a field (field_terms.hpp). The last three need no field.
enum class term_kind : std::uint8_t { value, folded, words, unique_name, number, key, key_number, nothing };

/// A field of a struct, and the function that encodes its value.
struct indexed_field {
    std::size_t offset;
    unsigned number;
    type_ops const* type;
    void (*put)(void const* field, encoder& out); // null: see add_index_values()
    bool is_storable = true;                      // false: only `put` knows the value
    term_kind term = term_kind::value;
    bool is_indexed = true, is_searchable = false; // a query may make an index of it; or of its words
    char own_kind = 0;                             // of what `put` writes
    /// In an index: the field sorts the rows that are equal in the field before it, in the same direction or not.
    enum class follows : std::uint8_t { no, alike, reversed } further_order = follows::no;

    bool is_key() const { return term >= term_kind::key; }
    bool is_same_as(indexed_field const& other) const { return offset == other.offset && term == other.term; }
};

/// The fields of an index. The rows are sorted by the last one, within each group that has equal values in the others.
/// With a `further_order`, the last few form a tuple, which takes that place.
/// An index without fields only counts the objects.
using indexed_fields = std::vector<indexed_field>;

struct index_shape {
    indexed_fields fields{};
    indexed_fields filters{}; // their values are kept for each object, so that a query can test them
    bool is_counted = false;  // the file keeps only the number of objects for each value
    /// If set, it gives the terms in place of the fields. Such an index is never built (lib/service/in_space/scan.hpp).
    std::shared_ptr<examination const> examined{};

    bool selects() const { return !fields.empty() || examined; }
    bool is_combined() const { return fields.size() + filters.size() > 1; }
};

using page_handler = boost::asio::any_completion_handler<void(boost::system::error_code, index_page)>;

} // namespace dunlin
