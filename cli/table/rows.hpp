// Rows: reads a file of objects, in JSON, CSV or the text format of PostgreSQL. It finds the format, the header
// and the spelling. Where a file allows two readings, it throws, and names the option that decides.
// Errors  bad_row, or runtime_error for the file as a whole.
#pragma once
#include "cells.hpp"
#include <functional>

namespace cli {

/// What the user has said about the file. All may be empty.
struct file_hints {
    std::string format; // jsonl, csv or copy
    std::string space, type, key;
    std::vector<std::string> columns, ignored;
    std::map<std::string, std::string> renamed; // by --as: the name or the number of a column, and its field
    cli::spelling spelling;
    std::string escapes; // export or none
    std::optional<std::string> null;
    char separator = 0;
    bool is_key_unnamed = false; // the keys are in the column without a name, if there is one
};

struct row {
    place at;
    std::uint64_t bytes_read = 0;
    std::string space, type, key;
    boost::json::object value;
    bool is_exported = false; // so a field without a value had none before
};

using fields_of_type =
    std::function<std::vector<dunlin::field_shape> const&(std::string const& space, std::string const& type)>;

/// Throws if a file that begins with these bytes has a known format that cannot be imported.
void refuse_other_formats(std::string_view head);

/// Passes each row to `take`. The stream must be UTF-8, and must be able to seek. `columns` gets the name by which the
/// user finds the column of a field, such as "3 (E-Mail)".
void read_rows(std::istream& in, file_hints const& hints, fields_of_type const& fields,
               std::map<std::string, std::string>& columns, std::function<void(row&&)> const& take);

} // namespace cli
