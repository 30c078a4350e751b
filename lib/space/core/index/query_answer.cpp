#include "query_answer.hpp"
#include "../../../../net/explain.hpp"
#include "../../../error.hpp"
#include "../../../index/term_source.hpp"

namespace dunlin {

std::vector<std::string>& query_answer::values_of(object const& o) {
    terms_.values.clear();
    if (!o.shows()) return terms_.values;
    ++page.examined;
    if (shape_.examined) {
        examiner_.add_rows(*shape_.examined, o, terms_.values);
    } else {
        read_terms(shape_, o, terms_);
        keep_selected(range_, o.key, terms_);
    }
    return terms_.values;
}

void query_answer::add_row(index_row row) {
    index_order const is_before{range_.descending};
    ++page.total;
    if (range_.after && !is_before(*range_.after, row)) return void(++page.first);
    if (auto const* const last = last_row()) {
        if (!is_before(row, *last)) return;
        std::ranges::pop_heap(rows_, is_before);
        rows_.pop_back();
    }
    rows_.push_back(std::move(row));
    std::ranges::push_heap(rows_, is_before);
}

void query_answer::add(object const& o) {
    auto& values = values_of(o);
    if (!values.empty() && o.made_by->may_end())
        page.until_ms = std::min(page.until_ms, o.made_by->deadline_ms(o.value()));
    for (auto& value : values) {
        if (range_.result == index_result::rows) {
            add_row({o.key, std::move(value)});
            continue;
        }
        auto& sums = groups_[value];
        ++sums.objects;
        if (!shape_.examined) continue;
        if (auto const& field = shape_.examined->measured)
            for (auto const& term : examiner_.terms(*field)) sums.add(kind_of_terms(*field), term);
    }
}

void query_answer::add(index_page const& groups) {
    page.exact = page.exact && groups.exact;
    page.note_times_of(groups);
    for (auto const& row : groups.rows)
        if (range_.result == index_result::sums)
            groups_[row.value].add(value_sums::read(row.key));
        else
            groups_[row.value].objects += count_in(row);
}

void query_answer::remove(object const& o) {
    for (auto const& value : values_of(o))
        if (groups_[value].objects-- <= 1) groups_.erase(value);
}

index_page query_answer::finish() {
    if (is_too_large())
        throw boost::system::system_error(
            reworded(node_errc::memory_full,
                     "this query has more than 100,000 different values to count or group by; add a condition"));
    std::ranges::sort_heap(rows_, index_order{range_.descending});
    for (auto const& [value, sums] : groups_)
        if (!range_.after || value > range_.after->value)
            rows_.push_back(range_.result == index_result::sums ? index_row{sums.bytes(), value}
                                                                : counted_row(value, sums.objects));
    if (range_.result == index_result::most_frequent) {
        frequent_values best(range_);
        best.add(std::move(rows_));
        auto found = best.finish();
        found.exact = page.exact;
        found.note_times_of(page);
        return found;
    }
    if (range_.result != index_result::rows || !range_.wants_total) {
        page.first = 0;
        page.total = rows_.size();
    }
    page.total = std::max(page.total, page.first + rows_.size());
    auto const skipped = std::min(range_.skip, rows_.size());
    rows_.erase(rows_.begin(), rows_.begin() + std::ptrdiff_t(skipped));
    rows_.resize(std::min(rows_.size(), range_.limit));
    page.first += skipped;
    page.rows = std::move(rows_);
    return std::move(page);
}

} // namespace dunlin
