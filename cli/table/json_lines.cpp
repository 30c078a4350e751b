// JSON Lines: each line is {"type":"player","key":"ada","value":{"score":5}}, as an export writes it. It may also be a
// row of a table, as other programs write it: {"id":7,"Score":5}. The rows may be indented, or in a list. pandas writes
// a whole table as one object of columns. The file is read once for its form and spelling, and then for its rows.
#include "documents.hpp"
#include "evidence.hpp"
#include "json_parts.hpp"
#include "names.hpp"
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

/// Turns {"id":{"0":7,"1":8}} into rows. The index of pandas gets no name, as in its CSV, unless it only counts.
json::array rows_of_columns(json::object& columns, file_hints const& hints) {
    json::object by_index;
    for (auto& column : columns)
        for (auto& c : column.value().get_object()) {
            auto& r = by_index.emplace(c.key(), json::object()).first->value();
            r.get_object()[column.key()] = std::move(c.value());
        }
    bool only_counts = !hints.is_key_unnamed; // the order of members means nothing
    for (std::size_t k = 0; k < by_index.size(); ++k) only_counts = only_counts && by_index.contains(std::to_string(k));
    json::array rows;
    for (auto& r : by_index) {
        if (!only_counts) r.value().get_object()[""] = r.key();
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
    struct {
        std::vector<std::string> names;
        std::string key;
        bool key_fills_field = false;
    } last_; // most flat lines have the names of the line before
    std::map<std::vector<field_shape> const*, column_matcher> matchers_;

    column_matcher& matcher_for(row const& r) {
        auto const& fields = fields_of_(r.space, r.type);
        return matchers_.try_emplace(&fields, fields, hints_).first->second;
    }

    /// Stops early when `f` sets `*is_done`.
    template <class F> void each_line(F f, bool const* is_done = nullptr) const {
        json_objects objects(in_);
        for (std::string text; !(is_done && *is_done) && objects.next(text);) {
            auto const at = objects.at();
            std::string problem;
            auto line = read_document(text, problem);
            if (!problem.empty()) {
                if (problem.starts_with("line ")) // of the object, but it must be that of the file
                    read_document(std::string(at.line - 1, '\n') + text, problem);
                throw bad_row(at, "", "this object cannot be read: " + problem);
            }
            auto const pass = [&](json::object& one, place where) {
                f(one, row{where, objects.bytes_read(), hints_.space, hints_.type, {}, {}});
            };
            auto& members = line.get_object();
            auto const is_column = [](auto const& m) {
                return is_document(m.value()) && !m.value().get_object().empty();
            };
            if (at.row || members.empty() || !std::ranges::all_of(members, is_column))
                pass(members, at);
            else
                for (std::uint64_t k = 0; auto& one : rows_of_columns(members, hints_))
                    pass(one.get_object(), {at.line, ++k});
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
            auto& matcher = matcher_for(r);
            auto const value = matcher.meaning_of("value");
            is_clear = value.field ? !holds_members(*value.field) : !value.has_parts;
            fits_export = fits_export && is_exported(line);
            if (is_clear || !is_exported(line)) return;
            if (!doubtful) doubtful = r.at;
            for (auto const& m : line.at("value").get_object()) {
                auto const& inside = matcher.meaning_of(m.key());
                fits_export = fits_export && (inside.field || inside.is_ignored);
            }
        };
        each_line(look_at, &is_clear);
        is_flat_ = doubtful && hints_.escapes != "export";
        if (is_flat_ && fits_export && hints_.escapes.empty())
            throw bad_row(
                *doubtful, "value",
                "this may be one field, or all fields as in an export; say --escapes none or --escapes export");
    }

    /// Sets last_ for a flat line. The key also fills the field with its name, unless another member does.
    void find_key(json::object const& line, row const& r) {
        auto const name_of = [](auto const& member) { return std::string_view(member.key()); };
        if (key_place_ && std::ranges::equal(line, last_.names, {}, name_of)) return;
        last_.names = names_in(line);
        last_.key = last_.names[only_key_position(last_.names, hints_, r.at)];
        if (!key_place_) {
            key_name_ = last_.key;
            key_place_ = r.at;
        }
        if (lower_case(last_.key) != lower_case(key_name_))
            throw bad_row(r.at, last_.key,
                          key_place_->text() + " has its key in '" + key_name_ +
                              "'; name the column of the keys by --key");
        if (r.type.empty()) return;
        auto& matcher = matcher_for(r);
        auto const field_of = [&](std::string const& name) { return matcher.meaning_of(name).field; };
        auto const* const field = field_of(last_.key);
        last_.key_fills_field = field && std::ranges::count(last_.names, field, field_of) == 1;
    }

    /// Calls f(field, value) for the member, or for those inside it. The fields of a struct are called outer.inner.
    template <class F>
    void each_field(row const& r, column_matcher& matcher, std::string const& name, json::value& value, F const& f) {
        auto const& is = matcher.meaning_of(name);
        if (is.is_ignored) return;
        if (is.field) {
            try {
                return f(*is.field, value);
            } catch (bad_cell const& e) { throw bad_row(r.at, name, e.what()); }
        }
        if (name.empty()) throw bad_row(r.at, "", unnamed_column_text);
        if (!is.has_parts || (!value.is_null() && !is_document(value)))
            throw bad_row(r.at, name, no_such_field(r.type, fields_of_(r.space, r.type), name));
        auto const prefix = is.name + ".";
        if (auto* const members = value.if_object())
            for (auto& m : *members) each_field(r, matcher, prefix + std::string(m.key()), m.value(), f);
    }

    /// Fills in the names of the row, and calls f(field, value) for its values.
    template <class F> void open(json::object& line, row& r, F const& f) {
        bool const has_envelope = !is_flat_ && is_exported(line);
        if (!has_envelope) find_key(line, r);
        auto const key_name = has_envelope ? "key" : last_.key;
        if (has_envelope) {
            if (auto const* const space = line.if_contains("space")) r.space = name_in(*space, r.at, "space");
            if (auto const* const type = line.if_contains("type")) r.type = name_in(*type, r.at, "type");
        }
        if (r.type.empty()) throw bad_row(r.at, "", "the line does not say its type; name it with --type");
        if (!hints_.type.empty() && r.type != hints_.type)
            throw bad_row(r.at, "type", "the line has the type '" + r.type + "'; leave out --type, or change the file");
        r.key = name_in(line[key_name], r.at, key_name);
        auto& matcher = matcher_for(r);
        for (auto& member : has_envelope ? line["value"].get_object() : line) {
            std::string const name(member.key());
            if (!has_envelope && name == key_name && !last_.key_fills_field) continue;
            each_field(r, matcher, name, member.value(), [&](field_shape const& field, json::value& value) {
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
                if (value.is_string() && (holds_time(field) || holds_number(field)))
                    evidence_.note(field, std::string(value.get_string()), r.at);
            });
        });
        for (auto const& [fields, matcher] : matchers_) matcher.require_all_renamed(1);
        each_line([&](json::object& line, row r) {
            bool const is_export =
                !is_flat_ && is_exported(line) && (line.contains("type") || hints_.escapes == "export");
            open(line, r, [&](field_shape const& field, json::value& value) {
                if (r.value.contains(field.name)) throw bad_row(r.at, field.name, "the line has this field twice");
                auto of_column = evidence_.spelling_of(field);
                if (is_export && !of_column.epoch_unit && !value.is_string()) of_column.epoch_unit = time_unit(field);
                if (is_export && !of_column.duration_unit) of_column.duration_unit = 1;
                r.value[field.name] = is_export ? value_of_json(std::move(value), field, of_column)
                                                : value_of_member(std::move(value), field, of_column);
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
