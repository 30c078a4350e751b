// Database rows: reads the rows of all tables of a database as objects, by its plan (database_plan.hpp).
// Cost    It keeps a hash of each key in memory, to find references that lead nowhere.
// Errors  bad_row, or runtime_error for the database as a whole.
#pragma once
#include "database_plan.hpp"
#include <boost/unordered/unordered_flat_set.hpp>
#include <dunlin/net/system/crypto.hpp>

namespace cli {

/// The rows of a file that has several tables.
class row_source {
public:
    virtual ~row_source() = default;
    /// The number of all rows. row::bytes_read counts up to it.
    virtual std::uint64_t size() const = 0;
    virtual void read(std::function<void(row&&)> const& take) = 0;
    /// Rows without values, with the last key that each table has given out. That row may have been deleted.
    virtual std::vector<row> last_keys() { return {}; }
};

/// It says on standard error where each table goes, and what it assumes of times.
class database_rows final : public row_source {
public:
    database_rows(database file, database_hints const& hints, fields_of_type const& fields);

    std::uint64_t size() const override { return size_; }
    void read(std::function<void(row&&)> const& take) override;
    std::vector<row> last_keys() override;

private:
    database file_;
    std::vector<table_plan> plans_;
    cli::spelling spelling_;
    std::map<dunlin::field_shape const*, cli::spelling> of_epochs_; // for columns whose times are numbers
    std::uint64_t size_ = 0;
    bool const is_of_django_;
    bool watches_zones_;                                 // no zone was given, and no time has needed one yet
    boost::unordered_flat_set<dunlin::octets<16>> keys_; // of the type and the key

    void find_epoch(table_plan const& plan, std::size_t column);
    void copy_links(table_plan const& plan, table_plan::link const& one);
    std::string reference_in_sql(database_table::column const& c) const;
    std::string key_in(table_plan const& of, database_cell const& c) const;
    boost::json::value value_in(database_cell const& c, dunlin::field_shape const& field);
    void follow_references(boost::json::value& value, dunlin::field_shape const& field) const;
    row row_of(table_plan const& plan, database_row const& cells, place at);
};

} // namespace cli
