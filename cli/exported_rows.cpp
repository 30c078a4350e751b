#include "exported_rows.hpp"
#include "table/dates.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <cmath>
#include <dunlin/crdt/bytes/digits.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;
using storage = database_cell::storage;

std::string string_at(json::value const& in, char const* name) { return std::string(in.at(name).as_string()); }

std::optional<std::string> field_in(json::value const& layout) {
    return layout.at("field").is_null() ? std::nullopt : std::optional(string_at(layout, "field"));
}

/// Seconds as nanoseconds. Their 15 exact digits reach to microseconds for 31 years.
json::value exported_duration(double seconds) {
    constexpr double seconds_max = 9.2233e9, with_nanoseconds = 1e6;
    if (!(std::abs(seconds) < seconds_max)) throw bad_cell(dunlin::number_text(seconds), "is too long for a duration");
    auto const whole = std::trunc(seconds);
    auto const unit = std::abs(seconds) < with_nanoseconds ? 1 : 1000;
    return std::int64_t(whole) * 1'000'000'000 + std::llround((seconds - whole) * 1e9 / unit) * unit;
}

/// The inverse of sql_cell(), for a cell that is not NULL.
json::value exported_value(database_cell const& c, std::string const& form) {
    if (c.is == storage::blob) return json::object{{"$bytes", dunlin::to_base64(c.text)}};
    if (!dunlin::is_utf8(c.text)) throw bad_cell("this text", "is not UTF-8");
    spelling in_utc;
    in_utc.zone = "UTC";
    bool const is_real = c.is == storage::real;
    if (form == "date") return read_day(c.text, in_utc);
    if (form == "time") return read_date(c.text, in_utc);
    if (form == "expiry") return read_date(c.text, in_utc) / 1'000'000;
    if (form == "time_of_day") return read_time_of_day(c.text);
    if (form == "duration" && is_real) return exported_duration(c.real);
    if (form == "real" && is_real)
        return std::isfinite(c.real) ? json::value(c.real) : c.real < 0 ? "-Infinity" : "Infinity";
    if (form == "integer" && is_real) throw bad_cell(c.text, "was rounded by SQLite; export as JSON Lines");
    if (form == "bool" && (c.text == "0" || c.text == "1")) return c.text == "1";
    if (form != "json" && form != "variant" && (form != "integer" || c.is != storage::integer))
        return json::string(c.text);
    boost::system::error_code no_json;
    auto value = dunlin::parse_json(c.text, no_json);
    if (no_json) return json::string(c.text);
    return form == "variant" ? json::object{{"$either", json::array{std::move(value), c.text}}} : value;
}

/// The key of a map, as JSON has it.
std::string exported_key(database_cell const& c, std::string const& form, char kind, std::string const& like) {
    if (kind == 's') return dunlin::json_name(c.text);
    auto const value = c.is == storage::null ? json::value() : exported_value(c, form == "variant" ? "json" : form);
    if (std::string_view("iubdn").find(kind) != std::string_view::npos)
        return value.is_null() ? "NaN" : plain_text(value);
    std::string problem;
    auto bytes = dunlin::value_from_json(kind, value, {like}, problem);
    if (!bytes) bytes = dunlin::value_from_json(kind, json::string(c.text), {like}, problem);
    if (!bytes) throw bad_cell(c.text, "is no key of this map: " + problem);
    return "$bytes:" + dunlin::to_base64(*bytes);
}

json::value& part_at(json::value& whole, std::optional<std::string> const& field) {
    return !field ? whole : (whole.is_object() ? whole.get_object() : whole.emplace_object())[*field];
}

/// The position in a list. The first row with the next position adds its element.
json::value& element_at(json::array& list, database_cell const& position) {
    auto const at = std::strtoull(position.text.c_str(), nullptr, 10);
    if (position.is != storage::integer || at > list.size())
        throw bad_cell(position.text, "is not the next position of its list");
    return at == list.size() ? list.emplace_back(nullptr) : list[at];
}
} // namespace

