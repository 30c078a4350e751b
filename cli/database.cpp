#include "database.hpp"
#include "table/json_parts.hpp"
#include "terminal.hpp"
#include <algorithm>
#include <dunlin/lib/store/sqlite.hpp>
#include <filesystem>
#include <fstream>
#include <set>

namespace cli {

namespace {
/// A pipe would lose what is read here.
std::string head_of_file(std::string const& path) {
    if (!std::filesystem::is_regular_file(path)) return {};
    std::string head(1024, '\0');
    head.resize(std::size_t(std::ifstream(path, std::ios::binary).read(head.data(), std::ssize(head)).gcount()));
    return head;
}

database_cell cell_at(sqlite3_stmt* row, int column) {
    using storage = database_cell::storage;
    auto const type = sqlite3_column_type(row, column);
    if (type == SQLITE_NULL) return {};
    database_cell made{type == SQLITE_BLOB ? storage::blob : type == SQLITE_FLOAT ? storage::real : storage::text};
    if (type == SQLITE_FLOAT) made.real = sqlite3_column_double(row, column);
    void const* const bytes = type == SQLITE_BLOB ? sqlite3_column_blob(row, column) : sqlite3_column_text(row, column);
    if (bytes) made.text.assign(static_cast<char const*>(bytes), std::size_t(sqlite3_column_bytes(row, column)));
    return made;
}
} // namespace

std::string sql_name(std::string_view name) {
    std::string out = "\"";
    for (char const c : name) out.append(c == '"' ? 2 : 1, c);
    return out + '"';
}

bool database::is_sqlite(std::string const& path) {
    return head_of_file(path).starts_with(std::string_view("SQLite format 3\0", 16));
}

bool database::is_dump(std::string const& path) {
    auto head = head_of_file(path);
    std::erase_if(head, [](char c) { return std::uint8_t(c) <= ' ' || std::uint8_t(c) > '~' || c == '['; });
    return head.starts_with(R"({"model":")") && head.find(R"(,"fields":{)") != head.npos;
}

database::database(std::string const& path, bool is_new)
    : file_(nullptr, sqlite3_close_v2), has_json_cells_(!is_new && !is_sqlite(path)) {
    sqlite3* opened = nullptr;
    auto const name = has_json_cells_ ? "" : std::filesystem::absolute(path).string(); // so it is no URI
    auto const status = sqlite3_open_v2(
        name.c_str(), &opened,
        has_json_cells_ || is_new ? SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE : SQLITE_OPEN_READONLY, nullptr);
    file_.reset(opened);
    check(status);
    sqlite3_busy_timeout(opened, 10'000);
    run("PRAGMA trusted_schema = OFF");
    run("BEGIN");
    if (has_json_cells_) load_dump(path);
}

void database::check(int status) const {
    if (status != SQLITE_OK && status != SQLITE_DONE)
        throw std::runtime_error(std::string("SQLite says: ") + sqlite3_errmsg(file_.get()));
}

sqlite3_stmt* database::prepared(std::string const& sql) {
    auto& kept = statements_[sql];
    if (sqlite3_stmt* made = nullptr; !kept) {
        check(sqlite3_prepare_v2(file_.get(), sql.c_str(), -1, &made, nullptr));
        kept.reset(made, sqlite3_finalize);
    }
    return kept.get();
}

void database::write(std::string const& sql, database_row const& cells) {
    using storage = database_cell::storage;
    std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> const running(prepared(sql), sqlite3_reset);
    auto* const s = running.get();
    for (int k = 0; auto const& [is, text, real] : cells)
        check(is == storage::null   ? sqlite3_bind_null(s, ++k)
              : is == storage::real ? sqlite3_bind_double(s, ++k, real)
              : is == storage::blob ? sqlite3_bind_blob64(s, ++k, text.data(), text.size(), nullptr)
                                    : sqlite3_bind_text64(s, ++k, text.data(), text.size(), nullptr, SQLITE_UTF8));
    check(sqlite3_step(s));
}

void database::run(std::string const& sql, std::vector<std::string_view> const& parameters,
                   std::function<void(database_row const&)> const& take) {
    std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> const running(prepared(sql), sqlite3_reset);
    for (int k = 0; auto const one : parameters)
        check(sqlite3_bind_text(running.get(), ++k, one.data(), int(one.size()), nullptr));
    database_row row(std::size_t(sqlite3_column_count(running.get())));
    auto status = sqlite3_step(running.get());
    for (; status == SQLITE_ROW; status = sqlite3_step(running.get())) {
        for (int k = 0; auto& one : row) one = cell_at(running.get(), k++);
        if (take) take(row);
    }
    check(status);
}

void database::load_dump(std::string const& path) {
    std::ifstream in(path, std::ios::binary);
    std::map<std::string, std::set<std::string>> known;
    auto const size = double(std::filesystem::file_size(path));
    std::size_t bytes = 0;
    progress shown;
    each_json_object(in, [&](std::string const& text) {
        shown.show("reading the input", double(bytes += text.size()) / size);
        auto const members = json_members(text);
        std::map<std::string, std::string_view> parts(members.begin(), members.end());
        if (!parts.contains("model") || !parts.contains("pk") || !parts.contains("fields"))
            throw std::runtime_error("an object lacks its model, pk or fields; run dumpdata without --natural-primary");
        auto table = json_string(parts["model"]);
        std::ranges::replace(table, '.', '_'); // as in its database
        table = sql_name(table);
        if (known.try_emplace(table).second) run("CREATE TABLE " + table + " (pk PRIMARY KEY)");
        std::string names = "pk", marks = "?";
        std::vector values{parts["pk"]};
        for (auto const& [name, value] : json_members(parts["fields"])) {
            if (known[table].insert(name).second) run("ALTER TABLE " + table + " ADD " + sql_name(name));
            names += "," + sql_name(name);
            marks += ",?";
            values.push_back(value);
        }
        run("INSERT INTO " + table + " (" + names + ") VALUES (" + marks + ")", values);
    });
}

std::vector<database_table> database::tables() {
    std::vector<database_table> all;
    run("SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0 ORDER BY name", {},
        [&](database_row const& r) { all.push_back({r[0].text}); });
    for (auto& t : all) {
        run(R"(SELECT c.name, c.pk, m.name, f."to" FROM pragma_table_xinfo(?1) c
               LEFT JOIN pragma_foreign_key_list(?1) f ON f."from" = c.name
               LEFT JOIN sqlite_master m ON m.name = f."table" COLLATE NOCASE GROUP BY c.cid ORDER BY c.cid)",
            {t.name}, [&](database_row const& r) {
                t.columns.push_back({r[0].text, r[1].text != "0", r[2].text, r[3].text});
            });
        run("SELECT count(*) FROM " + sql_name(t.name), {},
            [&](database_row const& r) { t.rows = std::stoull(r[0].text); });
    }
    return all;
}

} // namespace cli
