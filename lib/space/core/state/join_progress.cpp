#include "join_progress.hpp"
#include "../../../../crdt/error.hpp"

namespace dunlin {

namespace {
/// Stored instead of a row number. It stands for the last log row at the time when the progress is written.
constexpr std::uint64_t last_row_now = ~std::uint64_t(0);
} // namespace

void join_progress::read(bytes_view stored, std::uint64_t last_row) {
    last_joined_row_ = last_joined_row(stored, last_row);
    end();
    if (stored.empty() || stored[0] == char(stage::fitting)) return;
    stage_ = stage(stored[0]);
    heads_ = stored.substr(std::min<std::size_t>(9, stored.size()));
}

std::uint64_t join_progress::last_joined_row(bytes_view stored, std::uint64_t last_row) {
    decoder in(stored);
    in.u8();
    auto row = in.u64();
    return !in.ok() ? 0 : row == last_row_now ? last_row : row;
}

void join_progress::write(encoder& out, bool ends, bytes_view hidden) const {
    auto written = hidden.empty() ? stage_ : stage::ahead;
    if (written == stage::fitting && !last_joined_row_ && !ends) return;
    out.u8(std::uint8_t(written));
    out.u64(ends ? last_row_now : last_joined_row_);
    if (written != stage::fitting) out.raw(hidden.empty() ? bytes_view(heads_) : hidden);
}

void join_progress::begin(heads const& of_state) {
    stage_ = replaces_rows() ? stage::replacing : stage::joining;
    encoder out;
    of_state.write_whole(out);
    heads_ = out.take();
}

void join_progress::lose() {
    require(is_under_way(), "a join was lost that had not begun");
    stage_ = replaces_rows() ? stage::behind : stage::ahead;
}

void join_progress::rows_lost(heads const& ours) {
    // During a join, heads_ is kept. It holds the heads of the incoming state, which are ahead of ours.
    if (is(stage::joining)) stage_ = stage::replacing;
    if (replaces_rows()) return;
    stage_ = stage::behind;
    encoder out;
    ours.write_whole(out);
    heads_ = out.take();
}

void join_progress::end() {
    stage_ = stage::fitting;
    heads_.clear();
}

bool join_progress::read_heads(heads& into) const {
    decoder in(heads_);
    return into.read_whole(in);
}

} // namespace dunlin
