// Layout: finds the header and the dialect of a table. If two dialects give different cells, it throws.
#pragma once
#include "rows.hpp"

namespace cli {

struct table_layout {
    cli::dialect dialect;
    std::uint64_t line = 0; // of the header; 0: the file has none
    std::vector<std::string> names;
    bool is_dump = false;
    written_by writer = written_by::unknown;
};

table_layout layout_of(std::istream& in, file_hints const& hints, std::vector<dunlin::field_shape> const& fields);

inline bool is_blank(cell const& c) { return c.is_null || trimmed(c.text).empty(); }

} // namespace cli
