// Table: reads CSV, and the text format of PostgreSQL. It reads the file once for its spelling, and then for its rows.
#include "dates.hpp"
#include "names.hpp"
#include "numbers.hpp"
#include <algorithm>
#include <dunlin/crdt/bytes/value.hpp>
#include <set>

namespace cli {

namespace {
using dunlin::field_shape;

struct header {
    cli::dialect dialect;
    std::uint64_t line = 0; // 0: the file has none
    std::vector<std::string> names;
    std::size_t score = 0; // how many of the names are known
    bool is_dump = false;
};

bool is_blank(cell const& c) { return c.is_null || trimmed(c.text).empty(); }

/// pg_dump writes: COPY public.player (id, name) FROM stdin;
std::vector<std::string> names_in_dump(std::string_view line) {
    auto const open = line.find('('), close = line.rfind(')');
    std::vector<std::string> names;
    if (!line.starts_with("COPY ") || !line.ends_with("FROM stdin;") || close == line.npos || open > close)
        return names;
    names.emplace_back();
    for (char const c : line.substr(open + 1, close - open - 1))
        c == ',' ? void(names.emplace_back()) : c == '"' || c == ' ' ? void() : names.back().push_back(c);
    return names;
}

class table_reader {
    static constexpr std::uint64_t title_lines_max = 100;
    std::istream& in_;
    file_hints const& hints_;
    std::vector<field_shape> const& fields_;
    header header_;
    std::size_t key_ = 0;
    std::vector<field_shape const*> columns_; // null: the column has no field
    spelling spelling_ = hints_.spelling;
    bool is_point_usual_ = false; // 1.234 has a decimal point, although no cell proves it

    std::string column(std::size_t k) const {
        bool const has_name = k < header_.names.size() && !header_.names[k].empty();
        return std::to_string(k + 1) + (has_name ? " (" + header_.names[k] + ")" : "");
    }

    std::size_t score_of(std::vector<std::string> const& names) const {
        auto const key = key_position(names, hints_);
        std::size_t known = key < names.size() ? 1 : 0;
        for (std::size_t k = 0; k < names.size(); ++k) known += k != key && field_named(fields_, unguarded(names[k]));
        return known;
    }

    /// The first row with the most known names. With --columns, it only tries the separator on the first row.
    header find_header(dialect d) const {
        header best{d, 0, hints_.columns, 0};
        record_reader records(in_, d);
        std::vector<cell> cells;
        try {
            while (records.next(cells) && records.line() <= title_lines_max) {
                if (std::ranges::all_of(cells, is_blank)) continue;
                auto names = names_in_dump(cells[0].text);
                header here{{d.separator, d.is_copy || !names.empty()}, records.line(), {}, 0, !names.empty()};
                if (!hints_.columns.empty()) {
                    auto const name_in = [](cell const& c) { return bare_name(c.text); };
                    if (std::ranges::equal(cells, hints_.columns, {}, name_in, bare_name)) best.line = records.line();
                    best.score = cells.size() == hints_.columns.size() ? 2 : 1;
                    return best;
                }
                here.dialect.is_padded = cells.size() > 1 && cells[1].text.starts_with(' ');
                if (names.empty()) std::ranges::transform(cells, std::back_inserter(names), &cell::text);
                here.score = score_of(here.names = std::move(names));
                if (here.score > best.score) best = std::move(here);
            }
        } catch (bad_row const&) {} // the separator is wrong, or the rows will report it
        return best;
    }

    /// Spreadsheets write tabs too, but give a backslash no meaning.
    bool is_copy_format() const {
        if (!hints_.format.empty()) return hints_.format == "copy";
        if (header_.dialect.is_copy || !header_.line) return true;
        std::uint64_t doubtful = 0;
        record_reader lines(in_, {});
        for (std::string text; lines.next_line(text);) {
            if (("\t" + text + "\t").find("\t\\N\t") != text.npos || text == "\\.") return true;
            if (!doubtful && text.find('\\') != text.npos) doubtful = lines.line();
        }
        if (!doubtful) return false;
        throw bad_row(doubtful, "",
                      "a backslash may be a letter or an escape; say --format csv, or --format copy for PostgreSQL");
    }

    void choose_header() {
        for (char const separator : std::string_view(hints_.format == "copy" ? "\t" : "\t,;|"))
            if (auto found = find_header({separator, hints_.format == "copy"}); found.score > header_.score)
                header_ = std::move(found);
        if (!header_.score)
            throw std::runtime_error("no line names a field of " + hints_.type +
                                     "; add a header, or name the columns with --columns, such as --columns key," +
                                     fields_.at(0).name);
        if (header_.dialect.separator == '\t') header_.dialect.is_copy = is_copy_format();
    }

    void match_columns() {
        auto const line = std::max<std::uint64_t>(header_.line, 1);
        key_ = key_position(header_.names, hints_);
        if (key_ == header_.names.size())
            throw bad_row(line, "",
                          hints_.key.empty() ? no_key_text : "there is no column '" + hints_.key + "'; correct --key");
        for (auto const& name : header_.names) {
            auto const k = columns_.size();
            // An export calls its first column `key`, even if a field has that name too.
            bool const is_only_key = k == key_ && std::ranges::count(header_.names, name) > 1;
            bool const is_left_out = is_only_key || is_ignored(name, hints_) || trimmed(name).empty();
            auto const* const field = is_left_out ? nullptr : field_named(fields_, unguarded(name));
            if (!dunlin::is_utf8(name)) throw bad_row(line, std::to_string(k + 1), no_utf8_text);
            if (!field && !is_left_out && k != key_)
                throw bad_row(line, column(k), no_such_field(hints_.type, fields_, name));
            if (field && std::ranges::count(columns_, field))
                throw bad_row(line, column(k), "an earlier column has the same field");
            columns_.push_back(field);
        }
    }

