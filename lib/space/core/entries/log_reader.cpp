#include "log_reader.hpp"
#include "log_row.hpp"

namespace dunlin {

void log_reader::collect(id_vector const& have, std::size_t budget_bytes, std::function<void(log_range&&)> answer) {
    version_vector mine;
    for (auto& h : have)
        if (auto slot = known_.table().find(h.writer); slot != writers::none) mine.raise(slot, h.number);
    log_range range;
    if (!mine.covers(log_.last_dropped())) {
        range.behind = true;
        return answer(std::move(range));
    }
    auto row = read_ ? log_.first_row_above(mine) : 0;
    if (!row || log_.reaches(mine, known_.applied())) {
        range.more = !log_.collect(mine, known_.table(), budget_bytes, range.list);
        return answer(std::move(range));
    }
    auto rows_read = [=, this, answer = std::move(answer)](bool failed, auto& rows) mutable {
        if (!failed) return answer(in_rows(row, rows, mine, budget_bytes));
        log_range none;
        none.more = true;
        none.behind = !mine.covers(log_.last_dropped());
        answer(std::move(none));
    };
    read_(row, budget_bytes, std::move(rows_read));
}

/// Returns the entries of these rows that `have` lacks. If no further row has to be read, also adds the entries that
/// `have` lacks from the log's tail in memory.
log_range log_reader::in_rows(std::uint64_t from, std::vector<log_row> const& rows, version_vector& have,
                              std::size_t budget) {
    log_range range;
    range.more = true;
    note_lost(from, rows);
    for (auto& r : rows) {
        if (r.damaged) break;
        each_series(r.spans, r.bytes, [&](std::uint32_t space, series const& s) {
            if (space == space_) take(s, have, budget, range.list);
        });
        if (!budget) break;
    }
    range.behind = range.list.empty() && !have.covers(log_.last_dropped());
    if (budget && log_.first_row_above(have) == 0) range.more = !log_.collect(have, known_.table(), budget, range.list);
    return range;
}

/// Tells the log which of the requested rows are damaged or missing. Their entries then count as dropped, so a peer
/// that needs them gets the state of the space instead.
void log_reader::note_lost(std::uint64_t from, std::vector<log_row> const& read) {
    for (auto& r : read) {
        if (from < r.row) log_.lost(from, r.row - 1);
        if (r.damaged) log_.lost(r.row, r.row);
        from = r.row + 1;
    }
    if (read.empty()) log_.lost(from, ~std::uint64_t(0));
}

/// Adds the entries of a stored series that `have` lacks to `out`.
void log_reader::take(series const& s, version_vector& have, std::size_t& budget, std::vector<series>& out) const {
    auto slot = known_.table().find(s.writer);
    auto prior = s.prior;
    for (series_cursor c(s); slot != writers::none && c.next();) {
        auto& e = c.entry();
        if (have[slot] + 1 == e.number && known_.covers(s.writer, e.number)) {
            entry_log::add(out, s.writer, {dot(slot, e.number), e.stamp, prior, std::string(e.body)});
            have.raise(slot, e.number);
            budget -= std::min(budget, e.body.size());
        }
        if (s.count > 1) prior = prior_of(entry_hash(prior, s.writer, e.number, e.stamp, e.body));
    }
}

} // namespace dunlin
