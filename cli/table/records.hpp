// Records: reads the rows of a CSV file (RFC 4180, with any separator), or of the text format of PostgreSQL's COPY.
// Bounds  A row has at most 8 MiB, which limits the harm of an open quote. A line, or a long row, has 512 MiB.
#pragma once
#include <cstdint>
#include <istream>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace cli {

/// Where a row is in its file. Both numbers count from 1.
struct place {
    std::uint64_t line, row;            // `row` is 0 unless the line holds a whole table
    std::string const* table = nullptr; // of a database, which has no lines

    place(std::uint64_t in_line = 0, std::uint64_t as_row = 0) : line(in_line), row(as_row) {}
    std::string text() const {
        return (table ? "table " + *table : "line " + std::to_string(line)) +
               (row ? ", row " + std::to_string(row) : "");
    }
};

/// Names the line of the file, and perhaps the column.
struct bad_row : std::runtime_error {
    bad_row(place at, std::string const& column, std::string const& problem)
        : std::runtime_error(at.text() + (column.empty() ? "" : ", column " + column) + ": " + problem) {}
};

struct dialect {
    char separator = ',';
    bool is_copy = false;              // with backslashes, and without quotes
    bool is_padded = false;            // spaces around a separator belong to it
    bool is_export = false;            // its rows may be long, and its keys may begin with a byte-order mark
    std::optional<std::string> null{}; // stands for no value, in place of the empty cell of CSV
};

struct cell {
    std::string text;
    bool is_null = false; // in CSV: empty, and without quotes. In COPY: \N or \.
    bool is_quoted = false;
    bool ends_data = false;                                 // the \. of COPY
    bool has_space_before = false, has_space_after = false; // outside of its quotes
};

class record_reader {
public:
    /// Begins at the start of the stream. Each row may begin with a byte-order mark, because files get joined.
    record_reader(std::istream& in, dialect d);
    record_reader(record_reader const&) = delete;
    record_reader& operator=(record_reader const&) = delete;
    ~record_reader() = default;
    /// Returns false at the end. Throws bad_row.
    bool next(std::vector<cell>& cells) { return read_row(cells, !dialect_.is_copy); }
    /// The same for a title or a header. If its quotes are not those of CSV, they are a part of its text.
    bool next_heading(std::vector<cell>& cells);
    /// Reads one line as it is. Returns false at the end.
    bool next_line(std::string& text);
    /// Where the last row began, counted from 1.
    std::uint64_t line() const { return row_line_; }
    std::uint64_t next_row_line() const { return line_; }
    std::uint64_t bytes_read() const { return bytes_; }

private:
    std::streambuf& in_;
    std::string buffer_;
    std::string_view unread_; // of buffer_
    dialect dialect_;
    std::uint64_t line_ = 1, row_line_ = 0, bytes_ = 0, row_start_ = 0, row_mib_max_ = 0;

    bool begin_row(bool is_long);
    void restart_row();
    bool read_row(std::vector<cell>& cells, bool has_quotes);
    void end_cell(cell& c, bool has_escape) const;
    int peek();
    int take();
    void take_until(std::string_view special, std::string& text);
    bool ends_line(int c);
    void read_quoted(std::string& text, std::size_t column);
    char read_escape();
};

} // namespace cli
