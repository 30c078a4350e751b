// JSON Lines: each line is {"type":"player","key":"ada","value":{"score":5}}, as an export writes it. It may also be a
// row of a table, as other programs write it: {"id":7,"Score":5}. pandas puts a whole table into one line, as a list of
// rows or as an object of columns. The file is read once for its form and spelling, and then for its rows.
#include "documents.hpp"
#include "evidence.hpp"
#include "names.hpp"
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/json/json_text.hpp>

namespace cli {

namespace {
namespace json = boost::json;
using dunlin::field_shape;

bool is_exported(json::object const& line) {
    auto const is_part = [](auto const& m) {
        return m.key() == "value" ? m.value().is_object() : m.key() == "key" || m.key() == "type" || m.key() == "space";
    };
    return line.contains("key") && line.contains("value") && std::all_of(line.begin(), line.end(), is_part);
}

bool is_document(json::value const& v) { return v.is_object() && !is_mongo_value(v) && !digits_in(v); }

std::string name_in(json::value v, place at, std::string const& column) {
    try {
        unwrap_mongo_values(v);
    } catch (bad_cell const& e) { throw bad_row(at, column, e.what()); }
    if (v.is_string()) return std::string(v.get_string());
    auto const digits = v.is_double() ? std::nullopt : digits_in(v);
    if (digits && digits->find_first_not_of("-0123456789") == std::string::npos) return *digits;
    throw bad_row(at, column, "this must be a string or a whole number");
}

std::vector<std::string> names_in(json::object const& line) {
    std::vector<std::string> names;
    for (auto const& member : line) names.emplace_back(member.key());
    return names;
}

/// The fields of a struct inside another are called outer.inner.
bool has_fields_below(std::vector<field_shape> const& fields, std::string const& name) {
    auto const prefix = bare_name(name) + ".";
    return std::ranges::any_of(fields, [&](auto const& f) { return bare_name(f.name).starts_with(prefix); });
}

/// Turns {"id":{"0":7,"1":8}} into rows. The index of pandas gets no name, as in its CSV, unless it only counts.
json::array rows_of_columns(json::object& columns, file_hints const& hints) {
    json::object by_index;
    for (auto& column : columns)
        for (auto& c : column.value().get_object()) {
            auto& r = by_index.emplace(c.key(), json::object()).first->value();
            r.get_object()[column.key()] = std::move(c.value());
        }
    json::array rows;
    for (auto& r : by_index) {
        if (hints.is_key_unnamed || r.key() != std::to_string(rows.size())) r.value().get_object()[""] = r.key();
        rows.push_back(std::move(r.value()));
    }
    return rows;
}

class json_reader {
    std::istream& in_;
    file_hints const& hints_;
    fields_of_type const& fields_of_;
    evidence evidence_{hints_.spelling};
    bool is_flat_ = false; // even if a line looks like that of an export
    std::string key_name_; // of the first flat line
    std::optional<place> key_place_;

    /// Stops early when `f` sets `*is_done`.
    template <class F> void each_line(F f, bool const* is_done = nullptr) const {
        record_reader lines(in_, {});
        for (std::string text; !(is_done && *is_done) && lines.next_line(text);) {
            if (trimmed(text).empty()) continue;
            if (!dunlin::is_utf8(text)) throw bad_row(lines.line(), "", no_utf8_text);
            std::string problem;
            auto line = read_document(text, problem);
            auto* const members = line.if_object();
            if (members && !members->empty() && std::ranges::all_of(*members, [](auto const& m) {
                    return is_document(m.value()) && !m.value().get_object().empty();
                }))
                line = rows_of_columns(*members, hints_);
            auto const pass = [&](json::value& one, place at) {
                if (!one.is_object())
                    throw bad_row(at, "",
                                  "each line must be one JSON object" + (problem.empty() ? "" : ": " + problem));
                f(one.get_object(), row{at, lines.bytes_read(), hints_.space, hints_.type, {}, {}});
            };
            if (auto* const list = line.if_array())
                for (std::size_t k = 0; k < list->size(); ++k) pass((*list)[k], {lines.line(), k + 1});
            else
                pass(line, lines.line());
        }
    }

