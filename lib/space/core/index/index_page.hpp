// Index page: what a query (query.hpp) asks of an index, and the rows that it gets.
//
// Programs include this header through dunlin.hpp. So it does not include the indexes or the object cache, which take
// long to compile.
#pragma once
#include "../../../../crdt/type/type_ops.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/system/error_code.hpp>
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

/// The index on one field, and the queries that wait for it (indexed_type.hpp).
struct field_index;

/// An indexed field of a struct, and the function that encodes its value.
struct indexed_field {
    std::size_t offset;
    unsigned number;
    type_ops const* type;
    void (*put)(void const* field, encoder& out); // null: see put_shown_value()
};

/// The fields of an index. The rows are sorted by the last one, within each group that has equal values in the others.
/// An index without fields only counts the objects.
using indexed_fields = std::vector<indexed_field>;

struct index_row {
    std::string key, value;
    friend bool operator==(index_row const&, index_row const&) = default;
};

/// Selects rows of an index, and their order.
struct index_range {
    std::optional<std::string> from, to; // the least and the greatest value, both included
    bool descending = false;
    std::size_t skip = 0, limit = 100;
    std::optional<index_row> after{}; // `skip` counts from the place behind this row, which need not exist
    /// The values of all fields but the last, each with its length. The values above, and those of a page, lack them.
    std::string group{};
};

struct index_page {
    std::vector<index_row> rows;
    std::size_t first = 0, total = 0; // the place of the first row in the range, and how many rows the range has
    bool exact = true;                // false: some objects are unknown, because their rows in the file are damaged
    std::uint64_t version = 0;
};

using page_handler = boost::asio::any_completion_handler<void(boost::system::error_code, index_page)>;

} // namespace dunlin
