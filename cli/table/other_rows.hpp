// Other rows: finds the rows of a table that are no objects, such as a second header or a total.
//
// It never leaves a row out. It throws bad_row, and the user deletes the row or passes --escapes none.
#pragma once
#include "layout.hpp"
#include <set>

namespace cli {

constexpr char const* header_advice = "leave out --columns, and use --key COLUMN and --as COLUMN=FIELD";

/// It must see the rows in their order.
class other_rows {
public:
    /// `columns` has the field of each column, or null.
    other_rows(table_layout const& table, std::size_t key, std::vector<dunlin::field_shape const*> const& columns);

    /// Call it before the cells are read.
    void refuse_header(std::vector<cell> const& cells, place at);
    /// Call it afterwards, with the row that they have given.
    void refuse_total(std::vector<cell> const& cells, row const& read);

private:
    table_layout const& table_;
    std::size_t key_;
    std::vector<dunlin::field_shape const*> const& columns_;
    std::set<std::string> names_{"id", "key"};         // of the columns and their fields, as bare_name() has them
    std::vector<std::pair<std::size_t, double>> sums_; // of the columns with numbers
    std::uint64_t rows_ = 0, numbered_rows_ = 0;       // so far; the keys of the latter have only digits
    std::vector<cell> first_;                          // the first row of a file without a header, if it may be one
    place first_at_;

    bool repeats_header(std::vector<cell> const& cells) const;
    std::size_t names_mentioned(std::vector<cell> const& cells) const;
    void refuse_first_row(std::vector<cell> const& cells, place at);
};

} // namespace cli
