// JSON Lines: each line is {"type":"player","key":"ada","value":{"score":5}}, as an export writes it. It may also be a
// row of a table, as other programs write it: {"id":7,"Score":5}.
#include "dates.hpp"
#include "names.hpp"
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>

namespace cli {

namespace {
namespace json = boost::json;

bool is_exported(json::object const& line) {
    auto const is_part = [](auto const& m) {
        return m.key() == "value" ? m.value().is_object() : m.key() == "key" || m.key() == "type" || m.key() == "space";
    };
    return line.contains("key") && line.contains("value") && std::all_of(line.begin(), line.end(), is_part);
}

std::string name_in(json::value const& v, std::uint64_t line, std::string const& column) {
    if (v.is_string()) return std::string(v.get_string());
    if (v.is_int64() || v.is_uint64()) return dunlin::json_text(v);
    throw bad_row(line, column, "this must be a string or a whole number");
}

row row_of(json::object& line, std::uint64_t number, file_hints const& hints, fields_of_type const& fields_of) {
    row r{number, 0, hints.space, hints.type, {}, {}};
    bool const has_envelope = is_exported(line);
    std::string key_name = "key";
    if (has_envelope) {
        if (auto const* const space = line.if_contains("space")) r.space = name_in(*space, number, "space");
        if (auto const* const type = line.if_contains("type")) r.type = name_in(*type, number, "type");
    } else {
        std::vector<std::string> names;
        for (auto const& member : line) names.emplace_back(member.key());
        if (key_position(names, hints) == names.size()) throw bad_row(number, "", no_key_text);
        key_name = names[key_position(names, hints)];
    }
    if (r.type.empty()) throw bad_row(number, "", "the line does not say its type; name it with --type");
    if (!hints.type.empty() && r.type != hints.type)
        throw bad_row(number, "type", "the line has the type '" + r.type + "'; leave out --type, or change the file");
    r.key = name_in(line[key_name], number, key_name);
    auto const& fields = fields_of(r.space, r.type);
    for (auto& member : has_envelope ? line["value"].get_object() : line) {
        std::string const name(member.key());
        auto const* const field = field_named(fields, name);
        if (is_ignored(name, hints) || (!field && !has_envelope && name == key_name)) continue;
        if (!field) throw bad_row(number, name, no_such_field(r.type, fields, name));
        if (r.value.contains(field->name)) throw bad_row(number, name, "the line has this field twice");
        auto const* const text = holds_time(*field) ? member.value().if_string() : nullptr;
        try {
            r.value[field->name] =
                text ? value_of_cell({std::string(*text)}, *field, {}, hints.spelling) : std::move(member.value());
        } catch (bad_cell const& e) { throw bad_row(number, name, e.what()); }
    }
    return r;
}
} // namespace

void read_json_lines(std::istream& in, file_hints const& hints, fields_of_type const& fields,
                     std::function<void(row&&)> const& take) {
    record_reader lines(in, {});
    for (std::string text; lines.next_line(text);) {
        if (trimmed(text).empty()) continue;
        if (!dunlin::is_utf8(text)) throw bad_row(lines.line(), "", no_utf8_text);
        std::string problem;
        auto line = dunlin::read_json(text, problem);
        if (!line.is_object())
            throw bad_row(lines.line(), "",
                          "each line must be one JSON object" + (problem.empty() ? "" : ": " + problem));
        auto one = row_of(line.get_object(), lines.line(), hints, fields);
        one.bytes_read = lines.bytes_read();
        take(std::move(one));
    }
}

} // namespace cli
