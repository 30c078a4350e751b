#include "database.hpp"
#include "table/json_parts.hpp"
#include "table/names.hpp"
#include "terminal.hpp"
#include <algorithm>
#include <dunlin/lib/store/sqlite.hpp>
#include <filesystem>
#include <fstream>
#include <set>

namespace cli {

namespace {
database_cell cell_at(sqlite3_stmt* row, int column) {
    using storage = database_cell::storage;
    auto const type = sqlite3_column_type(row, column);
    if (type == SQLITE_NULL) return {};
    database_cell made{type == SQLITE_BLOB      ? storage::blob
                       : type == SQLITE_FLOAT   ? storage::real
                       : type == SQLITE_INTEGER ? storage::integer
                                                : storage::text};
    if (type == SQLITE_FLOAT) made.real = sqlite3_column_double(row, column);
    void const* const bytes = type == SQLITE_BLOB ? sqlite3_column_blob(row, column) : sqlite3_column_text(row, column);
    if (bytes) made.text.assign(static_cast<char const*>(bytes), std::size_t(sqlite3_column_bytes(row, column)));
    return made;
}

/// The number of columns, if there is none with this name. SQL ignores the case of names.
std::size_t position_in(database_table const& t, std::string const& name) {
    auto const lowered = [](database_table::column const& c) { return lower_case(c.name); };
    return std::size_t(std::ranges::find(t.columns, lower_case(name), lowered) - t.columns.begin());
}
} // namespace

bool database_table::is_bookkeeping() const {
    static std::set<std::string> const all{"django_migrations", "django_content_type",      "django_session",
                                           "django_admin_log",  "contenttypes_contenttype", "sessions_session",
                                           "admin_logentry",    "auth_permission",          "alembic_version"};
    return name.starts_with("sqlite_") || all.contains(name);
}

std::vector<std::size_t> database_table::ends_of_join_table() const {
    std::vector<std::size_t> ends;
    for (std::size_t k = 0; k < columns.size(); ++k)
        if (!columns[k].parent.empty())
            ends.push_back(k);
        else if (!std::ranges::count(key, k) || bare_name(columns[k].name) != "id")
            return {};
    return ends.size() == 2 ? ends : std::vector<std::size_t>();
}

std::string database_table::key_in_sql(std::string const& alias) const {
    auto const part = [&](std::size_t k) { return as_key_in_sql(alias + "." + sql_name(columns[k].name)); };
    for (std::string const rowid : {"_rowid_", "rowid", "oid"}) // a column may hide each of these names
        if (key.empty() && position_in(*this, rowid) == columns.size()) return alias + "." + rowid;
    if (key.empty()) throw std::runtime_error("the table " + name + " needs a primary key");
    if (key.size() == 1) return part(key[0]);
    std::string joined;
    for (auto const k : key)
        joined += (joined.empty() ? "" : " || ',' || ") + ("replace(replace(" + part(k) + ", '%', '%25'), ',', '%2C')");
    return joined;
}

std::string as_key_in_sql(std::string const& expression) {
    auto const& x = expression;
    auto const whole = "CAST(" + x + " AS INTEGER)";
    return "CASE WHEN typeof(" + x + ") = 'blob' THEN lower(hex(" + x + ")) WHEN typeof(" + x + ") = 'real' AND " + x +
           " = " + whole + " THEN " + whole + " ELSE " + x + " END";
}

std::string sql_name(std::string_view name) {
    std::string out = "\"";
    for (char const c : name) out.append(c == '"' ? 2 : 1, c);
    return out + '"';
}

bool database::is_sqlite(std::string const& path) {
    if (!std::filesystem::is_regular_file(path)) return false; // a pipe would lose what is read here
    std::string head(sqlite_mark.size(), '\0');
    return std::ifstream(path, std::ios::binary).read(head.data(), std::ssize(head)) && head == sqlite_mark;
}

bool database::is_dump(std::string const& path) {
    std::ifstream in(path, std::ios::binary);
    std::string first;
    try {
        if (!json_objects(in).next(first)) return false;
        auto const members = json_members(first);
        std::map<std::string, std::string_view> parts(members.begin(), members.end());
        return parts["model"].starts_with('"') && parts["fields"].starts_with('{');
    } catch (std::runtime_error const&) { return false; }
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
    progress shown;
    json_objects objects(in);
    for (std::string text; objects.next(text);) {
        shown.show("reading the input", double(objects.bytes_read()) / size);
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
    }
}

bool database::has(std::string_view name) {
    bool is_found = false;
    run("SELECT 1 FROM sqlite_master WHERE name = ? AND type IN ('table', 'view')", {name},
        [&](database_row const&) { is_found = true; });
    return is_found;
}

std::string database::text_in(database_cell const& c) const {
    return has_json_cells_ && c.text.starts_with('"') ? json_string(c.text) : c.text;
}

void database::read_columns(database_table& t) {
    std::map<int, std::size_t> key; // in its own order
    run(R"(SELECT name, type, dflt_value, "notnull", hidden, pk FROM pragma_table_xinfo(?) ORDER BY cid)", {t.name},
        [&](database_row const& r) {
            if (r[5].text != "0") key[std::stoi(r[5].text)] = t.columns.size();
            t.columns.push_back({r[0].text, r[1].text, r[2].text, r[3].text != "0", r[4].text != "0"});
        });
    for (auto const& [place, column] : key) t.key.push_back(column);
    t.has_primary_key = !key.empty();
    run("SELECT count(*) FROM " + sql_name(t.name), {},
        [&](database_row const& r) { t.rows = std::stoull(r[0].text); });
}

/// pandas writes no primary key, and SQLite allows NULL in one of several columns.
void database::find_key(database_table& t) {
    if (t.key.size() > 1 && lower_case(t.sql).find("without rowid") == std::string::npos)
        run("SELECT 1 FROM " + sql_name(t.name) + " AS t WHERE (length(CAST(" + t.key_in_sql("t") +
                " AS BLOB)) <= 512) IS NOT TRUE LIMIT 1",
            {}, [&](database_row const&) {
                t.key.clear();
                t.has_primary_key = false;
            });
    for (auto const& wanted : {std::string("id"), bare_name(t.name) + "id", std::string("key")})
        for (std::size_t k = 0; k < t.columns.size() && t.key.empty(); ++k) {
            if (bare_name(t.columns[k].name) != wanted) continue;
            auto const key = "CAST(" + as_key_in_sql(sql_name(t.columns[k].name)) + " AS TEXT)";
            run("SELECT count(DISTINCT nullif(" + key + ", '')) FROM " + sql_name(t.name), {},
                [&](database_row const& r) {
                    if (std::stoull(r[0].text) == t.rows) t.key = {k};
                });
        }
}

void database::read_indexes(database_table& t) {
    run(R"(SELECT name, "unique", partial FROM pragma_index_list(?) ORDER BY origin <> 'pk', name)", {t.name},
        [&](database_row const& r) {
            database_table::index made{{}, r[1].text != "0"};
            bool is_plain = r[2].text == "0";
            run("SELECT cid, upper(coll) FROM pragma_index_xinfo(?) WHERE key ORDER BY seqno", {r[0].text},
                [&](database_row const& c) {
                    is_plain = is_plain && !c[0].text.starts_with('-'); // an expression
                    if (is_plain) made.columns.push_back(std::stoul(c[0].text));
                    if (is_plain && c[1].text == "NOCASE") made.caseless.insert(made.columns.back());
                });
            if (is_plain) return t.indexes.push_back(std::move(made));
            t.other_rules.push_back((made.is_unique ? "the unique index " : "the index ") + r[0].text);
        });
}

/// Of a foreign key with several columns, only one that has the whole key of the parent is a reference.
void database::read_foreign_keys(database_table& t, std::vector<database_table> const& all) {
    run(R"(SELECT "from", "table", "to", on_delete, count(*) OVER (PARTITION BY id), seq FROM pragma_foreign_key_list(?))",
        {t.name}, [&](database_row const& r) {
            auto const parent =
                std::ranges::find(all, lower_case(r[1].text), [](auto& one) { return lower_case(one.name); });
            auto const from = position_in(t, r[0].text);
            bool const is_alone = r[4].text == "1";
            if (parent != all.end() && !parent->name.empty() && from < t.columns.size()) {
                bool const is_for_key = r[2].is == database_cell::storage::null && parent->key.size() == 1;
                auto const to = is_for_key ? parent->key[0] : position_in(*parent, r[2].text);
                if (auto& c = t.columns[from]; to < parent->columns.size() && (is_alone || parent->is_key(to))) {
                    c.parent = parent->name;
                    c.parent_column = parent->columns[to].name;
                    c.on_delete = r[3].text;
                    if (is_alone) return;
                }
            }
            if (r[5].text == "0")
                t.other_rules.push_back((is_alone ? "the foreign key to " : "the foreign key of several columns to ") +
                                        r[1].text);
        });
}

std::vector<database_table> database::tables() {
    std::vector<database_table> all;
    run(R"(SELECT name, sql FROM sqlite_master t WHERE type = 'table' AND rootpage > 0 AND NOT EXISTS (
               SELECT 1 FROM sqlite_master v WHERE v.type = 'table' AND v.rootpage = 0 AND v.sql LIKE '%using fts%'
               AND t.name IN (v.name || '_data', v.name || '_idx', v.name || '_docsize', v.name || '_config',
                              v.name || '_segments', v.name || '_segdir', v.name || '_stat')) ORDER BY name)",
        {}, [&](database_row const& r) {
            all.push_back({r[0].text, r[1].text});
        });
    for (auto& t : all) {
        read_columns(t);
        find_key(t);
        read_indexes(t);
    }
    for (auto& t : all) read_foreign_keys(t, all);
    return all;
}

} // namespace cli
