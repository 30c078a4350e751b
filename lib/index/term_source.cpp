#include "term_source.hpp"
#include <algorithm>
#include <map>
#include <span>

namespace dunlin {

namespace {
using term_view = std::pair<bytes_view, bytes_view>;
term_view term_at(index_row const& row) { return {row.value, row.key}; }

term_span span_from(term_span span, index_row least) {
    if (term_at(span.least) < term_at(least)) span.least = std::move(least);
    return span;
}

term_span span_below(term_span span, index_row below) {
    if (!span.below || term_at(below) < term_at(*span.below)) span.below = std::move(below);
    return span;
}

std::span<std::string const> groups_of(index_range const& range) {
    return range.groups ? std::span(*range.groups) : std::span(&range.group, 1);
}

bool passes_filters(index_range const& range, object_terms const& terms) {
    decoder in(terms.filtered);
    return std::ranges::all_of(range.filters, [&](value_test const& test) {
        bool any = false;
        for (auto n = in.count(); n && in.ok(); --n) any = test.passes(in.bytes()) || any;
        return any;
    });
}

/// The group of the range in which this term is selected; null if there is none. If a group begins with another one,
/// each selects only the value that is equal to it.
std::string const* selecting_group(index_range const& range, bytes_view value, bytes_view key) {
    auto const groups = groups_of(range);
    auto const behind = std::upper_bound(groups.begin(), groups.end(), value);
    if (behind == groups.begin() || !value.starts_with(behind[-1])) return nullptr;
    return span_of(range, behind[-1]).contains(value, key) ? &behind[-1] : nullptr;
}

bool is_more_frequent(index_row const& a, index_row const& b) {
    return std::tie(b.key, a.value) < std::tie(a.key, b.value);
}

/// One query on one source.
class term_selection {
public:
    term_selection(term_source& from, index_range const& range)
        : from_(from), range_(range), needs_objects_(range.groups_overlap || !range.filters.empty()) {}

    index_page rows() const {
        index_page page;
        bool const has_more = (range_.wants_total && !rows_needed(range_)) || fill(page);
        if (range_.wants_total && range_.after) page.first += count_before(range_.after);
        auto const end = page.first + page.rows.size();
        page.total = !has_more ? end : range_.wants_total ? count_before(std::nullopt) : end + 1;
        return page;
    }

    index_page rank() const {
        index_page page;
        auto const key = range_.after.value_or(index_row()).key;
        if (auto const row = selected_row(range_, key, from_.terms_of(key))) {
            page.first = count_before(row);
            page.total = page.first + 1;
        }
        return page;
    }

    /// The first `limit` values behind that of `after`.
    index_page counts(std::optional<index_row> const& after, std::size_t limit) const {
        std::map<std::string, std::size_t, std::less<>> sums; // one more than the limit shows that there are more
        for (auto const& group : groups_of(range_)) {
            auto span = span_of(range_, group);
            if (after) span = span_from(span, {{}, group + after->value + '\0'});
            auto const add = [&](bytes_view value, std::size_t count) {
                value.remove_prefix(group.size());
                if (sums.size() > limit && value > sums.rbegin()->first) return false;
                auto const it = sums.find(value);
                (it == sums.end() ? sums[std::string(value)] : it->second) += count;
                if (sums.size() - 1 > limit) sums.erase(std::prev(sums.end()));
                return true;
            };
            if (needs_objects_)
                each(span, false, [&](bytes_view value, bytes_view) { return add(value, 1); });
            else if (!span.is_empty())
                from_.each_count(span, add);
        }
        index_page page;
        page.total = sums.size();
        for (auto const& [value, count] : sums)
            if (page.rows.size() < limit) page.rows.push_back(counted_row(value, count));
        return page;
    }

    index_page most_frequent() const {
        constexpr std::size_t values_at_once = 4096;
        frequent_values best(range_);
        for (std::optional<index_row> after;;) {
            auto some = counts(after, values_at_once);
            bool const has_more = some.has_more();
            if (has_more) after = some.rows.back();
            best.add(std::move(some.rows));
            if (!has_more) return best.finish();
        }
    }

private:
    term_source& from_;
    index_range const& range_;
    bool needs_objects_;

    /// An object that is in several groups counts in the first of them.
    bool takes(bytes_view value, bytes_view key) const {
        auto const terms = range_.groups_overlap ? from_.terms_of(key) : from_.filtered_of(key);
        auto const is_earlier = [&](std::string const& other) {
            return other < value && selecting_group(range_, other, key);
        };
        return passes_filters(range_, terms) &&
               !(range_.groups_overlap && std::ranges::any_of(terms.values, is_earlier));
    }

    void each(term_span const& span, bool descending, term_source::term_visitor const& f) const {
        if (span.is_empty()) return;
        if (!needs_objects_) return from_.each(span, descending, f);
        from_.each(span, descending, [&](auto value, auto key) { return !takes(value, key) || f(value, key); });
    }

    /// The terms of the group before this row, or those behind it.
    term_span side_of(std::string const& group, index_row const& row, bool is_behind, bool includes_row) const {
        bool const is_upper = is_behind != range_.descending;
        index_row edge{is_upper == includes_row ? row.key : row.key + '\0', group + row.value};
        return (is_upper ? span_from : span_below)(span_of(range_, group), std::move(edge));
    }

    /// The rows before a place, or all rows. A place from `after` includes its row.
    std::size_t count_before(std::optional<index_row> const& place) const {
        std::size_t sum = 0;
        for (auto const& group : groups_of(range_)) {
            auto const span =
                place ? side_of(group, *place, false, range_.result == index_result::rows) : span_of(range_, group);
            if (auto const size = needs_objects_ || span.is_empty() ? std::nullopt : from_.size_of(span))
                sum += *size;
            else
                each(span, false, [&](bytes_view, bytes_view) { return ++sum != 0; });
        }
        return sum;
    }

