#include "entry_log.hpp"

namespace dunlin {

std::uint64_t entry_log::append(dot at, std::uint64_t stamp, std::uint64_t prior, bytes_view body) {
    tail_.emplace_back(at, stamp, prior, body);
    tail_bytes_ += cost(tail_.back());
    unsaved_bytes_ += cost(tail_.back());
    return next_position() - 1;
}

static void add_span(boost::container::small_vector_base<entry_log::span>& known, entry_log::span const& r) {
    if (!known.empty() && known.back().slot == r.slot && known.back().last + 1 == r.first)
        known.back().last = r.last;
    else
        known.push_back(r);
}

void entry_log::row_found(std::uint64_t id, std::vector<span> const& spans) {
    if (rows_.empty() || rows_.back().id != id) rows_.push_back({id, {}});
    for (auto& r : spans) add_span(rows_.back().spans, r);
}

entry_log::item const& entry_log::saved(std::uint64_t position, std::uint64_t id) {
    auto& e = tail_[position - first_position_];
    saved_ = position + 1;
    unsaved_bytes_ -= cost(e);
    row_found(id, {});
    add_span(rows_.back().spans, {e.at.slot(), e.at.number(), e.at.number()});
    if (row_of_.empty() || row_of_.back().row != id) row_of_.push_back({position, id});
    if (stamps_.empty() || stamps_.back().row < id) stamps_.push_back({id, e.stamp});
    while (first_position_ < position && tail_bytes_ - unsaved_bytes_ > kept_saved_bytes_) pop_front();
    return e;
}

void entry_log::reopened(std::vector<file_row> const& rows) {
    rows_.clear();
    version_vector held;
    for (auto& r : rows) {
        row_found(r.id, r.spans);
        for (auto& x : r.spans) held.raise(x.slot, x.last);
    }
    while (!row_of_.empty() && row_of_.back().position >= first_position_) row_of_.pop_back();
    // Entries at positions below `before` were saved earlier. They still count as saved, even if their rows were
    // deleted since.
    auto const before = saved_;
    saved_ = first_position_;
    unsaved_bytes_ = tail_bytes_;
    auto holds = [](row const& r, dot d) {
        return std::any_of(r.spans.begin(), r.spans.end(), [&](span const& x) {
            return x.slot == d.slot() && x.first <= d.number() && d.number() <= x.last;
        });
    };
    auto at_row = rows_.begin();
    // The entries were written to the file in the order of the tail, so the first missing one ends the search.
    for (auto& e : tail_) {
        if (saved_ >= before && !held.covers(e.at)) break;
        auto found = std::find_if(at_row, rows_.end(), [&](row const& r) { return holds(r, e.at); });
        if (found != rows_.end() && (row_of_.empty() || row_of_.back().row != found->id)) {
            at_row = found;
            row_of_.push_back({saved_, found->id});
        }
        ++saved_;
        unsaved_bytes_ -= cost(e);
    }
}

void entry_log::pop_front() {
    tail_bytes_ -= cost(tail_.front());
    tail_.pop_front();
    ++first_position_;
}

void entry_log::rows_were_cut(std::uint64_t first_row) {
    while (!rows_.empty() && rows_.front().id < first_row) {
        for (auto& r : rows_.front().spans) last_dropped_.raise(r.slot, r.last);
        rows_.pop_front();
    }
    while (!stamps_.empty() && stamps_.front().row < first_row) stamps_.pop_front();
}

void entry_log::forget_above(version_vector const& heads) {
    for (auto& held : rows_) {
        auto const is_above = [&](span const& r) { return r.first > heads[r.slot]; };
        held.spans.erase(std::remove_if(held.spans.begin(), held.spans.end(), is_above), held.spans.end());
        for (auto& r : held.spans) r.last = std::min(r.last, heads[r.slot]);
    }
}

void entry_log::lost(std::uint64_t first, std::uint64_t last) {
    for (auto& held : rows_)
        if (first <= held.id && held.id <= last)
            for (auto& r : held.spans) last_dropped_.raise(r.slot, r.last);
}

std::uint64_t entry_log::row_of(std::uint64_t position) const {
    if (position >= saved_) return 0;
    auto it =
        std::upper_bound(row_of_.begin(), row_of_.end(), position, [](auto p, auto& r) { return p < r.position; });
    return it == row_of_.begin() ? 0 : std::prev(it)->row;
}

void entry_log::forget_rows_before(std::uint64_t position) {
    while (row_of_.size() > 1 && row_of_[1].position <= position) row_of_.pop_front();
}

std::uint64_t entry_log::first_row_above(version_vector const& have) const {
    for (auto& r : rows_)
        for (auto& x : r.spans)
            if (x.last > have[x.slot]) return r.id;
    return 0;
}

/// Searches the tail from its newest entry backwards, because a peer usually lacks only the last few entries.
std::uint64_t entry_log::oldest_stamp_above(version_vector const& have, std::uint64_t lacking) const {
    std::uint64_t oldest = 0;
    for (auto e = tail_.rbegin(); lacking && e != tail_.rend(); ++e) {
        if (have.covers(e->at)) continue;
        oldest = e->stamp;
        --lacking;
    }
    auto first = lacking ? first_row_above(have) : 0;
    if (!first) return oldest;
    auto it = std::lower_bound(stamps_.begin(), stamps_.end(), first, [](auto& s, auto id) { return s.row < id; });
    return it == stamps_.end() ? oldest : it->stamp;
}

std::vector<entry_log::numbers_held> entry_log::held_by_rows() const {
    std::vector<numbers_held> all;
    for (auto& r : rows_)
        for (auto& x : r.spans) {
            if (x.slot >= all.size()) all.resize(x.slot + 1);
            auto& h = all[x.slot];
            // After a gap, the range starts again. The entries in the gap arrived as part of a state, and have no row.
            if (x.first > h.last + 1 || !h.first) h.first = x.first;
            h.last = std::max(h.last, x.last);
        }
    return all;
}

void entry_log::begin(version_vector const& heads) {
    forget_above(heads);
    auto rows = held_by_rows();
    for (std::uint32_t s = 0; s < heads.size(); ++s) {
        if (!heads[s]) continue;
        // If the writer's last entries came with a state, the rows end before its head, and help nobody.
        bool const reaches_head = s < rows.size() && rows[s].last == heads[s];
        last_dropped_.raise(s, reaches_head ? rows[s].first - 1 : heads[s]);
    }
}

void entry_log::trim(std::size_t bytes_max) {
    while (tail_bytes_ > bytes_max && tail_.size() > 1) {
        last_dropped_.see(tail_.front().at);
        unsaved_bytes_ -= cost(tail_.front());
        pop_front();
        saved_ = std::max(saved_, first_position_);
    }
}

bool entry_log::reaches(version_vector have, version_vector const& applied) const {
    for (auto& e : tail_) {
        if (have.covers(e.at)) continue;
        if (have[e.at.slot()] + 1 != e.at.number()) return false;
        have.see(e.at);
    }
    return have.covers(applied);
}

void entry_log::add(std::vector<series>& out, writer_id const& w, item const& e) {
    bool follows =
        !out.empty() && out.back().writer == w && out.back().last() + 1 == e.at.number() && out.back().count < 1024;
    if (!follows) {
        auto& s = out.emplace_back();
        s.writer = w;
        s.first = e.at.number();
        s.first_stamp = e.stamp;
        s.prior = e.prior;
    }
    out.back().add(e.body);
}

bool entry_log::collect(version_vector& have, writers const& table, std::size_t& budget,
                        std::vector<series>& out) const {
    for (auto& e : tail_) {
        if (have.covers(e.at)) continue;
        if (cost(e) > budget && !out.empty()) return false;
        budget -= std::min(budget, cost(e));
        add(out, table.id(e.at.slot()), e);
        have.see(e.at);
    }
    return true;
}

} // namespace dunlin
