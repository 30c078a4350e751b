#include "query_answer.hpp"
#include "../../../../net/explain.hpp"
#include "../../../error.hpp"
#include "../../../index/term_source.hpp"

namespace dunlin {

template <class F> void query_answer::each_value(object const& o, known is, F f) {
    if (is == known::nothing && !o.shows()) return;
    ++page.examined;
    if (shape_.examined) return examiner_.each_row(*shape_.examined, o, is == known::to_be_selected, f);
    read_terms(shape_, o, terms_);
    keep_selected(range_, o.key, terms_);
    for (auto const& value : terms_.values) f(value);
}

void query_answer::add_row(bytes_view key, bytes_view value) {
    index_order const order{range_.descending};
    std::pair const own(value, key);
    auto const compare = [&](index_row const& other) {
        std::pair<bytes_view, bytes_view> const theirs(other.value, other.key);
        return order.descending ? theirs <=> own : own <=> theirs;
    };
    ++page.total;
    if (range_.after && std::is_lteq(compare(*range_.after))) return void(++page.first);
    if (!last_row()) {
        rows_.push_back({std::string(key), std::string(value)});
        if (last_row()) std::ranges::make_heap(rows_, order);
    } else if (std::is_lt(compare(*last_row()))) {
        std::ranges::pop_heap(rows_, order);
        rows_.back().key = key;
        rows_.back().value = value;
        std::ranges::push_heap(rows_, order);
    }
}

value_sums& query_answer::group_of(bytes_view value) {
    auto const it = groups_.find(value);
    return it == groups_.end() ? groups_[std::string(value)] : it->second;
}

void query_answer::add(object const& o, known is) {
    each_value(o, is, [&](bytes_view value) {
        if (o.made_by()->may_end()) page.until_ms = std::min(page.until_ms, o.made_by()->deadline_ms(o.value()));
        if (range_.result == index_result::rows) return add_row(o.key, value);
        auto& sums = group_of(value);
        ++sums.objects;
        if (measured_kind_)
            measured_.any_term(*shape_.examined->measured, o, [&](bytes_view term) {
                sums.add(measured_kind_, term);
                return false;
            });
    });
    measured_.forget();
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
    each_value(o, known::nothing, [&](bytes_view value) {
        if (group_of(value).objects-- <= 1) groups_.erase(groups_.find(value));
    });
}

index_page query_answer::finish() {
    if (is_too_large())
        throw boost::system::system_error(
            reworded(node_errc::memory_full,
                     "this query has more than 100,000 different values to count or group by; add a condition"));
    for (auto const& [value, sums] : groups_)
        if (!range_.after || value > range_.after->value)
            rows_.push_back(range_.result == index_result::sums ? index_row{sums.bytes(), value}
                                                                : counted_row(value, sums.objects));
    index_order const order{range_.result == index_result::rows && range_.descending};
    if (!std::ranges::is_sorted(rows_, order)) std::ranges::sort(rows_, order);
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
