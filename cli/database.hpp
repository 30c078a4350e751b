// Database: the tables of another program, for an import. An SQLite file is only read, as it is at one moment. The
// output of Django's dumpdata is loaded into a temporary database, whose cells are the texts of its JSON values.
// Errors  runtime_error
#pragma once
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

struct sqlite3;
struct sqlite3_stmt;

namespace cli {

struct database_cell {
    enum class storage : std::uint8_t { null, text, real, blob } is = storage::null;
    std::string text{}; // a real has 15 digits here
    double real = 0;
};
using database_row = std::vector<database_cell>;

struct database_table {
    struct column {
        std::string name;
        bool is_key = false;
        std::string parent{}, parent_column{}; // of a foreign key
    };
    std::string name;
    std::vector<column> columns{};
    std::uint64_t rows = 0;
};

/// A name in SQL.
std::string sql_name(std::string_view name);

class database {
public:
    static bool is_sqlite(std::string const& path);
    static bool is_dump(std::string const& path);

    explicit database(std::string const& path) : database(path, false) {}
    /// Makes a new file, for an export. It is complete after COMMIT.
    static database create(std::string const& path) { return {path, true}; }

    bool has_json_cells() const { return has_json_cells_; }
    std::vector<database_table> tables();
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
};

} // namespace cli