    /// Sets the rows, and `first` to the number of skipped ones. Returns true if more follow. Each group adds only rows
    /// that come before the last one so far.
    bool fill(index_page& page) const {
        auto const groups = groups_of(range_);
        index_order const order{range_.descending};
        // The skipped rows of a single group need not be kept.
        auto const passed_over = groups.size() == 1 ? range_.skip : 0;
        auto const kept = std::min(rows_needed(range_) - passed_over, SIZE_MAX - 1) + 1;
        auto& rows = page.rows;
        for (auto const& group : groups) {
            auto const before = rows.size();
            auto const add = [&](bytes_view value, bytes_view key) {
                if (page.first < passed_over) return ++page.first != 0;
                index_row row{std::string(key), std::string(value.substr(group.size()))};
                if (before == kept && !order(row, rows[before - 1])) return false;
                rows.push_back(std::move(row));
                return rows.size() - before < kept;
            };
            each(range_.after ? side_of(group, *range_.after, true, false) : span_of(range_, group), order.descending,
                 add);
            std::inplace_merge(rows.begin(), rows.begin() + std::ptrdiff_t(before), rows.end(), order);
            rows.resize(std::min(rows.size(), kept));
        }
        bool const has_more = rows.size() == kept;
        if (has_more) rows.pop_back();
        auto const skipped = std::min(range_.skip - passed_over, rows.size());
        rows.erase(rows.begin(), rows.begin() + std::ptrdiff_t(skipped));
        page.first += skipped;
        return has_more;
    }
};
} // namespace

std::optional<index_row> selected_row(index_range const& range, bytes_view key, object_terms const& terms) {
    if (!passes_filters(range, terms)) return std::nullopt;
    for (auto const& value : terms.values)
        if (auto const* const group = selecting_group(range, value, key))
            return index_row{std::string(key), value.substr(group->size())};
    return std::nullopt;
}

bool value_test::passes(std::string_view value) const {
    return (!least || value >= *least) && (!below || value < *below) &&
           (!one_of || std::binary_search(one_of->begin(), one_of->end(), value));
}

std::size_t count_in(index_row const& counted) { return decoder(counted.key).u(); }

index_row counted_row(std::string value, std::size_t count) {
    encoder key;
    key.u(count);
    return {key.take(), std::move(value)};
}

std::size_t rows_needed(index_range const& range) { return range.skip + std::min(range.limit, SIZE_MAX - range.skip); }

bool term_span::contains(bytes_view value, bytes_view key) const {
    term_view const term(value, key);
    return term >= term_at(least) && (!below || term < term_at(*below));
}

term_span span_of(index_range const& range, std::string const& group) {
    term_span span{{{}, group + std::max(range.from.value_or(""), range.bounds.least.value_or(""))}};
    if (auto next = behind_all_with(group); !next.empty()) span.below = {{}, std::move(next)};
    if (range.to) span = span_below(std::move(span), {{}, group + *range.to + '\0'});
    if (range.bounds.below) span = span_below(std::move(span), {{}, group + *range.bounds.below});
    return span;
}

void term_source::each_count(term_span const& span, count_visitor const& f) {
    each(span, false, [&](bytes_view value, bytes_view) { return f(value, 1); });
}

index_page term_source::select(index_range const& range) {
    term_selection const query(*this, range);
    switch (range.result) {
    case index_result::rank:
        return query.rank();
    case index_result::counts:
        return query.counts(range.after, range.limit);
    case index_result::most_frequent:
        return query.most_frequent();
    default:
        return query.rows();
    }
}

void frequent_values::add(std::vector<index_row> counted) {
    values_ += counted.size();
    std::ranges::move(counted, std::back_inserter(best_));
    if (best_.size() / 2 > needed_) {
        auto const end = best_.begin() + std::ptrdiff_t(needed_);
        std::nth_element(best_.begin(), end, best_.end(), is_more_frequent);
        best_.erase(end, best_.end());
    }
}

index_page frequent_values::finish() {
    std::ranges::sort(best_, is_more_frequent);
    best_.resize(std::min(best_.size(), needed_));
    auto const first = std::min(skip_, best_.size());
    best_.erase(best_.begin(), best_.begin() + std::ptrdiff_t(first));
    return {std::move(best_), first, values_};
}

/// The old terms are not known. So any change counts if it may have happened before the page.
bool may_change_page(index_range const& range, index_page const& page, bytes_view key, object_terms const& terms) {
    if (range.result != index_result::rows || range.skip || (range.after && range.wants_total)) return true;
    if (std::ranges::count(page.rows, key, &index_row::key) > 0) return true;
    auto const row = selected_row(range, key, terms);
    return row && (page.rows.size() < range.limit ||
                   (!page.rows.empty() && index_order{range.descending}(*row, page.rows.back())));
}

std::string behind_all_with(std::string prefix) {
    while (prefix.ends_with('\xFF')) prefix.pop_back();
    if (!prefix.empty()) prefix.back() = char(std::uint8_t(prefix.back()) + 1);
    return prefix;
}

void keep_selected(index_range const& range, bytes_view key, object_terms& terms) {
    std::vector<std::string> kept;
    if (passes_filters(range, terms))
        for (auto const& value : terms.values)
            if (auto const* const group = selecting_group(range, value, key);
                group && (kept.empty() || !range.groups_overlap))
                kept.push_back(value.substr(group->size()));
    terms.values = std::move(kept);
}

void index_page::note_index(std::string const& title) {
    if (!std::ranges::count(indexes, title)) indexes.push_back(title);
}

} // namespace dunlin