    /// If the type has a field `value`, a flat line may look like that of an export.
    void choose_form() {
        std::optional<place> doubtful;
        bool fits_export = true, is_clear = false;
        auto const look_at = [&](json::object const& line, row const& r) {
            is_clear = is_exported(line) &&
                       (line.contains("space") || (line.contains("type") && line.at("type") == json::string(r.type)));
            if (is_clear) return;
            auto const& fields = fields_of_(r.space, r.type);
            auto const* const field = field_named(fields, "value");
            is_clear = field ? !holds_members(*field) : !has_fields_below(fields, "value");
            fits_export = fits_export && is_exported(line);
            if (is_clear || !is_exported(line)) return;
            if (!doubtful) doubtful = r.at;
            for (auto const& m : line.at("value").get_object())
                fits_export = fits_export && (field_named(fields, m.key()) || is_ignored(m.key(), hints_));
        };
        each_line(look_at, &is_clear);
        is_flat_ = doubtful && hints_.escapes != "export";
        if (is_flat_ && fits_export && hints_.escapes.empty())
            throw bad_row(
                *doubtful, "value",
                "this may be one field, or all fields as in an export; say --escapes none or --escapes export");
    }

    std::string key_name_in(json::object const& line, place at) {
        auto const names = names_in(line);
        auto const& name = names[only_key_position(names, hints_, at)];
        if (!key_place_) {
            key_name_ = name;
            key_place_ = at;
        }
        if (lower_case(name) == lower_case(key_name_)) return name;
        throw bad_row(at, name,
                      key_place_->text() + " has its key in '" + key_name_ + "'; name the column of the keys by --key");
    }

    /// Calls f(field, value) for the member, or for those inside it.
    template <class F> void each_field(row const& r, std::vector<field_shape> const& fields, std::string const& name,
                                       json::value& value, F const& f) const {
        if (is_ignored(name, hints_)) return;
        if (auto const* const field = field_named(fields, name)) {
            try {
                return f(*field, value);
            } catch (bad_cell const& e) { throw bad_row(r.at, name, e.what()); }
        }
        if (name.empty()) throw bad_row(r.at, "", unnamed_column_text);
        if (!has_fields_below(fields, name) || (!value.is_null() && !is_document(value)))
            throw bad_row(r.at, name, no_such_field(r.type, fields, name));
        if (auto* const members = value.if_object())
            for (auto& m : *members) each_field(r, fields, name + "." + std::string(m.key()), m.value(), f);
    }

    /// Fills in the names of the row, and calls f(field, value) for its values.
    template <class F> void open(json::object& line, row& r, F const& f) {
        bool const has_envelope = !is_flat_ && is_exported(line);
        auto const key_name = has_envelope ? "key" : key_name_in(line, r.at);
        if (has_envelope) {
            if (auto const* const space = line.if_contains("space")) r.space = name_in(*space, r.at, "space");
            if (auto const* const type = line.if_contains("type")) r.type = name_in(*type, r.at, "type");
        }
        if (r.type.empty()) throw bad_row(r.at, "", "the line does not say its type; name it with --type");
        if (!hints_.type.empty() && r.type != hints_.type)
            throw bad_row(r.at, "type", "the line has the type '" + r.type + "'; leave out --type, or change the file");
        r.key = name_in(line[key_name], r.at, key_name);
        auto const& fields = fields_of_(r.space, r.type);
        for (auto& member : has_envelope ? line["value"].get_object() : line) {
            std::string const name(member.key());
            if (!has_envelope && name == key_name && !key_fills_field(fields, names_in(line), name, hints_)) continue;
            each_field(r, fields, name, member.value(), [&](field_shape const& field, json::value& value) {
                if (!has_envelope) unwrap_mongo_values(value);
                f(field, value);
            });
        }
    }

public:
    json_reader(std::istream& in, file_hints const& hints, fields_of_type const& fields)
        : in_(in), hints_(hints), fields_of_(fields) {}

    void read(std::function<void(row&&)> const& take) {
        if (!hints_.type.empty()) choose_form();
        each_line([&](json::object& line, row r) {
            open(line, r, [&](field_shape const& field, json::value const& value) {
                if (value.is_string() && holds_time(field))
                    evidence_.note(field, std::string(value.get_string()), r.at);
            });
        });
        each_line([&](json::object& line, row r) {
            bool const is_export =
                !is_flat_ && is_exported(line) && (line.contains("type") || hints_.escapes == "export");
            open(line, r, [&](field_shape const& field, json::value& value) {
                if (r.value.contains(field.name)) throw bad_row(r.at, field.name, "the line has this field twice");
                auto of_column = evidence_.spelling_of(field);
                if (is_export && !of_column.epoch_unit && !value.is_string()) of_column.epoch_unit = time_unit(field);
                if (is_export && !of_column.duration_unit) of_column.duration_unit = 1;
                r.value[field.name] = value_of_json(std::move(value), field, of_column);
            });
            take(std::move(r));
        });
    }
};
} // namespace

void read_json_lines(std::istream& in, file_hints const& hints, fields_of_type const& fields,
                     std::function<void(row&&)> const& take) {
    json_reader(in, hints, fields).read(take);
}

} // namespace cli
