// Database plan: finds the type for each table, the field for each column, and the set for each join table.
// Errors  A misfit lists all tables and columns whose values would be left behind.
#pragma once
#include "database.hpp"
#include "table/rows.hpp"

namespace cli {

struct table_plan {
    /// A join table fills a set.
    struct link {
        dunlin::field_shape const* field;
        database_table table;
        std::size_t from, to; // its columns
    };
    database_table table;
    std::string space, type;
    std::vector<dunlin::field_shape> const* fields;
    std::vector<dunlin::field_shape const*> columns{}; // null: the column has no field
    std::vector<link> links{};
};

struct database_hints {
    file_hints file;
    std::map<std::string, std::string> spaces; // of the types that the node knows
    std::map<std::string, std::string> names;  // TABLE or TABLE.COLUMN -> its type or its field
};

struct misfit : std::exception {
    std::vector<std::string> lines;
    explicit misfit(std::vector<std::string> all) : lines(std::move(all)) {}
};

/// It compares as bare_name() does.
bool is_plural_of(std::string const& name, std::string const& type);
/// The type that a field refers to; empty if there is none.
std::string target_of(dunlin::field_shape const& field);
/// Parents come before their children, unless they refer to each other.
std::vector<table_plan> plan_tables(std::vector<database_table> const& tables, database_hints const& hints,
                                    fields_of_type const& fields);

} // namespace cli
