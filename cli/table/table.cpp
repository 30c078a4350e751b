// Table: reads CSV, and the text format of PostgreSQL. It reads the file once for its spelling, and then for its rows.
#include "evidence.hpp"
#include "layout.hpp"
#include "names.hpp"
#include "other_rows.hpp"
#include <algorithm>
#include <dunlin/crdt/bytes/value.hpp>

namespace cli {

namespace {
using dunlin::field_shape;

class table_reader {
    std::istream& in_;
    file_hints const& hints_;
    std::vector<field_shape> const& fields_;
    table_layout const header_ = layout_of(in_, hints_, fields_);
    std::size_t key_ = 0;
    std::vector<field_shape const*> columns_; // null: the column has no field
    std::vector<spelling> spellings_;         // of each column
    std::uint64_t rows_ = 0;                  // that were read

    std::string column(std::size_t k) const {
        bool const has_name = k < header_.names.size() && !header_.names[k].empty();
        return std::to_string(k + 1) + (has_name ? " (" + header_.names[k] + ")" : "");
    }

    void match_columns() {
        auto const line = std::max<std::uint64_t>(header_.line, 1);
        key_ = only_key_position(header_.names, hints_, line);
        column_matcher matcher(fields_, hints_);
        auto meanings = matcher.meanings_of(header_.names);
        matcher.require_all_renamed(line);
        // An export calls its first column `key`, even if a field has that name too.
        if (auto& key = meanings[key_];
            !key.is_renamed && std::ranges::count(meanings, key.field, &column_meaning::field) > 1)
            key.field = nullptr;
        for (auto const& is : meanings) {
            auto const k = columns_.size();
            auto const* const field = is.field;
            if (!field && (is.is_renamed || (!is.is_ignored && !trimmed(is.name).empty() && k != key_)))
                throw bad_row(line, column(k), no_such_field(hints_.type, fields_, is.name));
            if (field && std::ranges::count(columns_, field))
                throw bad_row(line, column(k),
                              "an earlier column has the same field; name another one with --as " +
                                  std::to_string(k + 1) + "=FIELD");
            columns_.push_back(field);
        }
    }

    /// It has a key and a value. A title fills one cell.
    bool looks_like_row(std::vector<cell> const& cells) const {
        return cells.size() == columns_.size() && !is_blank(cells[key_]) &&
               std::ssize(cells) - std::ranges::count_if(cells, is_blank) > 1;
    }

    template <class F> void each_record(F f) const {
        record_reader records(in_, header_.dialect);
        std::vector<cell> cells;
        bool has_ended = false;
        while (records.next_row_line() <= header_.line ? records.next_heading(cells) : records.next(cells)) {
            if (records.line() < header_.line && !header_.is_dump && looks_like_row(cells))
                throw bad_row(records.line(), "",
                              "this is above the header, but looks like a row; move it down, or delete it");
            if (has_ended && cells[0].text.starts_with("COPY "))
                throw bad_row(records.line(), "",
                              "a second table begins; dump one table at a time, with pg_dump --table");
            if (has_ended && !header_.is_dump && cells.size() == columns_.size() && !is_blank(cells[key_]))
                throw bad_row(records.line(), "", "a row follows the line \\. that ends the table; delete that line");
            has_ended = has_ended || (records.line() > header_.line && cells[0].ends_data);
            if (records.line() > header_.line && !has_ended && !std::ranges::all_of(cells, is_blank)) f(records, cells);
        }
        if (header_.is_dump && !has_ended)
            throw std::runtime_error("the table does not end with a line \\.; is the file complete?");
    }

    void learn_spelling() {
        auto said = hints_.spelling;
        said.writer = header_.writer;
        evidence found(said);
        each_record([&](record_reader const& at, std::vector<cell> const& cells) {
            for (std::size_t k = 0; k < std::min(cells.size(), columns_.size()); ++k) try {
                    if (columns_[k] && !cells[k].is_null) found.note(*columns_[k], unguarded(cells[k].text), at.line());
                } catch (bad_cell const& e) { throw bad_row(at.line(), column(k), e.what()); }
        });
        for (auto const* const field : columns_) spellings_.push_back(field ? found.spelling_of(*field) : said);
    }

    /// An export loses its exact header when an editor saves it, but keeps its escapes.
    bool may_be_export() const {
        return header_.writer == written_by::unknown && !header_.dialect.is_copy && header_.names[key_] == "key";
    }
    [[noreturn]] static void ask_for_escapes(cell const& c) {
        throw bad_cell(c.text,
                       "may be escaped as in an export; say --escapes export, or --escapes none to keep it as it is");
    }

