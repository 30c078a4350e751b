// Index range: what a query asks of an index, and the rows that it gets.
//
// An index has terms. A term is a value and the key of an object, and terms are sorted by their bytes. In an index on
// several fields, the value begins with a group: the values of all fields but the last, each with its length.
//
// Folder lib/index/: queries on sorted terms, wherever these are kept. Read next: term_source.hpp.
#pragma once
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace dunlin {

struct index_row {
    std::string key, value;
    friend bool operator==(index_row const&, index_row const&) = default;
};

/// A condition on one value. Each part that is set must hold.
struct value_test {
    std::optional<std::vector<std::string>> one_of{}; // sorted
    std::optional<std::string> least{}, below{};

    bool passes(std::string_view value) const;
};

enum class index_result : std::uint8_t {
    rows,
    rank,          // no rows; `first` is the place of the key in `after`, and `total` is 0 if it has none
    counts,        // a row for each value, in their order. Its key is the count, see count_in()
    most_frequent, // the same, by falling count
    sums,          // like counts, but the key is value_sums::bytes(). These two need an examination
    estimate       // no rows; `total` is roughly how many objects the query would examine
};

/// Selects rows of an index, and their order.
struct index_range {
    std::optional<std::string> from, to; // the least and the greatest value, both included
    bool descending = false;
    std::size_t skip = 0, limit = 100;
    std::optional<index_row> after{}; // `skip` counts from the place behind this row, which need not exist
    std::string group{};              // the values above, and those of a page, lack it

    /// If set, these groups take the place of `group`, and their rows are merged. They are sorted.
    std::optional<std::vector<std::string>> groups{};
    bool groups_overlap = false;       // an object may be in several of them. It is then returned once
    value_test bounds{};               // further bounds of the value; `one_of` is not used
    std::vector<value_test> filters{}; // one for each filter of the index; some value of that field must pass
    bool wants_total = true;           // otherwise `first` and `total` count from `after`, and up to one further row
    index_result result = index_result::rows;

    /// True if its rows are next to each other in the index.
    bool is_contiguous() const { return !groups && filters.empty(); }
};

struct index_page {
    std::vector<index_row> rows;
    std::size_t first = 0, total = 0; // the place of the first row in the range, and how many rows the range has
    bool exact = true;                // false: some objects are unknown, because their rows in the file are damaged
    std::uint64_t version = 0;
    std::vector<std::string> objects{}; // as JSON, one for each row, if the query has asked for them

    std::size_t examined = 0;           // objects
    std::vector<std::string> indexes{}; // that have given these
    bool is_counted = false;            // `first` and `total` are complete, whether or not the range wants that

    /// If the type expires: the time of the holder, and the first deadline of the objects that it has selected.
    std::int64_t since_ms = 0, until_ms = INT64_MAX;

    void note_times_of(index_page const& part) {
        since_ms = std::max(since_ms, part.since_ms);
        until_ms = std::min(until_ms, part.until_ms);
    }
    void note_index(std::string const& title);
    bool has_more() const { return first + rows.size() < total; }
};

/// The order of the rows of a page.
struct index_order {
    bool descending;
    bool operator()(index_row const& a, index_row const& b) const {
        auto const &low = descending ? b : a, &high = descending ? a : b;
        auto const order = low.value.compare(high.value);
        return order ? order < 0 : low.key < high.key;
    }
};

std::size_t count_in(index_row const& counted);
index_row counted_row(std::string value, std::size_t count);
/// The rows that a page skips or returns.
std::size_t rows_needed(index_range const& range);

} // namespace dunlin