exported_rows::table exported_rows::table_in(json::value const& layout, database_hints const& hints) {
    table made{string_at(layout, "name")};
    auto const is_left_out = [&](std::string const& name) { return std::ranges::count(hints.file.ignored, name) > 0; };
    for (auto const& one : layout.at("keys").as_array())
        made.keys.push_back({string_at(one, "name"),
                             string_at(one, "form"),
                             {},
                             false,
                             string_at(one, "kind"),
                             dunlin::from_base64(string_at(one, "like")).value_or("")});
    for (auto const& one : layout.at("values").as_array()) {
        column c{string_at(one, "name"), string_at(one, "form"), field_in(one), one.at("optional").as_bool()};
        if (auto const given = hints.names.find(made.name + "." + c.name); given != hints.names.end())
            c.field = given->second;
        if (!is_left_out(c.name) && !is_left_out(made.name + "." + c.name)) made.values.push_back(std::move(c));
    }
    made.secrets = json::value_to<std::vector<std::string>>(layout.at("secrets"));
    for (auto const& one : layout.at("collections").as_array()) {
        if (is_left_out(string_at(one, "name"))) continue;
        auto& below = made.collections.emplace_back(table_in(one, hints));
        below.field = field_in(one);
        below.holds = string_at(one, "holds");
        if (below.keys.size() != made.keys.size() + (below.holds != "set")) throw std::invalid_argument("keys");
        for (auto const& secret : below.secrets)
            made.secrets.push_back((below.field ? *below.field + "." : "") + secret);
    }
    if (made.keys.empty()) throw std::invalid_argument("keys");
    for (auto const* const some : {&made.keys, &made.values})
        for (auto const& c : *some) made.select += (made.select.empty() ? "SELECT t." : ", t.") + sql_name(c.name);
    made.select += " FROM " + sql_name(made.name) + " AS t";
    return made;
}

exported_rows::exported_rows(database file, database_hints const& hints, fields_of_type const& fields, bool replaces)
    : file_(std::move(file)) {
    std::string text;
    file_.run("SELECT layout FROM " + sql_name(layout_view) + " LIMIT 1", {},
              [&](database_row const& r) { text = r[0].text; });
    try {
        constexpr std::size_t depth_max = 100;
        json::parse_options options;
        options.max_depth = depth_max;
        auto const layout = json::parse(text, {}, options);
        for (auto const& one : layout.as_array()) {
            if (std::ranges::count(hints.file.ignored, string_at(one, "name"))) continue;
            auto& t = tables_.emplace_back(table_in(one, hints));
            t.type = hints.names.contains(t.name) ? hints.names.at(t.name) : string_at(one, "type");
            t.space = string_at(one, "space");
            if (std::ranges::count(t.values, false, [](auto& c) { return c.field.has_value(); }) ||
                std::ranges::count(t.collections, false, [](auto& c) { return c.field.has_value(); }))
                throw std::invalid_argument("an object is no element");
        }
    } catch (std::exception const&) {
        throw std::runtime_error(std::string("the view ") + layout_view +
                                 " is damaged, or is from a later release; export again");
    }
    for (auto& t : tables_) {
        std::uint64_t rows = 0;
        file_.run("SELECT count(*) FROM " + sql_name(t.name), {},
                  [&](database_row const& r) { rows = std::stoull(r[0].text); });
        size_ += rows;
        if (!rows) continue;
        if (replaces && !t.secrets.empty())
            throw std::runtime_error("--replace would erase the secret " + t.type + "." + t.secrets.front() +
                                     ", which this export lacks; leave out --replace, or use a JSON Lines export");
        auto const& known = fields(t.space, t.type);
        std::cerr << shown_text(t.name + " -> " + t.type) << ": " << rows << " rows\n";
        for (auto const& secret : t.secrets) {
            auto const f = std::ranges::find(known, secret, &dunlin::field_shape::name);
            auto const* const said = f == known.end() ? nullptr : f->described.get();
            bool const needs_value = said && f->kind != "Ra" && said->default_json.empty();
            bool const takes_empty = needs_value && f->kind == "Rs" && said->value.problem_with("").empty();
            if (takes_empty) t.blank[secret] = "";
            std::cerr << "  " << shown_text(t.type + "." + secret)
                      << " is secret, so the export lacks it, and it stays empty";
            if (needs_value && said->is_unique)
                std::cerr << ". It is unique, so it must be optional for that";
            else if (needs_value && !takes_empty && (said->is_required || said->value.has_limits()))
                std::cerr << ". If its rules forbid that, pass --unchecked";
            std::cerr << "\n";
        }
    }
}

