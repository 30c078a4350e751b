#include "names.hpp"
#include <algorithm>

namespace cli {

std::string bare_name(std::string_view name) {
    auto bare = lower_case(trimmed(name));
    std::erase_if(bare, [](char c) { return c == ' ' || c == '-' || c == '_'; });
    return bare;
}

dunlin::field_shape const* field_named(std::vector<dunlin::field_shape> const& fields, std::string_view name) {
    if (auto const exact = std::ranges::find(fields, name, &dunlin::field_shape::name); exact != fields.end())
        return &*exact;
    // An export adds the kind if the type of the field has changed.
    for (auto const& f : fields) {
        auto const is_earlier = [&](char was) { return name == f.name + ":R" + was; };
        if (name == f.name + ":" + f.kind || std::ranges::any_of(f.was, is_earlier)) return &f;
    }
    auto const is_alike = [bare = bare_name(name)](auto const& f) { return bare_name(f.name) == bare; };
    return std::ranges::count_if(fields, is_alike) == 1 ? &*std::ranges::find_if(fields, is_alike) : nullptr;
}

std::size_t key_position(std::vector<std::string> const& names, file_hints const& hints) {
    auto const position_of = [&](std::string const& wanted) {
        auto const exact = std::ranges::find(names, wanted);
        return std::size_t((exact != names.end() ? exact : std::ranges::find(names, bare_name(wanted), bare_name)) -
                           names.begin());
    };
    if (!hints.key.empty()) return position_of(hints.key);
    if (hints.is_key_unnamed && position_of("") < names.size()) return position_of("");
    return position_of("key") < names.size() ? position_of("key") : position_of("id");
}

std::size_t only_key_position(std::vector<std::string> const& names, file_hints const& hints, place at) {
    auto const key = key_position(names, hints);
    if (key == names.size() && !hints.key.empty())
        throw bad_row(at, "", "there is no column '" + hints.key + "'; correct --key");
    if (key == names.size())
        throw bad_row(at, "",
                      "there is no column 'key' or 'id'; name the one with the keys by --key. For the index of pandas, "
                      "say --key ''");
    for (auto const& other : names)
        if (other != names[key] && hints.key.empty() && bare_name(other) == "id" && bare_name(names[key]) == "id")
            throw bad_row(at, "", "the keys may be in '" + other + "' or in '" + names[key] + "'; name one by --key");
    return key;
}

bool key_fills_field(std::vector<dunlin::field_shape> const& fields, std::vector<std::string> const& names,
                     std::string const& key, file_hints const& hints) {
    auto const* const field = field_named(fields, key);
    auto const is_for_it = [&](auto const& name) {
        return field_named(fields, name) == field && !is_ignored(name, hints);
    };
    return field && std::ranges::count_if(names, is_for_it) == 1;
}

/// The _id of MongoDB can be left out alone, while a column id stays.
bool is_ignored(std::string_view name, file_hints const& hints) {
    return std::ranges::any_of(hints.ignored, [&](std::string const& ignored) {
        return bare_name(ignored) == bare_name(name) && (!ignored.starts_with('_') || trimmed(name).starts_with('_'));
    });
}

std::string no_such_field(std::string const& type, std::vector<dunlin::field_shape> const& fields,
                          std::string const& name) {
    std::string all;
    for (auto const& f : fields) all += (all.empty() ? "" : ", ") + f.name;
    return type + " has no field '" + name + "'; rename it, or leave it out with --ignore. The fields are: " + all;
}

void read_rows(std::istream& in, file_hints const& hints, fields_of_type const& fields,
               std::map<std::string, std::string>& columns, std::function<void(row&&)> const& take) {
    std::string first;
    for (record_reader lines(in, {}); trimmed(first).empty();)
        if (!lines.next_line(first)) return;
    if (first.starts_with("PK\3\4") || first.starts_with("\xD0\xCF\x11\xE0") || first.starts_with("\x1F\x8B"))
        throw std::runtime_error("this is a workbook or an archive; save the sheet as CSV, or unpack the file");
    if (first.starts_with("dunlin-backup-"))
        throw std::runtime_error("this is a backup; use `dunlin restore` or `dunlin export`");
    if (first.starts_with("INSERT INTO")) throw std::runtime_error("this is SQL; dump the table with COPY, or as CSV");
    if (first == "PGCOPY") throw std::runtime_error("this is the binary format of COPY; use its format text or csv");
    auto const begins = trimmed(first);
    if (hints.format.empty() && (begins == "[" || (begins.starts_with("[{") && !begins.ends_with(']'))))
        throw std::runtime_error("this is a JSON list; write one object on each line, as `jq -c '.[]'` does");
    if (hints.format.empty() ? begins.starts_with('{') || begins.starts_with("[{") : hints.format == "jsonl")
        return read_json_lines(in, hints, fields, take);
    if (hints.type.empty())
        throw std::runtime_error("a table does not say the type of its objects; name it with --type");
    read_table(in, hints, fields(hints.space, hints.type), columns, take);
}

} // namespace cli