    template <class F> void each_record(F f) const {
        record_reader records(in_, header_.dialect);
        std::vector<cell> cells;
        bool has_ended = false;
        while (records.next(cells)) {
            if (records.line() < header_.line && !header_.is_dump && cells.size() > 2 &&
                cells.size() == columns_.size() && std::ranges::none_of(cells, is_blank))
                throw bad_row(records.line(), "",
                              "this is above the header, but looks like a row; move it down, or delete it");
            if (has_ended && cells[0].text.starts_with("COPY "))
                throw bad_row(records.line(), "",
                              "a second table begins; dump one table at a time, with pg_dump --table");
            has_ended = has_ended || (records.line() > header_.line && cells[0].is_null && cells[0].text == ".");
            if (records.line() > header_.line && !has_ended && !std::ranges::all_of(cells, is_blank)) f(records, cells);
        }
        if (header_.is_dump && !has_ended)
            throw std::runtime_error("the table does not end with a line \\.; is the file complete?");
    }

    /// A file that proves two spellings has none.
    void learn_spelling() {
        std::set<char> signs, orders;
        each_record([&](auto const&, std::vector<cell> const& cells) {
            for (std::size_t k = 0; k < std::min(cells.size(), columns_.size()); ++k) {
                if (!columns_[k] || cells[k].text.find_first_of(".,/-") == std::string::npos) continue;
                if (holds_number(*columns_[k])) signs.insert(decimal_sign_of(cells[k].text));
                if (holds_time(*columns_[k])) orders.insert(day_order_of(cells[k].text));
            }
        });
        signs.erase(0);
        orders.erase(0);
        if (!spelling_.decimal && signs.size() == 1) spelling_.decimal = *signs.begin();
        if (!spelling_.day_order && orders.size() == 1) spelling_.day_order = *orders.begin();
        is_point_usual_ = signs.empty() && (header_.dialect.separator == ',' || header_.dialect.is_copy);
    }

    boost::json::value value_in(cell const& c, field_shape const& field) const {
        auto of_cell = spelling_;
        if (!of_cell.decimal && is_point_usual_ && c.text.find(',') == std::string::npos) of_cell.decimal = '.';
        return value_of_cell(c, field, header_.dialect, of_cell);
    }

    /// An export guards the keys that are refused here.
    std::string key_in(cell const& c, std::uint64_t line) const {
        if (c.is_null || c.text.empty()) throw bad_row(line, column(key_), "the key is empty");
        if (header_.dialect.is_copy) return c.text;
        auto const e = c.text.find("E+");
        bool const is_rounded = e != c.text.npos && c.text.find_first_not_of("0123456789.,E+") == c.text.npos;
        if (!is_rounded && !names_a_sum(c.text)) return unguarded(c.text);
        throw bad_row(line, column(key_),
                      "'" + c.text +
                          (is_rounded ? "' was rounded by a spreadsheet; format that column as text"
                                      : "' seems to be a row of sums; delete it") +
                          ". If it is a key, put an apostrophe in front");
    }

    row row_of(record_reader const& at, std::vector<cell> const& cells) const {
        row r{at.line(), at.bytes_read(), hints_.space, hints_.type, {}, {}};
        for (std::size_t k = 0; k < std::max(cells.size(), columns_.size()); ++k) {
            bool const has_name = k < columns_.size() && !trimmed(header_.names[k]).empty();
            if (k >= cells.size() && has_name)
                throw bad_row(r.line, column(k), "the row ends before this column; is the file complete?");
            if (k >= cells.size() || (!has_name && is_blank(cells[k]))) continue;
            if (!has_name)
                throw bad_row(r.line, column(k),
                              "the header has no name for this cell; put quotes around a cell that has the separator");
            if (!columns_[k] && k != key_) continue;
            if (!dunlin::is_utf8(cells[k].text)) throw bad_row(r.line, column(k), no_utf8_text);
            if (k == key_) r.key = key_in(cells[k], r.line);
            try {
                if (columns_[k]) r.value[columns_[k]->name] = value_in(cells[k], *columns_[k]);
            } catch (bad_cell const& e) { throw bad_row(r.line, column(k), e.what()); }
        }
        return r;
    }

public:
    table_reader(std::istream& in, file_hints const& hints, std::vector<field_shape> const& fields)
        : in_(in), hints_(hints), fields_(fields) {}

    void read(std::map<std::string, std::string>& names, std::function<void(row&&)> const& take) {
        choose_header();
        match_columns();
        learn_spelling();
        for (std::size_t k = 0; k < columns_.size(); ++k)
            if (columns_[k]) names[columns_[k]->name] = column(k);
        each_record([&](record_reader const& at, std::vector<cell> const& cells) { take(row_of(at, cells)); });
    }
};
} // namespace

void read_table(std::istream& in, file_hints const& hints, std::vector<field_shape> const& fields,
                std::map<std::string, std::string>& columns, std::function<void(row&&)> const& take) {
    table_reader(in, hints, fields).read(columns, take);
}

} // namespace cli
