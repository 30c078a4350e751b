#include "column_types.hpp"
#include "python_names.hpp"
#include "table/dates.hpp"
#include "table/numbers.hpp"
#include "terminal.hpp"
#include <algorithm>
#include <charconv>
#include <cmath>
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/crdt/decimal.hpp>
#include <dunlin/crdt/json/duration_text.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>

namespace cli {

namespace {
using storage = database_cell::storage;

// What a value can be read as.
constexpr unsigned as_text = 1, as_integer = 1 << 1, as_float = 1 << 2, as_decimal = 1 << 3, as_truth = 1 << 4;
constexpr unsigned as_date = 1 << 5, as_moment = 1 << 6, as_time = 1 << 7, as_duration = 1 << 8;
constexpr unsigned as_midnight = 1 << 9, as_far_moment = 1 << 10; // of any year
constexpr unsigned as_uuid = 1 << 11, as_hex_uuid = 1 << 12;      // the latter in any spelling
constexpr unsigned as_json = 1 << 13, as_amount = 1 << 14;        // the latter is a text such as "12.50"
constexpr unsigned as_string = 1 << 15, as_list = 1 << 16;        // in a dump

/// In `form`, 0 stands for a digit, and x for a hex digit in lower case.
bool begins_like(std::string_view text, std::string_view form) {
    return std::ranges::equal(text.substr(0, form.size()), form, [](char c, char f) {
        return f == '0' ? is_digit(c) : f == 'x' ? is_digit(c) || (c >= 'a' && c <= 'f') : c == f;
    });
}

bool is_like(std::string_view text, std::string_view form) {
    return text.size() == form.size() && begins_like(text, form);
}

bool is_whole_number(std::string_view text) {
    std::int64_t n = 0;
    std::from_chars(text.data(), text.data() + text.size(), n);
    return std::to_string(n) == text;
}

/// Nothing for a text that is no decimal, or that is too long to be meant as one.
std::optional<std::size_t> places_in(std::string const& text) {
    constexpr std::size_t size_max = 50;
    auto const number = dunlin::decimal::from_text(text);
    auto const plain = number ? number->text() : "";
    if (!number || plain.size() > size_max) return std::nullopt;
    return plain.size() - std::min(plain.find('.'), plain.size() - 1) - 1;
}

template <class Read> bool can_read(Read read) {
    try {
        read();
    } catch (bad_cell const&) { return false; }
    return true;
}

struct column_survey {
    unsigned forms = ~0U; // that all values have, apart from blanks
    std::uint64_t values = 0, nulls = 0, blanks = 0;
    std::size_t places = 0, characters = 0, bytes = 0; // the most
    double largest = 0;
    bool has_naive_times = false, has_blobs = false, is_of_ids = false;

    bool all(unsigned form) const { return (forms & form) == form; }

    unsigned forms_of_number(std::string const& text, bool is_integer) {
        auto const number = std::strtod(text.c_str(), nullptr);
        auto const its_places = places_in(text);
        largest = std::max(largest, std::abs(number));
        places = std::max(places, its_places.value_or(0));
        return as_text | (its_places ? as_decimal | as_json : 0) | (is_integer ? as_integer : 0) |
               (!is_integer || std::abs(number) < 0x1p53 ? as_float : 0) | (text == "0" || text == "1" ? as_truth : 0);
    }

    /// Only the forms of ISO 8601 count, because other texts may look like dates by chance.
    unsigned forms_of_date(std::string const& text) {
        constexpr std::size_t date_size = 10;
        bool const has_time = begins_like(text, "0000-00-00 00:00") || begins_like(text, "0000-00-00T00:00");
        if (!has_time && !is_like(text, "0000-00-00")) return 0;
        spelling in_utc;
        in_utc.zone = "UTC";
        auto const read_parts = [&] {
            read_day(text.substr(0, date_size), in_utc);
            has_naive_times = lacks_zone(text) || has_naive_times;
        };
        if (!can_read(read_parts)) return 0;
        unsigned found = as_far_moment | (has_time ? 0 : as_date);
        if (text.find_first_not_of(" T0:.Z+", date_size) == text.npos) found |= as_midnight;
        if (all(as_moment) && can_read([&] { read_date(text, in_utc); })) found |= as_moment;
        return found;
    }

