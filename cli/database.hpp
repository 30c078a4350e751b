// Database: the tables of another program, for an import. An SQLite file is only read, as it is at one moment. The
// output of Django's dumpdata is loaded into a temporary database, whose cells are the texts of its JSON values.
// Errors  runtime_error
#pragma once
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

struct sqlite3;
struct sqlite3_stmt;

namespace cli {

struct database_cell {
    enum class storage : std::uint8_t { null, text, integer, real, blob } is = storage::null;
    std::string text{}; // a real has 15 digits here
    double real = 0;
};
using database_row = std::vector<database_cell>;

struct database_table {
    struct column {
        std::string name;
        std::string type{}, default_sql{}; // as they are declared
        bool is_not_null = false, is_generated = false;
        std::string parent{}, parent_column{}, on_delete{}; // of a foreign key
    };
    struct index {
        std::vector<std::size_t> columns;
        bool is_unique = false;
        std::set<std::size_t> caseless{}; // of its columns
    };
    std::string name, sql{};
    std::vector<column> columns{};
    /// The columns of its primary key, or else a column such as `id` whose values can be keys. Empty: the rowid.
    std::vector<std::size_t> key{};
    bool has_primary_key = false; // whose values can be keys
    std::vector<index> indexes{};
    std::vector<std::string> other_rules{}; // its indexes and foreign keys that the members above cannot describe
    std::uint64_t rows = 0;

    bool is_key(std::size_t column) const { return key.size() == 1 && key[0] == column; }
    /// What Django and other tools keep for themselves.
    bool is_bookkeeping() const;
    /// The two foreign keys of a table that has nothing else but its own key. Empty for other tables.
    std::vector<std::size_t> ends_of_join_table() const;
    /// The key of the object for a row of the table `alias`. The values of several columns are joined by commas.
    std::string key_in_sql(std::string const& alias) const;
};

/// A name in SQL.
std::string sql_name(std::string_view name);
/// An expression as a key has it: bytes become hex, and 1.0 becomes 1.
std::string as_key_in_sql(std::string const& expression);

class database {
public:
    static constexpr std::string_view sqlite_mark{"SQLite format 3\0", 16}; // begins each file

    static bool is_sqlite(std::string const& path);
    static bool is_dump(std::string const& path);

    explicit database(std::string const& path) : database(path, false) {}
    /// Makes a new file, for an export. It is complete after COMMIT.
    static database create(std::string const& path) { return {path, true}; }

    bool has_json_cells() const { return has_json_cells_; }
    bool is_of_django() { return has_json_cells_ || has("django_migrations"); }
    /// True if a table or a view has this name.
    bool has(std::string_view name);
    /// Without the tables in which SQLite keeps the index of a search.
    std::vector<database_table> tables();
    /// The text of a cell, without the quotes of JSON.
    std::string text_in(database_cell const& c) const;
    /// Runs a statement with texts as its parameters. `take` may run other statements.
    void run(std::string const& sql, std::vector<std::string_view> const& parameters = {},
             std::function<void(database_row const&)> const& take = {});
    /// The same with cells as its parameters.
    void write(std::string const& sql, database_row const& cells);

private:
    std::unique_ptr<sqlite3, int (*)(sqlite3*)> file_;
    std::map<std::string, std::shared_ptr<sqlite3_stmt>> statements_;
    bool const has_json_cells_;

    database(std::string const& path, bool is_new);
    sqlite3_stmt* prepared(std::string const& sql);
    void check(int status) const;
    void load_dump(std::string const& path);
    void read_columns(database_table& t);
    void find_key(database_table& t);
    void read_indexes(database_table& t);
    void read_foreign_keys(database_table& t, std::vector<database_table> const& all);
};

} // namespace cli
