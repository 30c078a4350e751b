#include "log_rereader.hpp"
#include "../core/entries/log_row.hpp"
#include <algorithm>

namespace dunlin {

void log_rereader::begin(std::uint64_t first, std::uint64_t last, std::uint64_t joined) {
    ++begun_;
    next_ = first;
    last_ = last;
    joined_ = joined;
    read_on();
}

void log_rereader::read_on() {
    if (next_ > last_) return calls_.done(true);
    calls_.read(next_, [this, asked = begun_](std::vector<log_row> const& rows) {
        if (asked != begun_) return;
        bool whole = std::all_of(rows.begin(), rows.end(), [this](auto& r) { return take(r); });
        rows.empty() || !whole ? calls_.done(whole) : read_on();
    });
}

/// Replays the entries of this space in the row. Returns false if this row, or one before it, is needed but is damaged
/// or missing.
bool log_rereader::take(log_row const& r) {
    // The id of a damaged row may be wrong. If its list of entries (`spans`) is lost too, assume that it is row next_.
    auto id = r.damaged && r.spans.empty() ? next_ : r.row;
    if (id > next_ && id - 1 > joined_) return false;
    next_ = id + 1;
    bool ours = std::any_of(r.spans.begin(), r.spans.end(), [&](auto& x) { return x.space == space_; });
    if (r.damaged) return !(ours || r.spans.empty()) || id <= joined_;
    each_series(r.spans, r.bytes, [&](std::uint32_t space, series const& s) {
        if (space == space_) calls_.replay(r.row, s);
    });
    return true;
}

} // namespace dunlin
