// Records: reads the rows of a CSV file (RFC 4180, with any separator), or of the text format of PostgreSQL's COPY.
// Bounds  A row has at most 8 MiB.
#pragma once
#include <istream>
#include <stdexcept>
#include <string>
#include <vector>

namespace cli {

/// Names the line of the file, and perhaps the column.
struct bad_row : std::runtime_error {
    bad_row(std::uint64_t line, std::string const& column, std::string const& problem)
        : std::runtime_error("line " + std::to_string(line) + (column.empty() ? "" : ", column " + column) + ": " +
                             problem) {}
};

struct dialect {
    char separator = ',';
    bool is_copy = false;   // with backslashes, and without quotes
    bool is_padded = false; // spaces behind a separator belong to it
};

struct cell {
    std::string text;
    bool is_null = false; // in CSV: empty, and without quotes. In COPY: \N, or the \. that ends the data
};

class record_reader {
public:
    static constexpr std::size_t bytes_max = 8 << 20;

    /// Begins at the start of the stream, behind a byte-order mark.
    record_reader(std::istream& in, dialect d);
    /// Returns false at the end. Throws bad_row.
    bool next(std::vector<cell>& cells);
    /// Reads one line as it is. Returns false at the end.
    bool next_line(std::string& text);
    /// Where the last row began, counted from 1.
    std::uint64_t line() const { return row_line_; }
    std::uint64_t bytes_read() const { return bytes_; }

private:
    std::streambuf& in_;
    dialect dialect_;
    std::uint64_t line_ = 1, row_line_ = 0, bytes_ = 0, row_start_ = 0;

    bool begin_row();
    int take();
    bool ends_line(int c);
    void read_quoted(std::string& text, std::size_t column);
    char read_escape();
};

} // namespace cli
