#include "names.hpp"
#include <algorithm>
#include <dunlin/lib/index/unicode.hpp>

namespace cli {

namespace {
std::string list_of(std::vector<dunlin::field_shape> const& fields) {
    std::string all;
    for (auto const& f : fields) all += (all.empty() ? "" : ", ") + f.name;
    return "The fields are: " + all;
}
} // namespace

std::string bare_name(std::string_view name) {
    auto bare = dunlin::folded_case(name);
    for (auto at = bare.find("\u00A0"); at != bare.npos; at = bare.find("\u00A0", at)) bare.replace(at, 2, "  ");
    std::erase_if(bare, [](char c) { return c == ' ' || c == '-' || c == '_' || c == '\t' || c == '\r' || c == '\n'; });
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

column_matcher::column_matcher(std::vector<dunlin::field_shape> const& fields, file_hints const& hints)
    : fields_(fields), hints_(hints) {}

column_meaning column_matcher::match(std::string const& name) const {
    auto const is_part = [prefix = bare_name(name) + "."](auto const& other) {
        return bare_name(other).starts_with(prefix);
    };
    return {name, trimmed(name).empty() ? nullptr : field_named(fields_, name), false,
            std::ranges::any_of(fields_, is_part, &dunlin::field_shape::name) ||
                std::ranges::any_of(hints_.renamed, [&](auto const& one) { return is_part(one.first); })};
}

column_meaning column_matcher::renamed(std::string const& column) {
    auto found = match(hints_.renamed.at(column));
    if (!found.field && !found.has_parts)
        throw std::runtime_error(hints_.type + " has no field '" + found.name +
                                 "'; correct --as, or name the column of the keys with --key. " + list_of(fields_));
    found.is_renamed = true;
    unused_.erase(column);
    return found;
}

column_meaning const& column_matcher::meaning_of(std::string const& name) {
    constexpr std::size_t known_max = 20'000;
    if (auto const found = known_.find(name); found != known_.end()) return found->second;
    if (known_.size() == known_max) known_.clear();
    auto given = hints_.renamed.find(name);
    if (given == hints_.renamed.end())
        given = std::ranges::find(hints_.renamed, bare_name(name), [](auto& one) { return bare_name(one.first); });
    return known_[name] = given != hints_.renamed.end() ? renamed(given->first)
                          : is_ignored(name, hints_)    ? column_meaning{name, nullptr, true}
                                                        : match(name);
}

std::vector<column_meaning> column_matcher::meanings_of(std::vector<std::string> const& names) {
    std::vector<column_meaning> all;
    for (auto const& name : names) {
        auto const number = std::to_string(all.size() + 1);
        bool const is_named_by_number = hints_.renamed.contains(number) && !std::ranges::count(names, number, trimmed);
        all.push_back(is_named_by_number ? renamed(number) : meaning_of(name));
    }
    return all;
}

void column_matcher::require_all_renamed(place at) const {
    if (!unused_.empty()) throw bad_row(at, "", "there is no column '" + unused_.begin()->first + "'; correct --as");
}

/// The _id of MongoDB can be left out alone, while a column id stays.
bool is_ignored(std::string_view name, file_hints const& hints) {
    return std::ranges::any_of(hints.ignored, [&](std::string const& ignored) {
        return bare_name(ignored) == bare_name(name) && (!ignored.starts_with('_') || trimmed(name).starts_with('_'));
    });
}

std::string no_such_field(std::string const& type, std::vector<dunlin::field_shape> const& fields,
                          std::string const& name) {
    return type + " has no field '" + name + "'; name its field with --as '" + name +
           "=FIELD', or leave it out with --ignore. " + list_of(fields);
}

void refuse_other_formats(std::string_view head) {
    if (head.starts_with("PK\3\4") || head.starts_with("\xD0\xCF\x11\xE0") || head.starts_with("\x1F\x8B"))
        throw std::runtime_error("this is a workbook or an archive; save the sheet as CSV, or unpack the file");
    if (head.starts_with("dunlin-backup-"))
        throw std::runtime_error("this is a backup; use `dunlin restore` or `dunlin export`");
    if (head.starts_with("INSERT INTO")) throw std::runtime_error("this is SQL; dump the table with COPY, or as CSV");
    if (head.starts_with("PGCOPY\n"))
        throw std::runtime_error("this is the binary format of COPY; use its format text or csv");
}

void read_rows(std::istream& in, file_hints const& hints, fields_of_type const& fields,
               std::map<std::string, std::string>& columns, std::function<void(row&&)> const& take) {
    std::string head(64 << 10, '\0');
    in.rdbuf()->pubseekpos(0);
    head.resize(std::size_t(in.rdbuf()->sgetn(head.data(), std::ssize(head))));
    auto const begins = trimmed(std::string_view(head).substr(head.starts_with(byte_order_mark) ? 3 : 0));
    if (begins.empty() && in.rdbuf()->sgetc() == std::char_traits<char>::eof()) return;
    refuse_other_formats(begins);
    if (begins.find('\0') < begins.find_first_of("\r\n"))
        throw std::runtime_error(std::string("the first line has a zero byte, so it is no text; ") + encoding_advice);
    auto const inside = begins.starts_with('[') ? trimmed(begins.substr(1)) : begins; // a title may begin with [ too
    if (hints.format.empty() ? inside.starts_with('{') || (inside == "]" && begins != "]") : hints.format == "jsonl")
        return read_json_lines(in, hints, fields, take);
    if (hints.type.empty())
        throw std::runtime_error("a table does not say the type of its objects; name it with --type");
    read_table(in, hints, fields(hints.space, hints.type), columns, take);
}

} // namespace cli
