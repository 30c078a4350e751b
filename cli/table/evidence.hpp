// Evidence: collects what the cells of a file prove about its spelling, and settles one spelling for each column.
//
// An option comes first, then the proof in the column itself, then the proof on which all other columns agree.
#pragma once
#include "cells.hpp"
#include <set>

namespace cli {

class evidence {
public:
    /// `said` has the options, and the writer of the file.
    explicit evidence(spelling said) : said_(std::move(said)) {}

    /// Throws bad_cell if an earlier cell of the column has proved another spelling.
    void note(dunlin::field_shape const& field, std::string const& text, place at);
    spelling spelling_of(dunlin::field_shape const& field) const;

private:
    struct proof {
        char of = 0;
        std::string cell; // for an error
    };
    struct column {
        proof decimal, day_order;
        bool has_groups = false; // perhaps: a number is not written as the writer of the file would
        bool has_dotted_date = false, has_nanoseconds = false;
    };
    spelling said_;
    std::map<dunlin::field_shape const*, column> columns_;
    std::set<char> decimals_, day_orders_; // that any column has proved
};

} // namespace cli
