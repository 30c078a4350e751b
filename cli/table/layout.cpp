#include "layout.hpp"
#include "names.hpp"
#include <algorithm>
#include <limits>
#include <sstream>

namespace cli {

namespace {
using dunlin::field_shape;

/// pg_dump writes: COPY public.player (id, name) FROM stdin;
std::vector<std::string> names_in_dump(std::string_view line) {
    auto const open = line.find('('), close = line.rfind(')');
    std::vector<std::string> names;
    if (!line.starts_with("COPY ") || !line.ends_with("FROM stdin;") || close == line.npos || open > close)
        return names;
    std::istringstream list(std::string(line.substr(open + 1, close - open - 1)));
    std::vector<cell> cells;
    record_reader(list, {',', false, true}).next_heading(cells);
    for (auto const& c : cells) names.push_back(c.text);
    return names;
}

/// True if each separator has a space beside it.
bool is_padded(std::vector<cell> const& cells) {
    auto const touch = [](cell const& a, cell const& b) { return !a.has_space_after && !b.has_space_before; };
    return cells.size() > 1 && std::ranges::adjacent_find(cells, touch) == cells.end();
}

/// What the lines of a file show when they are split at each separator. A number is the first such line, or 0.
struct dialect_signs {
    std::uint64_t backslash = 0, quote = 0, null = 0, empty_optional = 0;
    bool has_end = false; // of a COPY, in its last line
    bool has_doubled_quote = false;
    bool has_raw_sign = false;  // a backslash that COPY would have doubled
    bool has_csv_shape = false; // a quoted header, or a separator or a line end inside of quotes
};

class layout_finder {
    static constexpr std::uint64_t title_lines_max = 100, name_bytes_max = 1000,
                                   all_lines = std::numeric_limits<std::uint64_t>::max();
    std::istream& in_;
    file_hints const& hints_;
    std::vector<field_shape> const& fields_;
    column_matcher mutable matcher_{fields_, hints_};

    struct candidate {
        table_layout layout;
        std::uint64_t score = 0;
    };

    bool begins_with(std::string_view text) const {
        std::string first(text.size(), '\0');
        in_.rdbuf()->pubseekpos(0);
        return in_.rdbuf()->sgetn(first.data(), std::ssize(first)) == std::ssize(first) && first == text;
    }

    /// The names in the header, if an export would have written exactly these bytes.
    std::vector<std::string> names_in_export() const {
        if (!begins_with(std::string(byte_order_mark) + "key,")) return {};
        std::vector<cell> cells;
        record_reader(in_, {}).next_heading(cells);
        std::vector<std::string> names{"key"};
        std::vector<field_shape> exported;
        for (std::size_t k = 1; k < cells.size(); ++k)
            exported.push_back({names.emplace_back(unguarded(cells[k].text)), {}});
        return begins_with(header_line(exported)) ? names : std::vector<std::string>();
    }

    std::size_t known_among(std::vector<std::string> const& names) const {
        auto const key = key_position(names, hints_);
        std::size_t known = key < names.size() ? 1 : 0;
        for (std::size_t k = 0; k < names.size(); ++k)
            known += k != key && (matcher_.meaning_of(names[k]).field || field_named(fields_, names[k]));
        return known;
    }

    /// The first row with the most known names, which are its score.
    candidate by_header(dialect const& d) const {
        candidate best;
        record_reader records(in_, d);
        std::vector<cell> cells;
        try {
            while (records.next_heading(cells) && records.line() <= title_lines_max) {
                if (std::ranges::all_of(cells, is_blank)) continue;
                table_layout here{d, records.line(), names_in_dump(cells[0].text)};
                here.is_dump = !here.names.empty();
                here.dialect.is_padded = is_padded(cells) || (cells.size() > 1 && cells[1].has_space_before);
                if (!here.is_dump)
                    for (auto const& c : cells)
                        here.names.push_back(unguarded(std::string(c.is_quoted ? c.text : trimmed(c.text))));
                if (here.names.size() == 1 && here.names[0].size() > name_bytes_max) continue; // a wrong separator
                auto const score = known_among(here.names);
                bool const is_complete = score > 1 && key_position(here.names, hints_) < here.names.size();
                if (score > best.score) best = {std::move(here), score};
                if (is_complete) break; // a later row with more names is data
            }
        } catch (bad_row const&) {} // the separator is wrong, or the rows will report it
        return best;
    }

    /// The score is the first line that does not have as many cells as --columns has names.
    candidate by_columns(dialect const& d) const {
        candidate found{{d, 0, hints_.columns}, all_lines};
        found.layout.dialect.is_padded = d.separator != '\t' && !d.is_copy;
        record_reader records(in_, d);
        std::vector<cell> cells;
        auto const name_in = [](cell const& c) { return bare_name(c.text); };
        try {
            for (bool is_first = true; found.score == all_lines && records.next(cells);) {
                if (std::ranges::all_of(cells, is_blank)) continue;
                if (std::exchange(is_first, false) && std::ranges::equal(cells, hints_.columns, {}, name_in, bare_name))
                    found.layout.line = records.line();
                found.layout.dialect.is_padded &= is_padded(cells);
                if (cells.size() != hints_.columns.size()) found.score = records.line();
            }
        } catch (bad_row const&) { found.score = records.line(); }
        return found;
    }

