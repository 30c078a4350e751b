// SQL export: writes objects into plain tables of SQLite, for reports. Each type has a table, and so has each of its
// sets, maps and lists. docs/guides/queries.md lists the columns. Secret fields are left out. A view describes all
// tables, so that an import can read them again (exported_rows.hpp).
// Errors  runtime_error
#pragma once
#include "database.hpp"
#include "stored_objects.hpp"
#include <dunlin/crdt/type/logical_type.hpp>
#include <set>

namespace cli {

class sql_export {
public:
    explicit sql_export(std::string const& path);

    /// Each shard calls this anew, and may bring further fields.
    void begin_type(std::string const& space, std::string const& type, std::vector<dunlin::field_shape> const& fields,
                    dunlin::struct_shapes const& shapes, dunlin::type_registry const& types);
    void add(stored_object const& o);
    /// It names the columns of decimals that are text on standard error.
    void finish();

private:
    struct column {
        std::string name; // in SQL
        dunlin::logical_type type;
        std::optional<std::string> field{}; // nothing: the whole element
        bool is_optional = false;
        boost::json::value if_empty{};
        std::string form{};   // see exported_rows.hpp
        bool is_long = false; // a decimal that SQLite could round
    };
    struct table {
        std::string name;
        std::vector<column> keys{}, values{};
        std::set<std::string> used{};
        std::string insert{};                                       // empty until the table exists
        std::map<std::optional<std::string>, table*> collections{}; // by their fields
        std::string space{}, type{}, index{};
        std::set<std::string> secrets{}; // its fields that are left out
        char letter = 0;                 // of the kind of its collection
    };
    struct part;

    database file_;
    std::map<std::string, table> tables_; // by their paths
    std::set<std::string> used_;
    table* current_ = nullptr;
    dunlin::struct_shapes const* shapes_ = nullptr;
    dunlin::type_registry const* types_ = nullptr;

    table& table_at(std::string const& path, std::string const& name);
    void add_fields(table& to, std::string_view type, std::vector<dunlin::field_shape> const& fields);
    void add_part(table& to, part one);
    void add_collection(table& to, part one);
    void create(table& t);
    static std::string type_in_sql(column const& c);
    static std::string columns_in_sql(table const& t);
    void create_index(table const& t);
    void keep_as_text(table& in, column& decimals);
    database_cell cell_for(table& in, column& c, boost::json::value const& value);
    static boost::json::object layout_of(table const& t);
    void add_row(table& to, database_row const& keys, boost::json::value const& value);
};

} // namespace cli