void exported_rows::fill(json::value& to, table const& t, database_row const& cells, place at) {
    for (auto k = t.keys.size(); auto const& c : t.values) try {
            auto const& cell = cells[k++];
            auto& value = part_at(to, c.field);
            if (c.form == "full_text" && cell.is == storage::text && cell.text.empty()) continue;
            if (cell.is != storage::null)
                value = exported_value(cell, c.form);
            else if (c.is_optional)
                value = c.field ? stored_null() : nullptr;
            else if (c.field && c.field->find(':') != std::string::npos) // the object has another of its types
                to.get_object().erase(*c.field);
            else if (c.form == "real" || c.form == "reference")
                value = c.form == "real" ? "NaN" : "";
        } catch (bad_cell const& e) { throw bad_row(at, c.name, e.what()); }
    for (auto const& below : t.collections)
        part_at(to, below.field) = below.holds == "map" ? json::value(json::object()) : json::value(json::array());
}

/// Adds the rows of the last table of the path to the object, and then those of the tables below it.
void exported_rows::add_elements(row& to, std::vector<table const*>& path) {
    auto const& t = *path.back();
    place at;
    at.table = &t.name;
    json::value whole = std::move(to.value);
    auto const order = t.holds == "list" ? " ORDER BY t." + sql_name(t.keys.back().name) : "";
    file_.run(t.select + " WHERE t." + sql_name(t.keys[0].name) + " = ?" + order, {to.key},
              [&](database_row const& cells) {
                  auto* element = &whole;
                  for (auto const* const step : path) try {
                          auto& all = part_at(*element, step->field);
                          auto const& key = step->keys.back();
                          auto const& cell = cells[step->keys.size() - 1];
                          if (step->holds == "map") {
                              element = &part_at(all, exported_key(cell, key.form, key.kind[0], key.like));
                              continue;
                          }
                          auto& list = all.is_array() ? all.get_array() : all.emplace_array();
                          element = step->holds == "list" ? &element_at(list, cell) : &list.emplace_back(nullptr);
                      } catch (bad_cell const& e) {
                          throw bad_row(at, step->keys.back().name, "for the key '" + to.key + "', " + e.what());
                      }
                  fill(*element, t, cells, at);
              });
    to.value = std::move(whole.get_object());
    for (auto const& below : t.collections) {
        path.push_back(&below);
        add_elements(to, path);
        path.pop_back();
    }
}

void exported_rows::read(std::function<void(row&&)> const& take) {
    std::uint64_t done = 0;
    for (auto const& t : tables_) {
        place at;
        at.table = &t.name;
        file_.run(t.select, {}, [&](database_row const& cells) {
            ++at.row;
            if (!dunlin::is_utf8(cells[0].text)) throw bad_row(at, t.keys[0].name, "the key is not UTF-8");
            json::value value = t.blank;
            fill(value, t, cells, at);
            row made{at, ++done, t.space, t.type, cells[0].text, std::move(value.get_object())};
            for (auto const& below : t.collections) {
                std::vector path{&below};
                add_elements(made, path);
            }
            take(std::move(made));
        });
    }
}

} // namespace cli
