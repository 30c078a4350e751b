// Database rows: reads the rows of all tables of a database as objects, by its plan (database_plan.hpp).
// Cost    It keeps a hash of each key in memory, to find references that lead nowhere.
// Errors  bad_row, or runtime_error for the database as a whole.
#pragma once
#include "database_plan.hpp"
#include <boost/unordered/unordered_flat_set.hpp>
#include <dunlin/net/system/crypto.hpp>

namespace cli {

class database_rows {
public:
    database_rows(std::string const& path, database_hints const& hints, fields_of_type const& fields);

    std::vector<table_plan> const& plans() const { return plans_; }
    /// The number of all rows. row::bytes_read counts up to it.
    std::uint64_t size() const { return size_; }
    void read(std::function<void(row&&)> const& take);

private:
    database file_;
    std::vector<table_plan> plans_;
    cli::spelling spelling_;
    std::uint64_t size_ = 0;
    bool is_of_django_ = false;
    boost::unordered_flat_set<dunlin::octets<16>> keys_; // of the type and the key

    void copy_links(table_plan const& plan, table_plan::link const& one);
    std::string column_in_sql(database_table::column const& c, bool as_key) const;
    std::string text_in(database_cell const& c) const;
    std::string key_in(table_plan const& of, database_cell const& c) const;
    boost::json::value value_in(database_cell const& c, dunlin::field_shape const& field) const;
    void follow_references(boost::json::value& value, dunlin::field_shape const& field) const;
    row row_of(table_plan const& plan, database_row const& cells, place at);
};

} // namespace cli