    unsigned forms_of_text(std::string const& text) {
        unsigned found = as_text | as_string | (all(as_far_moment) ? forms_of_date(text) : 0);
        if (all(as_json) && dunlin::is_json(text)) found |= as_json;
        if (constexpr std::size_t short_max = 50; text.size() > short_max) return found;
        auto lower = lower_case(text);
        if (lower == "true" || lower == "false" || lower == "t" || lower == "f" || lower == "0" || lower == "1")
            found |= as_truth;
        if (all(as_time) && begins_like(text, "00:00") && can_read([&] { read_time_of_day(text); })) found |= as_time;
        if (all(as_duration) && text.find(':') != text.npos && dunlin::duration_from_text(text)) found |= as_duration;
        if (is_like(text, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx")) found |= as_uuid;
        std::erase(lower, '-');
        if (is_like(lower, std::string(32, 'x'))) found |= as_hex_uuid;
        auto const point = text.find('.');
        if (all(as_amount) && point != text.npos && point + 1 < text.size() &&
            std::ranges::all_of(text.substr(point + 1), is_digit) &&
            (is_whole_number(text.substr(0, point)) || text.starts_with("-0.")) &&
            (!values || places == text.size() - point - 1)) {
            places = text.size() - point - 1;
            found |= as_amount;
        }
        return found;
    }

    void add(database_cell const& c, database const& file, bool has_short_reals) {
        bool const is_dump = file.has_json_cells(),
                   is_string = is_dump ? c.text.starts_with('"') : c.is == storage::text;
        if (c.is == storage::null || (is_dump && c.text == "null")) return void(++nulls);
        bool const is_exact = c.is != storage::real || has_short_reals || !std::isfinite(c.real);
        auto const text = is_exact ? file.text_in(c) : dunlin::number_text(c.real);
        bytes = std::max(bytes, text.size());
        characters =
            std::max(characters, std::size_t(std::ranges::count_if(text, [](char b) { return (b & 0xC0) != 0x80; })));
        if (is_string && trimmed(text).empty()) return void(++blanks);
        has_blobs = has_blobs || c.is == storage::blob;
        if (c.is == storage::blob || !dunlin::is_utf8(text))
            forms = 0;
        else if (is_string)
            forms &= forms_of_text(text);
        else if (!is_dump)
            forms &= forms_of_number(text, c.is == storage::integer);
        else if (text == "true" || text == "false")
            forms &= as_truth;
        else if (text.starts_with('[') || text.starts_with('{'))
            forms &= text.starts_with('[') ? as_list : 0;
        else if (is_whole_number(text) || text.find_first_of(".eEIN") != text.npos)
            forms &= forms_of_number(text, is_whole_number(text)) & ~as_truth;
        else
            forms = 0;
        ++values;
    }
};

column_type decimal_type(std::size_t places, std::string guess) {
    column_type made{"Annotated[Decimal, dunlin.Places(" + std::to_string(places) + ")]", std::move(guess)};
    made.places = places;
    return made;
}

column_type moment_type(column_survey const& s, std::string guess) {
    if (s.has_naive_times)
        guess += std::string(guess.empty() ? "" : " ") + "Its times are in UTC; if not, pass --zone to the import.";
    return {"dt.datetime", std::move(guess)};
}

constexpr char const* far_times_text = "A string, because a datetime takes only the years from 1678 to 2261.";

column_type type_of_strings(column_survey const& s, bool is_dump) {
    if (!s.values) return {"str"};
    if (s.all(as_date)) return {"dt.date", "All its texts look like dates."};
    if (s.all(as_moment)) return moment_type(s, "All its texts look like times.");
    if (s.all(as_far_moment)) return {"str", far_times_text};
    if (s.all(as_time)) return {"dt.time", "All its texts look like times of day. For durations, write dt.timedelta."};
    if (is_dump && s.all(as_duration)) return {"dt.timedelta", "All its texts look like durations."};
    if (s.all(as_uuid)) return {"UUID", "All its texts look like UUIDs."};
    if (s.all(as_amount) && (is_dump || s.places == 2))
        return decimal_type(s.places, "All its texts look like decimals.");
    return {"str"};
}

column_type type_in_dump(column_survey const& s) {
    if (!s.values && !s.blanks) return {"str", "The dump has no value that shows its type."};
    if (s.all(as_string)) return s.blanks ? column_type{"str"} : type_of_strings(s, true);
    if (!s.blanks && s.all(as_integer)) return {"int"};
    if (!s.blanks && s.all(as_float)) return {"float"};
    if (!s.blanks && s.all(as_truth) && !s.all(as_text)) return {"bool"};
    return {"dunlin.Json",
            s.all(as_list) ? "A JSONField. For a ManyToManyField, write a dunlin.Set of references." : ""};
}

/// The numbers in the brackets of a declared type, such as DECIMAL(10, 2).
std::vector<std::size_t> sizes_in(std::string const& declared) {
    std::vector<std::size_t> all;
    for (auto at = declared.find('('); at != declared.npos; at = declared.find(',', at + 1))
        all.push_back(std::strtoul(declared.c_str() + at + 1, nullptr, 10));
    return all;
}

column_type type_of_decimals(std::string const& declared, column_survey const& s) {
    constexpr std::size_t places_max = 255, usual_places = 2, guessed_max = 8;
    auto const sizes = sizes_in(declared);
    if (s.all(as_integer) && (sizes.empty() ? s.is_of_ids : sizes.size() == 1 || !sizes[1])) return {"int"};
    if (auto const places = sizes.size() > 1 ? sizes[1] : 0; !sizes.empty() && places <= places_max)
        return s.places <= places ? decimal_type(places, "")
                                  : column_type{"Decimal", "Some values have more places than the column declares."};
    if (s.places > guessed_max) return {"Decimal"};
    return decimal_type(std::max(s.places, usual_places), "The column does not declare its places.");
}

/// Nothing if the declaration says nothing, or if some value does not fit it.
std::optional<column_type> declared_type(std::string const& declared, column_survey const& s, bool is_of_django) {
    auto const has = [&](char const* word) { return declared.find(word) != declared.npos; };
    auto const when = [&](unsigned form, column_type type) { return s.all(form) ? std::optional(type) : std::nullopt; };
    if (has("bool") || declared == "bit") return when(as_truth, {"bool"});
    if (has("json")) return s.blanks ? std::nullopt : when(as_json, {"dunlin.Json"});
    if (has("uuid") || has("guid") || has("uniqueidentifier")) return when(as_hex_uuid, {"UUID"});
    if (is_of_django && declared == "char(32)") return when(as_hex_uuid, {"UUID"});
    if (has("date") || has("timestamp")) {
        if (!has("time") && s.all(as_midnight)) return column_type{"dt.date"};
        if (s.all(as_moment)) return moment_type(s, has("time") ? "" : "Some of its dates have a time.");
        if (s.all(as_midnight))
            return column_type{"dt.date", "A date, because a datetime takes only the years from 1678 to 2261."};
        if (s.all(as_far_moment)) return column_type{"str", far_times_text};
        return likely_epoch_unit(s.largest) && s.largest * double(likely_epoch_unit(s.largest)) < 9e18
                   ? when(as_integer, {"dt.datetime", "Its numbers count from 1970."})
                   : std::nullopt;
    }
    if (has("time")) return when(as_time, {"dt.time"});
    if (is_of_django && declared == "bigint" && !s.is_of_ids)
        return when(as_integer, {"int", "A BigIntegerField. For a DurationField, write dt.timedelta."});
    if (has("int")) return when(as_integer, {"int"});
    if (has("dec") || has("numeric") || has("number") || has("money"))
        return when(as_decimal, type_of_decimals(declared, s));
    if (has("real") || has("floa") || has("doub")) return when(as_float, {"float"});
    if (has("char") || has("text") || has("clob") || has("string"))
        return when(as_text, is_of_django ? column_type{"str"} : type_of_strings(s, false));
    if (has("blob") || has("binary") || has("bytea"))
        return s.has_blobs || !s.values ? std::optional(column_type{"bytes"}) : std::nullopt;
    return std::nullopt;
}

column_type type_in_table(std::string const& declared, column_survey const& s, bool is_of_django) {
    if (auto const type = declared_type(declared, s, is_of_django)) return *type;
    auto made = !s.values           ? column_type{"str"}
                : s.all(as_integer) ? column_type{"int"}
                : s.all(as_float)   ? column_type{"float"}
                : s.all(as_text)    ? type_of_strings(s, false)
                                    : column_type{"bytes"};
    made.guess = (declared.empty() ? "The column declares no type, so this one is from its values."
                                   : "The column is declared as " + python_string(declared) +
                                         ", but this type is from its values.") +
                 (made.guess.empty() ? "" : " " + made.guess);
    return made;
}
} // namespace

std::vector<column_type> column_types_of(database& file, database_table const& t) {
    bool const is_of_django = file.is_of_django();
    std::vector<std::string> declared;
    std::string names;
    for (auto const& c : t.columns) {
        bool const checks_json =
            t.sql.find("JSON_VALID(" + sql_name(c.name) + ")") != std::string::npos; // as Django does
        declared.push_back(checks_json ? "json" : lower_case(c.type));
        names += (names.empty() ? "" : ", ") + sql_name(c.name);
    }
    std::vector<column_survey> surveys(t.columns.size());
    for (std::size_t k = 0; k < surveys.size(); ++k)
        surveys[k].is_of_ids = t.is_key(k) || snake_case(t.columns[k].name).ends_with("_id");
    progress shown;
    file.run("SELECT " + names + " FROM " + sql_name(t.name), {}, [&](database_row const& cells) {
        shown.show("reading the rows");
        for (std::size_t k = 0; k < cells.size(); ++k) surveys[k].add(cells[k], file, is_of_django);
    });
    std::vector<column_type> all;
    for (std::size_t k = 0; auto const& s : surveys) {
        constexpr std::size_t bytes_max = dunlin::value_bytes_max - 16; // an optional needs some
        auto const& words = declared[k++];
        auto& made = all.emplace_back(file.has_json_cells() ? type_in_dump(s) : type_in_table(words, s, is_of_django));
        if (made.name == "dunlin.Json" && std::ranges::count(t.key, k - 1)) made = {"str"}; // JSON cannot be unique
        made.values = s.values;
        made.nulls = s.nulls;
        made.blanks = s.blanks;
        made.has_lists = s.values && s.all(as_list);
        made.is_too_large = s.bytes > bytes_max;
        if (made.is_too_large && made.name == "str" && !s.nulls) {
            made.name = "dunlin.Text";
            made.guess = "A Text, because a str has at most 1 MiB.";
            made.is_too_large = false;
        }
        auto const sizes = sizes_in(words);
        if (made.name != "str" || words.find("char") == words.npos || sizes.size() != 1 || sizes[0] > bytes_max)
            continue;
        if (s.characters <= sizes[0])
            made.max_length = sizes[0];
        else
            made.guess += std::string(made.guess.empty() ? "" : " ") +
                          "Some values are longer than the column declares, so it has no max_length.";
    }
    return all;
}

std::string default_in_python(database_table::column const& c, column_type const& type) {
    auto text = c.default_sql;
    auto const lower = lower_case(text);
    if (type.name == "dt.datetime" && (lower == "current_timestamp" || lower == "datetime('now')"))
        return "default_factory=lambda: dt.datetime.now(dt.UTC)";
    bool const is_quoted = text.size() > 1 && text.starts_with('\'') && text.ends_with('\'');
    if (is_quoted) text = text.substr(1, text.size() - 2);
    for (auto at = text.find('\''); at != text.npos; at = text.find('\'', at + 1)) {
        if (!is_quoted || text[at + 1] != '\'') return {}; // an expression
        text.erase(at, 1);
    }
    auto const places = places_in(text);
    auto const word = lower_case(text);
    if (type.name == "str" && (is_quoted || places) && dunlin::is_utf8(text) &&
        text.size() <= type.max_length.value_or(SIZE_MAX))
        return "default=" + python_string(text);
    if (type.name == "bool" && (word == "1" || word == "true" || word == "t")) return "default=True";
    if (type.name == "bool" && (word == "0" || word == "false" || word == "f")) return "default=False";
    if (type.name == "int" && is_whole_number(text)) return "default=" + text;
    if (!places) return {};
    auto const number = dunlin::decimal::from_text(text)->text();
    if (type.name == "float") return "default=" + number + (*places ? "" : ".0");
    bool const is_decimal = type.name == "Decimal" || (type.places && *places <= *type.places);
    return is_decimal ? "default=Decimal(\"" + number + "\")" : "";
}

} // namespace cli