    boost::json::value value_in(cell const& c, std::size_t k) const {
        auto const& field = *columns_[k];
        bool const may_be_null = !c.is_null && !c.is_quoted && !hints_.null && (c.text == "\\N" || c.text == "NULL");
        bool const is_text = header_.writer == written_by::exporter || header_.writer == written_by::postgresql;
        if (may_be_null && !holds_text(field))
            throw bad_cell(c.text, "does not fit the field; if it stands for no value, say --null '" + c.text + "'" +
                                       or_copy(c));
        if (may_be_null && !is_text && hints_.format.empty())
            throw bad_cell(c.text, "may stand for no value; say --null '" + c.text + "'" + or_copy(c) +
                                       ", or --null '' if it is a text");
        if (may_be_export() && !c.is_null && is_escaped(c.text, field)) ask_for_escapes(c);
        return value_of_cell(c, field, spellings_[k]);
    }
    static char const* or_copy(cell const& c) {
        return c.text == "NULL" ? "" : " (for the text format of PostgreSQL: --format copy)";
    }

    /// An export guards the keys that are refused here.
    std::string key_in(cell const& c) const {
        if (header_.writer == written_by::postgresql || header_.writer == written_by::other) return c.text;
        bool const has_space = c.text != trimmed(c.text) || c.text.starts_with("\u00A0") || c.text.ends_with("\u00A0");
        if (has_space && !c.is_quoted && !header_.dialect.is_export)
            throw bad_cell(c.text, "begins or ends with a space; delete that. If it is a part of the key, put the key "
                                   "in quotes, or say --escapes none");
        auto const is_rounded = [](std::string const& text) {
            return text.find("E+") != text.npos && text.find_first_not_of("0123456789.,E+") == text.npos;
        };
        bool const is_export = header_.writer == written_by::exporter;
        auto const bare = unguarded(c.text);
        bool const is_suspect = is_rounded(bare) || names_a_sum(bare);
        if (bare != c.text && !is_export && (is_suspect || may_be_export())) ask_for_escapes(c);
        if (bare != c.text || !is_suspect) return is_export ? bare : c.text;
        throw bad_cell(c.text, std::string(is_rounded(bare) ? "was rounded by a spreadsheet; format that column as text"
                                                            : "seems to be a row of sums; delete it") +
                                   ". If it is a key, " +
                                   (is_export ? "put an apostrophe in front" : "say --escapes none"));
    }

    /// Nothing is lost with a first column that only counts the rows, as the index of pandas does.
    void check_unnamed(cell const& c, std::size_t k, place at) const {
        if (is_blank(c) || (k < columns_.size() && is_ignored("", hints_))) return;
        if (k == 0 && c.text == std::to_string(rows_)) return;
        throw bad_row(at, column(k),
                      k + 1 < columns_.size()
                          ? unnamed_column_text
                          : "the header has no name for this cell; put quotes around a cell that has the separator");
    }

    row row_of(record_reader const& at, std::vector<cell> const& cells, other_rows& others) {
        row r{at.line(), at.bytes_read(), hints_.space, hints_.type, {}, {}, header_.writer == written_by::exporter};
        if (hints_.escapes != "none") others.refuse_header(cells, r.at);
        for (std::size_t k = 0; k < std::max(cells.size(), columns_.size()); ++k) {
            bool const has_name =
                k == key_ || (k < columns_.size() && (columns_[k] || !trimmed(header_.names[k]).empty()));
            if (k >= cells.size() && has_name)
                throw bad_row(r.at, column(k), "the row ends before this column; is the file complete?");
            if (k < cells.size() && !has_name) check_unnamed(cells[k], k, r.at);
            if (!has_name || (!columns_[k] && k != key_)) continue;
            if (!dunlin::is_utf8(cells[k].text))
                throw bad_row(r.at, column(k), "the text is not UTF-8; correct the cell");
            if (k == key_ && (cells[k].is_null || cells[k].text.empty()))
                throw bad_row(r.at, column(k), "the key is empty");
            try {
                if (k == key_) r.key = key_in(cells[k]);
                if (columns_[k]) r.value[columns_[k]->name] = value_in(cells[k], k);
            } catch (bad_cell const& e) {
                throw bad_row(
                    r.at, column(k),
                    e.what() + (header_.line || rows_ ? "" : std::string(". If this is a header, ") + header_advice));
            }
        }
        if (hints_.escapes != "none") others.refuse_total(cells, r);
        ++rows_;
        return r;
    }

public:
    table_reader(std::istream& in, file_hints const& hints, std::vector<field_shape> const& fields)
        : in_(in), hints_(hints), fields_(fields) {}

    void read(std::map<std::string, std::string>& names, std::function<void(row&&)> const& take) {
        match_columns();
        learn_spelling();
        for (std::size_t k = 0; k < columns_.size(); ++k)
            if (columns_[k]) names[columns_[k]->name] = column(k);
        other_rows others(header_, key_, columns_);
        each_record([&](record_reader const& at, std::vector<cell> const& cells) { take(row_of(at, cells, others)); });
    }
};
} // namespace

void read_table(std::istream& in, file_hints const& hints, std::vector<field_shape> const& fields,
                std::map<std::string, std::string>& columns, std::function<void(row&&)> const& take) {
    table_reader(in, hints, fields).read(columns, take);
}

} // namespace cli
