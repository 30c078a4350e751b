#include "database_rows.hpp"
#include "fields.hpp"
#include "table/json_parts.hpp"
#include "terminal.hpp"
#include <cmath>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/type/description.hpp>

namespace cli {

namespace {
using cell_storage = database_cell::storage;

/// A copy of a join table, in which the rows of one object are quick to find.
std::string links_table(table_plan::link const& of, char const* suffix = "") {
    return sql_name("links " + of.table.name + " " + std::to_string(of.from) + suffix);
}
} // namespace

database_rows::database_rows(std::string const& path, database_hints const& hints, fields_of_type const& fields)
    : file_(path), spelling_(hints.file.spelling) {
    auto const tables = file_.tables();
    plans_ = plan_tables(tables, hints, fields);
    spelling_.writer = written_by::other;
    if (!spelling_.decimal) spelling_.decimal = '.';
    is_of_django_ = std::ranges::count(tables, "django_migrations", &database_table::name);
    if (!spelling_.duration_unit && is_of_django_) spelling_.duration_unit = 1000;
    progress shown;
    for (auto const& plan : plans_) {
        size_ += plan.table.rows;
        file_.run("SELECT " + sql_name(plan.table.columns[plan.key].name) + " FROM " + sql_name(plan.table.name), {},
                  [&](database_row const& r) {
                      shown.show("reading the keys");
                      keys_.insert(dunlin::hash128(plan.type + '\0' + key_in(plan, r[0])));
                  });
        for (auto const& one : plan.links) copy_links(plan, one);
    }
}

/// The table of the owners compares the keys, because it may ignore their case, for example.
void database_rows::copy_links(table_plan const& plan, table_plan::link const& one) {
    auto const key = "o." + sql_name(plan.table.columns[plan.key].name);
    auto const named = column_in_sql(one.table.columns[one.from], true);
    file_.run("CREATE TEMP TABLE " + links_table(one) + " AS SELECT CAST(" + key + " AS TEXT) AS owner, " + named +
              " AS named, " + column_in_sql(one.table.columns[one.to], true) + " AS element FROM " +
              sql_name(one.table.name) + " AS t LEFT JOIN " + sql_name(plan.table.name) + " AS o ON " + key + " = +" +
              named);
    file_.run("CREATE INDEX " + links_table(one, " index") + " ON " + links_table(one) + " (owner)");
    file_.run("SELECT named FROM " + links_table(one) + " WHERE owner ISNULL", {}, [&](database_row const& r) {
        throw std::runtime_error("the table " + one.table.name + " has a row for '" + r[0].text +
                                 "', which is not a primary key of " + plan.table.name +
                                 "; correct or delete this row");
    });
}

/// A foreign key may name another unique column than the primary key. If that has no such row, the key leads nowhere.
std::string database_rows::column_in_sql(database_table::column const& c, bool as_key) const {
    auto own = "t." + sql_name(c.name);
    auto const parent = std::ranges::find(plans_, c.parent, [](table_plan const& p) { return p.table.name; });
    if (!as_key || parent == plans_.end() || c.parent_column.empty()) return own;
    auto const& key = parent->table.columns[parent->key].name;
    if (lower_case(key) == lower_case(c.parent_column)) return own;
    return "coalesce((SELECT p." + sql_name(key) + " FROM " + sql_name(c.parent) + " AS p WHERE p." +
           sql_name(c.parent_column) + " = " + own + "), 'the row with ' || " + own + ")";
}

std::string database_rows::text_in(database_cell const& c) const {
    return file_.has_json_cells() && c.text.starts_with('"') ? json_string(c.text) : c.text;
}

std::string database_rows::key_in(table_plan const& of, database_cell const& c) const {
    if (c.is != cell_storage::text || !dunlin::is_utf8(c.text) || (file_.has_json_cells() && c.text == "null"))
        throw std::runtime_error("the table " + of.table.name +
                                 " has a primary key that is neither text nor an integer");
    return normalized_key(*of.fields, text_in(c));
}

boost::json::value database_rows::value_in(database_cell const& c, dunlin::field_shape const& f) const {
    auto const as_bytes = [](std::string const& base64) { return boost::json::object{{"$bytes", base64}}; };
    bool const is_single = std::string_view("RXN").find(f.kind[0]) != std::string::npos;
    char const kind = !is_single ? '\0' : f.kind == "Ra" ? f.inner : f.kind[1];
    bool const is_json = is_single && logical_name(f) == "json";
    if (c.is == cell_storage::null || (file_.has_json_cells() && c.text == "null")) {
        if (f.kind == "Ra") return stored_null();
        if (is_json) return "null";
        if (std::string_view("RXNACBFD").find(f.kind[0]) == std::string::npos) return nullptr;
        throw bad_cell("NULL", "would read as another value; make the field optional, or give these rows a value");
    }
    if (c.is == cell_storage::blob) return as_bytes(dunlin::to_base64(c.text));
    if (!dunlin::is_utf8(c.text)) throw bad_cell("this text", "is not UTF-8");
    // Django reads a decimal with the 15 digits that SQLite shows.
    bool const is_shortened = c.is == cell_storage::real && !(is_of_django_ && kind == 'n') &&
                              (kind == 'i' || kind == 'u' || std::strtod(c.text.c_str(), nullptr) != c.real);
    auto const text = is_shortened ? dunlin::number_text(c.real) : text_in(c);
    if (is_json) return boost::json::string(is_shortened ? text : c.text);
    if (!file_.has_json_cells() && is_single && logical_name(f) == "bytes") return as_bytes(dunlin::to_base64(text));
    if (c.is == cell_storage::real && kind == 'd' && std::isfinite(c.real)) return c.real;
    if (kind == 'y' && file_.has_json_cells() && c.text.starts_with('"')) return as_bytes(text_in(c));
    auto value = value_of_cell({text, false, true}, f, spelling_);
    return value.is_null() ? value_in({}, f) : value;
}

void database_rows::follow_references(boost::json::value& value, dunlin::field_shape const& field) const {
    auto const target = std::ranges::find(plans_, target_of(field), &table_plan::type);
    if (target == plans_.end()) return;
    if (value.is_array())
        for (auto& one : value.get_array()) follow_references(one, field);
    if ((!value.is_string() && !value.is_number()) || value == "") return;
    auto const key = normalized_key(*target->fields, plain_text(value));
    if (!keys_.contains(dunlin::hash128(target->type + '\0' + key)))
        throw bad_cell(key, "is not a primary key of the table " + target->table.name +
                                (key.starts_with('[') ? "; run dumpdata without --natural-foreign"
                                                      : "; correct or delete this row"));
    value = key;
}

row database_rows::row_of(table_plan const& plan, database_row const& cells, place at) {
    row made{at, 0, plan.space, plan.type, key_in(plan, cells.back()), {}};
    auto const add = [&](std::string const& column, dunlin::field_shape const& field, auto make) {
        try {
            follow_references(made.value[field.name] = make(), field);
        } catch (bad_cell const& e) { throw bad_row(at, column, "for the key '" + made.key + "', " + e.what()); }
    };
    for (std::size_t k = 0; k < plan.columns.size(); ++k) // a fixture of Django may leave fields out
        if (auto const* const f = plan.columns[k]; f && !(file_.has_json_cells() && cells[k].is == cell_storage::null))
            add(plan.table.columns[k].name, *f, [&] { return value_in(cells[k], *f); });
    for (auto const& one : plan.links)
        add(one.table.name, *one.field, [&] {
            boost::json::array all;
            file_.run("SELECT element FROM " + links_table(one) + " WHERE owner = ? AND element NOTNULL ORDER BY rowid",
                      {cells.back().text}, [&](database_row const& r) { all.emplace_back(r[0].text); });
            return all;
        });
    return made;
}

void database_rows::read(std::function<void(row&&)> const& take) {
    std::uint64_t done = 0;
    for (auto const& plan : plans_) {
        std::string sql = "SELECT ";
        for (std::size_t k = 0; k < plan.columns.size(); ++k)
            sql += plan.columns[k] ? column_in_sql(plan.table.columns[k], !target_of(*plan.columns[k]).empty()) + ", "
                                   : "NULL, ";
        sql += column_in_sql(plan.table.columns[plan.key], false) + " FROM " + sql_name(plan.table.name) + " AS t";
        place at;
        at.table = &plan.table.name;
        file_.run(sql, {}, [&](database_row const& cells) {
            ++at.row;
            auto made = row_of(plan, cells, at);
            made.bytes_read = ++done;
            take(std::move(made));
        });
    }
}

} // namespace cli
