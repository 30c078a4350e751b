#include "other_rows.hpp"
#include "names.hpp"
#include <algorithm>
#include <cmath>
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/lib/index/unicode.hpp>

namespace cli {

namespace {
bool is_word_for_total(std::string_view label) {
    constexpr std::string_view words[] = {
        "total",      "totals",    "subtotal",    "grandtotal",     "sum",        "summe",        "zwischensumme",
        "gesamt",     "insgesamt", "gesamtsumme", "gesamtergebnis", "soustotal",  "totalgénéral", "totalgeneral",
        "totalgeral", "suma",      "totale",      "totaal",         "eindtotaal", "summa",        "totalt",
        "razem",      "итого",     "всего",       "合計",           "合计",       "総計",         "总计",
        "總計",       "小計",      "小计",        "합계",           "총계",       "소계"};
    constexpr std::size_t bytes_max = 40;
    if (label.size() > bytes_max) return false;
    auto bare = bare_name(label);
    if (bare.ends_with(':')) bare.pop_back();
    return std::ranges::count(words, bare) > 0;
}

bool has_digit(std::string_view text) { return std::ranges::any_of(text, is_digit); }
bool has_only_digits(cell const& c) { return std::ranges::all_of(trimmed(c.text), is_digit); }

/// Such as "Total,,12". A row that translates the word has no number.
bool has_only_total_and_numbers(std::vector<cell> const& cells, std::size_t key) {
    auto const has_number = [](cell const& c) { return has_digit(c.text); };
    auto const has_only_words = [](cell const& c) {
        return !has_digit(c.text) && std::ranges::any_of(c.text, is_letter);
    };
    return is_word_for_total(cells[key].text) && std::ranges::any_of(cells, has_number) &&
           std::ranges::count_if(cells, has_only_words) == has_only_words(cells[key]);
}

double amount_in(boost::json::value const& v) {
    if (auto const* const digits = v.if_string()) return dunlin::number_of(digits->begin(), digits->end());
    return v.is_number() ? v.to_number<double>() : 0;
}
} // namespace

other_rows::other_rows(table_layout const& table, std::size_t key,
                       std::vector<dunlin::field_shape const*> const& columns)
    : table_(table), key_(key), columns_(columns) {
    for (std::size_t k = 0; k < columns.size(); ++k) {
        names_.insert(bare_name(table.names[k]));
        if (columns[k]) names_.insert(bare_name(columns[k]->name));
        if (columns[k] && k != key && holds_number(*columns[k])) sums_.emplace_back(k, 0);
    }
}

/// Files that were joined have their header twice, perhaps in another order or with other columns.
bool other_rows::repeats_header(std::vector<cell> const& cells) const {
    if (table_.dialect.is_export) return cells[0].text == std::string(byte_order_mark) + "key" && !cells[0].is_quoted;
    auto const key = bare_name(cells[key_].text);
    if (!names_.contains(key)) return false;
    if (columns_.size() == 1) return key == bare_name(table_.names[0]);
    std::set<std::string> found;
    for (auto const& c : cells)
        if (auto name = bare_name(c.text); !name.empty() && names_.contains(name)) found.insert(std::move(name));
    bool const is_same = std::ranges::equal(cells, table_.names, {}, &cell::text);
    return is_same || (found.size() > 1 && 2 * found.size() > cells.size());
}

/// How many cells have the name of their column as a word, as "Name (full)" does.
std::size_t other_rows::names_mentioned(std::vector<cell> const& cells) const {
    std::size_t count = 0;
    for (std::size_t k = 0; k < std::min(cells.size(), columns_.size()); ++k) {
        auto const name = dunlin::words_in(table_.names[k]);
        count += !name.empty() && std::ranges::includes(dunlin::words_in(cells[k].text), name);
    }
    return count;
}

/// --columns is for a file without a header. A header would pass for a row of texts, but it differs from the next row.
void other_rows::refuse_first_row(std::vector<cell> const& cells, place at) {
    auto const key = bare_name(cells[key_].text);
    bool is_header = !rows_ && (key == "id" || key == "key" || key == bare_name(table_.names[key_]));
    if (!rows_) {
        first_at_ = at;
        if (!has_digit(key)) first_ = cells;
    } else if (!first_.empty()) {
        auto const mentioned = names_mentioned(first_);
        is_header = (2 * mentioned >= columns_.size() && mentioned > names_mentioned(cells)) ||
                    (has_only_digits(cells[key_]) && std::ranges::none_of(first_, has_digit, &cell::text));
    }
    if (is_header)
        throw bad_row(first_at_, "",
                      std::string("this seems to be a header; ") + header_advice +
                          ". If it is a row, say --escapes none");
}

void other_rows::refuse_header(std::vector<cell> const& cells, place at) {
    if (table_.is_dump || key_ >= cells.size()) return;
    if (!table_.line && rows_ < 2 && table_.writer == written_by::unknown) refuse_first_row(cells, at);
    if (repeats_header(cells))
        throw bad_row(at, "",
                      "this seems to be a second header; import each file alone. If it is a row, say --escapes none");
}

void other_rows::refuse_total(std::vector<cell> const& cells, row const& read) {
    auto const above = rows_++;
    if (table_.writer != written_by::unknown) return; // an export guards its keys, and a database has no totals
    bool adds_up = false;
    for (auto& [column, sum] : sums_) {
        auto const amount = amount_in(read.value.at(columns_[column]->name));
        adds_up = adds_up || (above > 1 && amount != 0 && std::abs(amount - sum) <= 1e-9 * std::abs(amount));
        sum += amount;
    }
    auto const& key = cells[key_];
    auto const stands_out = [&] { // such as "Oslo total", or a word in any language below numbered rows
        return std::ranges::any_of(cells, is_word_for_total, &cell::text) ||
               std::ranges::any_of(dunlin::words_in(key.text), is_word_for_total) ||
               (numbered_rows_ == above && !has_digit(key.text));
    };
    if (has_only_total_and_numbers(cells, key_) || (adds_up && stands_out()))
        throw bad_row(read.at, "",
                      "'" + key.text.substr(0, 100) +
                          "' seems to be a row of sums; delete it. If it is an object, say --escapes none");
    numbered_rows_ += has_only_digits(key);
}

} // namespace cli
