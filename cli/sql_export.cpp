#include "sql_export.hpp"
#include "exported_rows.hpp"
#include "table/dates.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <dunlin/crdt/type/register_ops.hpp>
#include <iostream>

namespace cli {

/// A field, or the elements of a collection.
struct sql_export::part {
    std::optional<std::string> field;
    std::string kind;
    dunlin::field_description said;
};

namespace {
/// SQL ignores the case of names.
std::string unused_name(std::string name, std::set<std::string>& used) {
    std::ranges::replace(name, '\0', '_');
    auto lower = name;
    for (auto& c : lower) c = c >= 'A' && c <= 'Z' ? char(c | 0x20) : c;
    if (lower.starts_with("sqlite_")) return unused_name('_' + name, used);
    return used.insert(lower).second ? name : unused_name(name + '_', used);
}

constexpr std::size_t exact_digits = 15; // SQLite keeps that many of a number

/// How the cells of a column are written (exported_rows.hpp).
std::string form_of(dunlin::logical_type const& of) {
    if (is_time_of_day(of)) return "time_of_day";
    for (auto const* const name : {"time", "date", "duration", "bytes"})
        if (of.name == name) return name;
    if (!of.target.empty()) return "reference";
    if (of.kind == 's' && !of.problem_with("").empty()) return "full_text";
    constexpr std::pair<char, char const*> by_kind[] = {{'i', "integer"}, {'u', "integer"}, {'b', "bool"},
                                                        {'d', "real"},    {'n', "decimal"}, {'s', "text"},
                                                        {'a', "variant"}};
    auto const* const found = std::ranges::find(by_kind, of.kind, &std::pair<char, char const*>::first);
    return found == std::end(by_kind) ? "json" : found->second;
}

bool fits_number(std::string_view decimal, std::size_t places) {
    decimal.remove_prefix(std::min(decimal.find_first_not_of("-0"), decimal.size()));
    auto const point = std::min(decimal.find('.'), decimal.size());
    return point + places <= exact_digits && decimal.size() - point <= places + 1;
}

/// All times have the same length, so that they compare as text.
std::string sql_time(std::string text, bool is_date) {
    constexpr std::size_t date_size = 10, to_seconds = 19, to_microseconds = 26;
    if (is_date || !text.ends_with('Z')) return text.substr(0, date_size);
    text.pop_back();
    text.resize(to_microseconds, '0');
    text[date_size] = ' ';
    text[to_seconds] = '.';
    return text;
}

/// The affinity of a column turns the text of an integer into a number.
database_cell sql_cell(dunlin::logical_type const& as, boost::json::value const& v) {
    using storage = database_cell::storage;
    constexpr double ns_in_a_second = 1e9;
    if (v.is_null() || (v == "" && !as.target.empty())) return {};
    if (v.is_bool()) return {storage::text, v.get_bool() ? "1" : "0"};
    if (auto const* const bytes = v.is_object() ? v.get_object().if_contains("$bytes") : nullptr;
        bytes && bytes->is_string())
        return {storage::blob, dunlin::from_base64(bytes->get_string()).value_or("")};
    auto text = v.is_string() ? std::string(v.get_string()) : dunlin::json_text(v);
    if (as.name == "bytes" && text == "[]") return {storage::blob};
    if (v.is_int64() && is_time_of_day(as))
        return {storage::text, sql_time(date_text(v.get_int64()), false).substr(sizeof "1970-01-01")};
    if (as.name == "duration" && v.is_number()) return {storage::real, {}, v.to_number<double>() / ns_in_a_second};
    if (as.kind == 'd' && v.is_primitive()) return {storage::real, {}, std::strtod(text.c_str(), nullptr)};
    if (as.name == "time" || as.name == "date")
        text = sql_time(!v.is_int64()       ? text
                        : as.name == "date" ? day_text(v.get_int64())
                                            : date_text(v.get_int64()),
                        as.name == "date");
    return {storage::text, std::move(text)};
}

database_cell sql_cell_of_key(dunlin::logical_type const& as, std::string_view name) {
    std::string problem;
    boost::json::value json(name);
    if (auto const bytes = dunlin::value_from_key(as.kind, name, problem)) dunlin::value_to_json(as.kind, *bytes, json);
    return sql_cell(as, json);
}

boost::json::value const* part_in(boost::json::value const& of, std::optional<std::string> const& field) {
    return !field ? &of : of.is_object() ? of.get_object().if_contains(*field) : nullptr;
}
} // namespace

sql_export::sql_export(std::string const& path) : file_(database::create(path)), used_{layout_view} {}

sql_export::table& sql_export::table_at(std::string const& path, std::string const& name) {
    auto const it = tables_.find(path);
    return it != tables_.end() ? it->second : tables_[path] = {unused_name(name, used_)};
}

void sql_export::begin_type(std::string const& space, std::string const& type,
                            std::vector<dunlin::field_shape> const& fields, dunlin::struct_shapes const& shapes,
                            dunlin::type_registry const& types) {
    shapes_ = &shapes;
    types_ = &types;
    current_ = &table_at(space + '\0' + type, space == "main" ? type : space + '_' + type);
    current_->space = space;
    current_->type = type;
    auto const is_key = [](auto const& f) { return f.name == "key"; };
    if (current_->keys.empty())
        current_->keys.push_back({unused_name(std::ranges::any_of(fields, is_key) ? "key_" : "key", current_->used),
                                  {fields.empty() ? "" : fields[0].key, 's'}});
    add_fields(*current_, type, fields);
    bool is_element = false; // such a struct gets a table only if it has objects too
    types.kinds().each([&](auto const&, auto const&, std::string const& kind) {
        is_element = is_element || kind.ends_with('{' + type + '}');
    });
    if (!is_element || !current_->insert.empty()) create(*current_);
}

void sql_export::add_fields(table& to, std::string_view type, std::vector<dunlin::field_shape> const& fields) {
    auto const stored_name = [](dunlin::field_shape const& f) { return f.name.substr(0, f.name.find(':')); };
    for (auto const& f : fields) {
        auto const is_secret = [&](auto const& other) {
            return other.described && other.described->is_secret && stored_name(other) == stored_name(f);
        };
        if (!dunlin::is_lasting(f.kind)) continue;
        if (std::ranges::any_of(fields, is_secret)) {
            to.secrets.insert(stored_name(f));
            continue;
        }
        if (f.name != stored_name(f) && !types_->kinds().find(type, dunlin::field_id(stored_name(f), f.kind))) continue;
        auto const* const stored = types_->kinds().description(type, dunlin::field_id(stored_name(f), f.kind));
        part one{f.name, f.kind, f.described ? *f.described : stored ? *stored->field : dunlin::field_description()};
        if (!one.said.value.kind && f.is_time) one.said.value = {"time", 'i'};
        if (!one.said.value.kind && f.kind == "Ra" && f.inner) one.said.value = {f.has_times ? "time" : "any", f.inner};
        add_part(to, std::move(one));
    }
}

void sql_export::add_part(table& to, part one) {
    auto const letter = one.kind[0];
    if (std::string_view("SGWLM").find(letter) != std::string_view::npos) return add_collection(to, std::move(one));
    if (auto const of_struct = shapes_->find(dunlin::struct_name(one.kind)); of_struct != shapes_->end())
        return add_fields(to, of_struct->first, of_struct->second);
    if (std::ranges::count(to.values, one.field, &column::field)) return;
    column made{unused_name(one.field.value_or("value"), to.used), one.said.value.without_optional(), one.field,
                one.kind == "Ra"};
    char const kind = letter == 'C' || letter == 'B'   ? 'i'
                      : letter == 'F' || letter == 'D' ? 'b'
                      : letter == 'A'                  ? 's'
                                                       : one.kind.back();
    if (!made.type.kind) made.type = {kind == 'y' ? "bytes" : "any", kind};
    if (letter == 'E' || letter == 'V')
        made.type = {letter == 'E' && to.keys.size() == 1 ? "time" : "any", letter == 'E' ? 'i' : 's'};
    else if (one.field && one.field->find(':') != std::string::npos) // each object has one of the field's types
        made.if_empty = nullptr;
    else if (boost::system::error_code no_json; !one.said.default_json.empty())
        made.if_empty = dunlin::parse_json(one.said.default_json, no_json);
    else if (kind == 'y' && made.type.name == "vector")
        made.if_empty.emplace_array();
    else if (kind >= 'a' && kind <= 'z')
        dunlin::value_to_json(kind, dunlin::raw_register(kind).empty_value(), made.if_empty);
    made.form = letter == 'V' ? "json" : letter == 'E' && to.keys.size() == 1 ? "expiry" : form_of(made.type);
    made.is_long = made.type.kind == 'n' && made.type.places.value_or(SIZE_MAX) > exact_digits;
    auto& added = to.values.emplace_back(std::move(made));
    if (to.insert.empty()) return;
    file_.run("ALTER TABLE " + sql_name(to.name) + " ADD " + sql_name(added.name) + ' ' + type_in_sql(added));
    auto const cell = cell_for(to, added, added.if_empty);
    file_.write("UPDATE " + sql_name(to.name) + " SET " + sql_name(added.name) + " = ?", {cell});
}

void sql_export::add_collection(table& to, part one) {
    constexpr std::size_t levels_max = 16; // a struct may contain itself
    if (to.keys.size() > levels_max) return;
    auto const name = one.field.value_or("values");
    auto& below = table_at('\0' + to.name + '\0' + name, to.name + '_' + name);
    to.collections[one.field] = &below;
    auto& keys = one.said.keys;
    if (!std::exchange(below.letter, one.kind[0])) {
        below.keys = to.keys;
        if (below.letter == 'L') below.keys.push_back({"position", {"int", 'i'}});
        if (below.letter == 'M')
            below.keys.push_back({"map_key", keys.empty() ? dunlin::logical_type{"any", one.kind[1]} : keys[0]});
        for (auto& key : below.keys) key.name = unused_name(key.name, below.used);
    }
    if (below.letter == 'M' && !keys.empty()) keys.erase(keys.begin());
    std::string const child(dunlin::child_kind(one.kind));
    add_part(below, {std::nullopt, child.empty() ? std::string{'R', one.kind[1]} : child, one.said});
}

std::string sql_export::type_in_sql(column const& c) {
    auto const& of = c.type;
    if (c.form == "decimal" && !c.is_long)
        return "DECIMAL(" + std::to_string(exact_digits) + "," + std::to_string(*of.places) + ")";
    if (is_time_of_day(of)) return "TIME";
    constexpr std::pair<std::string_view, char const*> by_name[] = {
        {"time", "DATETIME"}, {"date", "DATE"}, {"duration", "REAL"}, {"digits", "INTEGER"}, {"bytes", "BLOB"}};
    for (auto const& [name, type] : by_name)
        if (of.name == name) return type;
    return of.kind == 'i' || of.kind == 'u' ? "INTEGER" : of.kind == 'b' ? "BOOLEAN" : of.kind == 'd' ? "REAL" : "TEXT";
}

std::string sql_export::columns_in_sql(table const& t) {
    std::string all;
    for (auto const* const some : {&t.keys, &t.values})
        for (auto const& one : *some) all += (all.empty() ? "(" : ", ") + sql_name(one.name) + ' ' + type_in_sql(one);
    return all + ")";
}

void sql_export::create_index(table const& t) {
    file_.run("CREATE INDEX " + sql_name(t.index) + " ON " + sql_name(t.name) + " (" + sql_name(t.keys[0].name) + ")");
}

void sql_export::create(table& t) {
    if (t.insert.empty()) {
        file_.run("CREATE TABLE " + sql_name(t.name) + " " + columns_in_sql(t));
        t.index = unused_name(t.name + " by key", used_);
        create_index(t);
    }
    t.insert = "INSERT INTO " + sql_name(t.name) + " VALUES (?";
    for (std::size_t k = 1; k < t.keys.size() + t.values.size(); ++k) t.insert += ",?";
    t.insert += ")";
    for (auto const& [field, below] : t.collections) create(*below);
}

/// SQLite cannot change the type of a column, so the table is made anew.
void sql_export::keep_as_text(table& in, column& decimals) {
    decimals.is_long = true;
    auto const places = *decimals.type.places;
    auto const name = sql_name(decimals.name), old = sql_name(unused_name(in.name + " before", used_));
    auto text = "printf('%." + std::to_string(places) + "f', " + name + ")";
    if (places) text = "rtrim(rtrim(" + text + ", '0'), '.')";
    std::string cells;
    for (auto const* const some : {&in.keys, &in.values})
        for (auto const& one : *some)
            cells += (cells.empty() ? "" : ", ") +
                     (&one == &decimals ? "iif(" + name + " ISNULL, NULL, " + text + ")" : sql_name(one.name));
    file_.run("ALTER TABLE " + sql_name(in.name) + " RENAME TO " + old);
    file_.run("CREATE TABLE " + sql_name(in.name) + " " + columns_in_sql(in));
    file_.run("INSERT INTO " + sql_name(in.name) + " SELECT " + cells + " FROM " + old + " ORDER BY _rowid_");
    file_.run("DROP TABLE " + old);
    create_index(in);
}

database_cell sql_export::cell_for(table& in, column& c, boost::json::value const& value) {
    auto cell = sql_cell(c.type, value);
    if (c.form != "decimal" || c.is_long || cell.is != database_cell::storage::text) return cell;
    if (fits_number(cell.text, *c.type.places))
        return {database_cell::storage::real, {}, std::strtod(cell.text.c_str(), nullptr)};
    keep_as_text(in, c);
    return cell;
}

boost::json::object sql_export::layout_of(table const& t) {
    auto const field_of = [](std::optional<std::string> const& field) {
        return field ? boost::json::value(*field) : nullptr;
    };
    boost::json::array keys, values, collections;
    for (auto const& one : t.keys)
        keys.push_back(boost::json::object{{"name", one.name},
                                           {"form", form_of(one.type)},
                                           {"kind", std::string{one.type.kind}},
                                           {"like", dunlin::to_base64(one.type.sample())}});
    for (auto const& one : t.values)
        values.push_back(boost::json::object{
            {"name", one.name}, {"form", one.form}, {"field", field_of(one.field)}, {"optional", one.is_optional}});
    for (auto const& [field, below] : t.collections) {
        auto one = layout_of(*below);
        one["field"] = field_of(field);
        one["holds"] = below->letter == 'M' ? "map" : below->letter == 'L' ? "list" : "set";
        collections.push_back(std::move(one));
    }
    return {{"name", t.name},
            {"keys", keys},
            {"values", values},
            {"collections", collections},
            {"secrets", boost::json::value_from(t.secrets)}};
}

void sql_export::finish() {
    boost::json::array all;
    for (auto const& [path, t] : tables_) {
        if (t.insert.empty()) continue;
        for (auto const& one : t.values)
            if (one.is_long)
                std::cerr << "dunlin: " << shown_text(t.name + "." + one.name) << " is text, because "
                          << (one.type.places ? "it needs more than 15 digits" : "its decimals declare no places")
                          << ". To compare or sort it, CAST it AS REAL\n";
        if (t.letter) continue;
        auto& one = all.emplace_back(layout_of(t)).get_object();
        one["space"] = t.space;
        one["type"] = t.type;
    }
    std::string literal;
    for (char const c : dunlin::json_text(all)) literal.append(c == '\'' ? 2 : 1, c);
    file_.run("CREATE VIEW " + sql_name(layout_view) + " AS SELECT '" + literal + "' AS layout");
    file_.run("COMMIT");
}

void sql_export::add(stored_object const& o) {
    if (current_->insert.empty()) create(*current_);
    add_row(*current_, {{database_cell::storage::text, o.key}}, o.value);
}

void sql_export::add_row(table& to, database_row const& keys, boost::json::value const& value) {
    auto cells = keys;
    for (auto& one : to.values) {
        auto const* const found = part_in(value, one.field);
        cells.push_back(cell_for(to, one, found && (!found->is_null() || one.is_optional) ? *found : one.if_empty));
    }
    file_.write(to.insert, cells);
    for (auto const& [field, below] : to.collections) {
        auto const* const all = part_in(value, field);
        cells = keys;
        cells.resize(below->keys.size());
        if (all && all->is_object() && below->letter == 'M')
            for (auto const& [name, element] : all->get_object()) {
                cells.back() = sql_cell_of_key(below->keys.back().type, name);
                add_row(*below, cells, element);
            }
        for (std::size_t at = 0; all && all->is_array() && at < all->get_array().size(); ++at) {
            if (below->letter == 'L') cells.back() = {database_cell::storage::text, std::to_string(at)};
            add_row(*below, cells, all->at(at));
        }
    }
}

} // namespace cli