    candidate with_separator(char separator) const {
        dialect const d{separator, hints_.format == "copy"};
        if (hints_.columns.empty()) return by_header(d);
        auto found = by_columns(d);
        if (found.score != all_lines && hints_.format.empty())
            found.score = std::max(found.score, by_columns({separator, true}).score);
        return found;
    }

    table_layout choose_separator() const {
        candidate best;
        for (char const separator : hints_.separator ? std::string(1, hints_.separator) : "\t,;|") {
            auto found = with_separator(separator);
            if (found.score == all_lines && best.score == all_lines && hints_.columns.size() > 1)
                throw bad_row(1, "", "two separators fit all rows; say --separator tab, comma, semicolon or bar");
            if (found.score > best.score) best = std::move(found);
            if (best.score == all_lines && separator == '\t' && hints_.format == "copy") break;
        }
        if (best.score) return best.layout;
        record_reader lines(in_, {});
        for (std::string text; lines.next_line(text) && lines.line() <= title_lines_max;)
            if (trimmed(text).starts_with('{') && hints_.format.empty())
                throw bad_row(lines.line(), "", "this looks like JSON, but other text is above it; delete that");
        throw std::runtime_error("no line names a field of " + hints_.type +
                                 ". If the file has a header, use --key COLUMN and --as COLUMN=FIELD. If it has none, "
                                 "name the columns with --columns, such as --columns key," +
                                 fields_.at(0).name);
    }

    dialect_signs signs_in(table_layout const& table) const {
        dialect_signs signs;
        auto const columns = matcher_.meanings_of(table.names);
        record_reader lines(in_, {});
        auto const mark = [&](std::uint64_t& first, bool is_here) { first = !first && is_here ? lines.line() : first; };
        for (std::string text; lines.next_line(text);) {
            if (lines.line() < table.line || trimmed(text).empty()) continue;
            signs.has_end = table.dialect.separator == '\t' && text == "\\.";
            signs.has_doubled_quote |= text.find("\"\"") != text.npos;
            std::size_t k = 0;
            for (std::size_t from = 0; from <= text.size(); ++k) {
                auto const c = std::string_view(text).substr(from, text.find(table.dialect.separator, from) - from);
                from += c.size() + 1;
                auto const* const field = c.empty() && k < columns.size() ? columns[k].field : nullptr;
                mark(signs.empty_optional, field && field->kind == "Ra" && holds_text(*field));
                mark(signs.quote, trimmed(c).starts_with('"'));
                mark(c == "\\N" ? signs.null : signs.backslash, c.find('\\') != c.npos);
                for (auto at = c.find('\\'); at != c.npos && at + 1 < c.size(); at = c.find('\\', at + 2))
                    signs.has_raw_sign |= std::string_view("\\bfnrtvN").find(c[at + 1]) == c.npos;
            }
            signs.has_csv_shape |= signs.quote && (signs.quote == table.line || k != table.names.size());
        }
        return signs;
    }

    /// COPY gives backslashes a meaning and quotes none. With the same separators, CSV does the opposite.
    void choose_format(table_layout& table) const {
        auto const signs = signs_in(table);
        bool const has_tabs = table.dialect.separator == '\t';
        auto const ask = [](std::uint64_t line, std::string const& doubt) {
            if (line)
                throw bad_row(line, "",
                              doubt + "; say --format csv, or --format copy for the text format of PostgreSQL");
        };
        if (!signs.has_end) {
            // COPY rarely has another separator. With commas or semicolons, only a \N raises the doubt.
            bool const may_be_copy =
                signs.backslash && !signs.has_raw_sign &&
                (table.dialect.separator == '|' || (signs.null && !hints_.null && !signs.has_doubled_quote));
            if (!has_tabs && !may_be_copy) return;
            ask(signs.backslash, "a backslash may be a literal character or an escape");
            if (signs.has_csv_shape || begins_with(byte_order_mark)) return;
            ask(signs.quote, "quotes may enclose the cell or be a part of it");
            if (!signs.null && !hints_.null)
                ask(signs.empty_optional, "an empty cell may be an empty text or no value");
        }
        if (signs.has_end || signs.null) table.writer = written_by::postgresql;
        table.dialect.is_copy = signs.has_end || signs.null || !table.line;
    }

public:
    layout_finder(std::istream& in, file_hints const& hints, std::vector<field_shape> const& fields)
        : in_(in), hints_(hints), fields_(fields) {}

    table_layout find() const {
        table_layout table{{}, 1, hints_.format == "copy" ? std::vector<std::string>() : names_in_export()};
        bool const is_export = hints_.escapes.empty() ? !table.names.empty() : hints_.escapes == "export";
        if (table.names.empty() || !hints_.columns.empty()) table = choose_separator();
        if (hints_.escapes == "none") table.writer = written_by::other;
        if (table.is_dump || hints_.format == "copy") {
            table.dialect.is_copy = true;
            table.writer = written_by::postgresql;
        } else if (is_export) {
            table.dialect.is_export = true;
            table.writer = written_by::exporter;
        } else if (hints_.format.empty()) {
            choose_format(table);
        }
        table.dialect.null = hints_.null;
        return table;
    }
};
} // namespace

table_layout layout_of(std::istream& in, file_hints const& hints, std::vector<field_shape> const& fields) {
    return layout_finder(in, hints, fields).find();
}

} // namespace cli
