#include "python_names.hpp"
#include "table/spelling.hpp"
#include <algorithm>
#include <cstdio>
#include <dunlin/crdt/bytes/value.hpp>
#include <set>

namespace cli {

namespace {
constexpr std::string_view reserved_for_fields =
    " and as assert async await break class continue def del elif else except finally for from global if import in is "
    "lambda nonlocal not or pass raise return try while with yield bool bytes dt dunlin float int str ";
/// An annotation that names a later class would find a class of Python first.
constexpr std::string_view reserved_for_classes =
    " False None True Annotated CLASSES Decimal UUID Ellipsis Exception GeneratorExit KeyboardInterrupt NotImplemented "
    "StopIteration SystemExit BaseException ExceptionGroup Warning UserWarning RuntimeWarning ImportWarning "
    "ResourceWarning SyntaxWarning AssertionError AttributeError ConnectionError EnvironmentError ImportError "
    "IndexError "
    "KeyError LookupError MemoryError NameError PermissionError ReferenceError RuntimeError SyntaxError SystemError "
    "TimeoutError TypeError ValueError ";

struct code_point {
    char32_t value;
    std::string_view bytes;
};

/// Takes the first one away. A byte that is not UTF-8 gives the replacement character.
code_point take_code_point(std::string_view& text) {
    auto const first = std::uint8_t(text[0]);
    std::size_t const size = first < 0xC0 ? 1 : first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
    bool const is_valid = dunlin::is_utf8(text.substr(0, size));
    code_point found{size == 1 ? first : char32_t(first & (0x7F >> size)), text.substr(0, is_valid ? size : 1)};
    for (char const c : found.bytes.substr(1)) found.value = found.value << 6 | char32_t(c & 0x3F);
    if (!is_valid) found.value = 0xFFFD;
    text.remove_prefix(found.bytes.size());
    return found;
}

/// Letters beyond ASCII that Python takes in a name as they are. It would turn others into keywords, for example.
bool is_foreign_letter(char32_t c) {
    constexpr std::pair<char32_t, char32_t> ranges[] = {
        {0xC0, 0xD6},     {0xD8, 0xF6},     {0xF8, 0x131},    {0x134, 0x13E},   {0x141, 0x148},
        {0x14A, 0x17E},                                                                            // Latin
        {0x391, 0x3A1},   {0x3A3, 0x3CE},   {0x400, 0x481},   {0x490, 0x4FF},                      // Greek, Cyrillic
        {0x5D0, 0x5EA},   {0x621, 0x63A},   {0x641, 0x64A},                                        // Hebrew, Arabic
        {0x3041, 0x3096}, {0x30A1, 0x30FA}, {0x30FC, 0x30FC}, {0x4E00, 0x9FA5}, {0xAC00, 0xD7A3}}; // East Asian
    return std::ranges::any_of(ranges, [&](auto range) { return c >= range.first && c <= range.second; });
}

bool is_upper(char c) { return c >= 'A' && c <= 'Z'; }
bool is_lower(char c) { return c >= 'a' && c <= 'z'; }

std::string class_case(std::string const& words) {
    std::string out;
    for (char before = '_'; char const c : words) {
        if (c != '_') out += before == '_' && is_lower(c) ? char(c - 0x20) : c;
        before = c;
    }
    return out;
}

std::string plural_of(std::string name) {
    if (name.ends_with('s') || !is_lower(name.back())) return name;
    bool const takes_ies =
        name.size() > 1 && name.back() == 'y' && std::string_view("aeou").find(name.end()[-2]) == name.npos;
    return takes_ies ? name.substr(0, name.size() - 1) + "ies" : name + "s";
}

/// `stand_in` goes before a name that does not begin with a letter.
std::string free_name(std::string name, std::string const& stand_in, std::string_view reserved,
                      std::set<std::string>& used) {
    if (name.empty() || is_digit(name[0])) name = stand_in + (name.empty() || is_upper(stand_in[0]) ? "" : "_") + name;
    if (reserved.find(" " + name + " ") != reserved.npos) name += '_';
    auto found = name;
    for (int n = 2; !used.insert(found).second; ++n)
        found = name + (name.ends_with('_') ? "" : "_") + std::to_string(n);
    return found;
}

/// An import prefers a field that has exactly the name of a column, so no other column may get that name.
void name_fields(database_table const& t, python_names& to, std::set<std::string>& used) {
    std::set<std::string> of_columns;
    for (auto const& c : t.columns)
        if (used.insert(c.name).second) of_columns.insert(c.name);
    to.fields.resize(t.columns.size());
    for (bool const of_references : {false, true})
        for (std::size_t k = 0; k < t.columns.size(); ++k) {
            auto const& c = t.columns[k];
            if (c.parent.empty() == of_references) continue;
            auto name = c.name == "pk" && t.is_key(k) && !used.contains("id") ? "id" : snake_case(c.name);
            if (of_references && name.ends_with("_id") && !used.contains(name.substr(0, name.size() - 3)))
                name.resize(name.size() - 3);
            if (name == c.name && of_columns.contains(name)) used.erase(name);
            to.fields[k] = free_name(name, "field", reserved_for_fields, used);
            used.insert(c.name);
        }
    if (t.key.size() == 1 && !key_needs_field(t))
        to.key = to.fields[t.key[0]];
    else
        to.key = free_name(used.contains("id") ? "key" : "id", "", "", used);
}

/// Django calls a join table after its owner and its field: blog_article_tags. Others name both sides: film_actor.
void name_set(database_table const& t, python_names& to, std::map<std::string, std::set<std::string>>& used) {
    auto ends = t.ends_of_join_table();
    if (ends.empty()) return;
    auto const words = snake_case(t.name);
    auto const prefix = [&](std::size_t end) { return snake_case(t.columns[end].parent) + "_"; };
    if (!words.starts_with(prefix(ends[0])) && words.starts_with(prefix(ends[1]))) std::swap(ends[0], ends[1]);
    bool const has_prefix = words.starts_with(prefix(ends[0]));
    auto name = has_prefix ? words.substr(prefix(ends[0]).size()) : snake_case(t.columns[ends[1]].parent);
    if (!name.empty() && (!has_prefix || t.columns.size() == 2)) name = plural_of(name);
    to.owner = ends[0];
    to.set = free_name(name, "set", reserved_for_fields, used[t.columns[to.owner].parent]);
}
} // namespace

std::string snake_case(std::string_view name) {
    constexpr std::size_t bytes_max = 100;
    std::string out;
    bool begins_word = false;
    for (char before = 0; !name.empty() && out.size() < bytes_max;) {
        auto const [value, bytes] = take_code_point(name);
        char const c = bytes[0];
        bool const is_kept = is_letter(c) || is_digit(c) || is_foreign_letter(value);
        bool const ends_capitals = is_upper(before) && !name.empty() && is_lower(name[0]); // as in HTTPCode
        begins_word =
            begins_word || !is_kept || (is_upper(c) && (is_lower(before) || is_digit(before) || ends_capitals));
        if (is_kept) out += (std::exchange(begins_word, false) && !out.empty() ? "_" : "") + lower_case(bytes);
        before = c;
    }
    return out;
}

std::string python_string(std::string_view text) {
    std::string out = "\"";
    while (!text.empty()) {
        auto const [value, bytes] = take_code_point(text);
        char escaped[16];
        std::snprintf(escaped, sizeof escaped,
                      value < 0x100     ? "\\x%02x"
                      : value < 0x10000 ? "\\u%04x"
                                        : "\\U%08x",
                      unsigned(value));
        if (value == '"' || value == '\\') out += '\\';
        out += (value >= ' ' && value <= '~') || is_foreign_letter(value) ? bytes : escaped;
    }
    return out + '"';
}

bool key_needs_field(database_table const& t) {
    if (t.key.size() != 1) return false;
    auto const& c = t.columns[t.key[0]];
    return !c.parent.empty() || (t.columns.size() == 1 && lower_case(c.type).find("int") == std::string::npos);
}

std::map<std::string, python_names> python_names_of(std::vector<database_table> const& tables) {
    std::map<std::string, python_names> all;
    std::set<std::string> classes;
    for (bool const is_own_name : {true, false})
        for (auto const& t : tables)
            if (auto const name = class_case(snake_case(t.name)); (name == t.name) == is_own_name)
                all[t.name] = {free_name(name, "Table", reserved_for_classes, classes)};
    // In a script without capitals, a field could hide a class from the annotations after it.
    std::erase_if(classes, [](std::string const& name) { return is_upper(name[0]); });
    std::map<std::string, std::set<std::string>> used;
    for (auto const& t : tables) name_fields(t, all[t.name], used[t.name] = classes);
    for (auto const& t : tables) name_set(t, all[t.name], used);
    return all;
}

} // namespace cli
