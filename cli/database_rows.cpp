#include "database_rows.hpp"
#include "fields.hpp"
#include "table/dates.hpp"
#include "terminal.hpp"
#include <cmath>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <iostream>

namespace cli {

namespace {
using cell_storage = database_cell::storage;

/// A copy of a join table, in which the rows of one object are quick to find.
std::string links_table(table_plan::link const& of, char const* suffix = "") {
    return sql_name("links " + of.table.name + " " + std::to_string(of.from) + suffix);
}

void show_plan(table_plan const& one) {
    std::cerr << shown_text(one.table.name + " -> " + one.type) << ": " << one.table.rows << " rows\n";
    if (!one.table.has_primary_key)
        std::cerr << "  it has no usable primary key, so the keys are "
                  << (one.table.key.empty() ? "the numbers of its rows"
                                            : "in its column " + shown_text(one.table.columns[one.table.key[0]].name))
                  << "\n";
    for (auto const& link : one.links)
        std::cerr << shown_text(link.table.name + " -> " + one.type + "." + link.field->name) << ": " << link.table.rows
                  << " rows\n";
    for (auto const& f : *one.fields)
        if (f.name.find(':') == std::string::npos && !std::ranges::count(one.columns, &f) &&
            !std::ranges::count(one.links, &f, &table_plan::link::field))
            std::cerr << "  " << shown_text(one.type + "." + f.name) << " has no column, and stays empty\n";
}
} // namespace

database_rows::database_rows(database file, database_hints const& hints, fields_of_type const& fields)
    : file_(std::move(file)), plans_(plan_tables(file_.tables(), hints, fields)), spelling_(hints.file.spelling),
      is_of_django_(file_.has("django_migrations")), watches_zones_(spelling_.zone.empty()) {
    spelling_.writer = written_by::other;
    if (!spelling_.decimal) spelling_.decimal = '.';
    if (spelling_.zone.empty()) spelling_.zone = "UTC";
    if (!spelling_.duration_unit && is_of_django_) spelling_.duration_unit = 1000;
    for (auto const& plan : plans_) {
        show_plan(plan);
        for (std::size_t k = 0; k < plan.columns.size(); ++k) find_epoch(plan, k);
    }
    progress shown;
    for (auto const& plan : plans_) {
        size_ += plan.table.rows;
        file_.run("SELECT " + plan.table.key_in_sql("t") + " FROM " + sql_name(plan.table.name) + " AS t", {},
                  [&](database_row const& r) {
                      shown.show("reading the keys");
                      keys_.insert(dunlin::hash128(plan.type + '\0' + key_in(plan, r[0])));
                  });
        for (auto const& one : plan.links) copy_links(plan, one);
    }
}

void database_rows::find_epoch(table_plan const& plan, std::size_t column) {
    auto const* const f = plan.columns[column];
    if (spelling_.epoch_unit || !f || !holds_time(*f)) return;
    auto const& name = plan.table.columns[column].name;
    file_.run("SELECT max(abs(1.0 * " + sql_name(name) + ")) FROM " + sql_name(plan.table.name) + " WHERE typeof(" +
                  sql_name(name) + ") = 'integer'",
              {}, [&](database_row const& r) {
                  auto const unit = likely_epoch_unit(r[0].real);
                  if (!unit) return;
                  (of_epochs_[f] = spelling_).epoch_unit = unit;
                  std::cerr << "  the numbers in " << shown_text(name) << " are read as "
                            << (unit == 1000        ? "microseconds"
                                : unit == 1'000'000 ? "milliseconds"
                                                    : "seconds")
                            << " since 1970; --epoch names another unit\n";
              });
}

/// The table of the owners compares the keys, because it may ignore their case, for example.
void database_rows::copy_links(table_plan const& plan, table_plan::link const& one) {
    auto const& from = one.table.columns[one.from];
    auto const named = "t." + sql_name(from.name);
    file_.run("CREATE TEMP TABLE " + links_table(one) + " AS SELECT iif(o." + sql_name(from.parent_column) +
              " ISNULL, NULL, CAST(" + plan.table.key_in_sql("o") + " AS TEXT)) AS owner, " + named + " AS named, " +
              reference_in_sql(one.table.columns[one.to]) + " AS element FROM " + sql_name(one.table.name) +
              " AS t LEFT JOIN " + sql_name(plan.table.name) + " AS o ON o." + sql_name(from.parent_column) + " = +" +
              named);
    file_.run("CREATE INDEX " + links_table(one, " index") + " ON " + links_table(one) + " (owner)");
    file_.run("SELECT named FROM " + links_table(one) + " WHERE owner ISNULL", {}, [&](database_row const& r) {
        throw std::runtime_error("the table " + one.table.name + " has a row for '" + r[0].text +
                                 "', which is not a primary key of " + plan.table.name +
                                 "; correct or delete this row");
    });
}

/// A foreign key may name another unique column than the primary key. If that has no such row, the key leads nowhere.
std::string database_rows::reference_in_sql(database_table::column const& c) const {
    auto const own = "t." + sql_name(c.name);
    auto const parent = std::ranges::find(plans_, c.parent, [](table_plan const& p) { return p.table.name; });
    if (c.parent.empty() || parent == plans_.end()) return as_key_in_sql(own);
    auto const& to = parent->table;
    if (to.key.size() == 1 && to.columns[to.key[0]].name == c.parent_column) return as_key_in_sql(own);
    return "coalesce((SELECT " + to.key_in_sql("p") + " FROM " + sql_name(c.parent) + " AS p WHERE p." +
           sql_name(c.parent_column) + " = " + own + "), iif(trim(" + own + ") = '', '', 'the row with ' || " + own +
           "))";
}

std::string database_rows::key_in(table_plan const& of, database_cell const& c) const {
    if (c.is == cell_storage::null || !dunlin::is_utf8(c.text) || (file_.has_json_cells() && c.text == "null"))
        throw std::runtime_error("the table " + of.table.name +
                                 " has a primary key that is NULL, or is not UTF-8; correct or delete this row");
    return normalized_key(*of.fields, file_.text_in(c));
}

boost::json::value database_rows::value_in(database_cell const& c, dunlin::field_shape const& f) {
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
    bool const is_bytes = !file_.has_json_cells() && is_single && logical_name(f) == "bytes";
    if (c.is == cell_storage::blob || (is_bytes && c.is == cell_storage::text))
        return as_bytes(dunlin::to_base64(c.text));
    if (!dunlin::is_utf8(c.text)) throw bad_cell("this text", "is not UTF-8");
    // Django reads a decimal with the 15 digits that SQLite shows.
    bool const is_shortened = c.is == cell_storage::real && !(is_of_django_ && kind == 'n') &&
                              (kind == 'i' || kind == 'u' || std::strtod(c.text.c_str(), nullptr) != c.real);
    auto const text = is_shortened ? dunlin::number_text(c.real) : file_.text_in(c);
    if (is_json) return boost::json::string(is_shortened ? text : c.text);
    if (is_bytes) return as_bytes(dunlin::to_base64(text));
    if (c.is == cell_storage::real && kind == 'd' && std::isfinite(c.real)) return c.real;
    if (kind == 'y' && file_.has_json_cells() && c.text.starts_with('"')) return as_bytes(text);
    if (trimmed(text).empty() && f.kind == "Ra" && (!target_of(f).empty() || logical_name(f) == "uuid"))
        return stored_null();
    auto const epoch = of_epochs_.find(&f);
    auto value = value_of_cell({text, false, true}, f, epoch == of_epochs_.end() ? spelling_ : epoch->second);
    if (value.is_null() && f.kind != "Ra" && std::string_view("RXNCBFD").find(f.kind[0]) != std::string::npos)
        throw bad_cell(
            text, "is empty, and would read as another value; make the field optional, or give these rows a value");
    if (watches_zones_ && value.is_int64() && holds_time(f) && logical_name(f) != "date" && lacks_zone(text)) {
        watches_zones_ = false;
        std::cerr << "Times without an offset are read as UTC; --zone names another zone.\n";
    }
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
    for (std::size_t k = 0; k < plan.columns.size(); ++k) {
        // A fixture of Django may leave fields out.
        bool const is_missing = file_.has_json_cells() && cells[k].is == cell_storage::null;
        if (auto const* const f = plan.columns[k])
            add(plan.table.columns[k].name, *f, [&] { return is_missing ? nullptr : value_in(cells[k], *f); });
    }
    for (auto const& one : plan.links)
        add(one.table.name, *one.field, [&] {
            boost::json::array all;
            file_.run("SELECT element FROM " + links_table(one) + " WHERE owner = ? AND element NOTNULL ORDER BY rowid",
                      {cells.back().text}, [&](database_row const& r) { all.emplace_back(r[0].text); });
            return all;
        });
    return made;
}

std::vector<row> database_rows::last_keys() {
    std::vector<row> all;
    if (!file_.has("sqlite_sequence")) return all;
    for (auto const& plan : plans_)
        file_.run("SELECT seq FROM sqlite_sequence WHERE name = ? AND typeof(seq) = 'integer'", {plan.table.name},
                  [&](database_row const& r) {
                      all.push_back({{}, 0, plan.space, plan.type, r[0].text, {}});
                  });
    return all;
}

void database_rows::read(std::function<void(row&&)> const& take) {
    std::uint64_t done = 0;
    for (auto const& plan : plans_) {
        std::string sql = "SELECT ";
        for (std::size_t k = 0; auto const* const f : plan.columns) {
            auto const& c = plan.table.columns[k++];
            sql += (!f ? "NULL" : target_of(*f).empty() ? "t." + sql_name(c.name) : reference_in_sql(c)) + ", ";
        }
        sql += plan.table.key_in_sql("t") + " FROM " + sql_name(plan.table.name) + " AS t";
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
