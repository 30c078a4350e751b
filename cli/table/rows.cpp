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
    auto const is_alike = [bare = bare_name(name)](auto const& f) { return bare_name(f.name) == bare; };
    return std::ranges::count_if(fields, is_alike) == 1 ? &*std::ranges::find_if(fields, is_alike) : nullptr;
}

std::size_t key_position(std::vector<std::string> const& names, file_hints const& hints) {
    auto const position_of = [&](std::string const& wanted) {
        return std::size_t(std::ranges::find(names, wanted, bare_name) - names.begin());
    };
    if (!hints.key.empty()) return position_of(bare_name(hints.key));
    return position_of("key") < names.size() ? position_of("key") : position_of("id");
}

bool is_ignored(std::string_view name, file_hints const& hints) {
    return std::ranges::count(hints.ignored, bare_name(name), bare_name) > 0;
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
    auto const begins = trimmed(first);
    if (hints.format.empty() && (begins == "[" || begins.starts_with("[{")))
        throw std::runtime_error("this is a JSON list; write one object on each line, as `jq -c '.[]'` does");
    if (hints.format.empty() ? begins.starts_with('{') : hints.format == "jsonl")
        return read_json_lines(in, hints, fields, take);
    if (hints.type.empty())
        throw std::runtime_error("a table does not say the type of its objects; name it with --type");
    read_table(in, hints, fields(hints.space, hints.type), columns, take);
}

} // namespace cli
