// Store file log: fills the rows of the log, cuts old rows, and maintains the checkpoint row. Rows above the checkpoint
// row are never cut.
#include "../../net/system/rare_path.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_format.hpp"
#include <boost/assert.hpp>

namespace dunlin {

using use = store_statement::use;

/// Estimates how many bytes of the file these log rows occupy, including the unused room in their pages. Larger rows
/// leave more of each page unused, up to a half. log_bytes_kept() counts the rest of the file as objects, and allows a
/// longer log if there are more. If it counted the unused room as objects, a long log would raise its own limit.
static std::uint64_t room_for_rows(std::uint64_t rows, std::uint64_t bytes) {
    constexpr std::uint64_t half_page = store_file::page_bytes / 2, other_columns = 32;
    auto size = std::min(bytes / rows, half_page);
    return bytes + rows * (other_columns + size * size / half_page);
}

/// Writes the row that is being filled. Later writes in the queue get a new row.
void store_file::end_row() {
    if (row_spans_.empty()) return;
    auto id = now_.next_row++;
    auto heads = encode_heads(id, row_spans_);
    auto sum = sum_of_log(id, now_ms_, heads, row_bytes_);
    use q(connection_->log_insert);
    q.bind(1, id).bind(2, now_ms_).bind(3, heads).bind(4, bytes_view(sum)).bind(5, row_bytes_);
    step(q);
    if (now_.first_row == id) now_.first_at_ms = now_ms_;
    now_.log_bytes += heads.size() + row_bytes_.size();
    for (auto& r : row_spans_) checkpoint_of(r.space).last = id;
    row_bytes_.clear();
    row_spans_.clear();
}

store_file::space_checkpoint& store_file::checkpoint_of(std::uint32_t space) {
    for (auto& s : now_.spaces)
        if (s.space == space) return s;
    return now_.spaces.emplace_back(space_checkpoint{space, 0, 0});
}

write_result store_file::apply(log_write const& w) {
    write_result result;
    auto& span = w.span;
    if (w.bytes.size() > log_write_bytes_max || span.space > name_number_max || span.last < span.first)
        return result.error = store_errc::too_large, result;
    if (!row_bytes_.empty() && row_bytes_.size() + w.bytes.size() > options_.thresholds.log_row_bytes) {
        rare_path<"file: a commit has several log rows">();
        end_row();
    }
    result.row = now_.next_row;
    result.offset = std::uint32_t(row_bytes_.size());
    row_bytes_ += w.bytes;
    auto last = row_spans_.empty() ? nullptr : &row_spans_.back();
    if (last && last->space == span.space && last->writer == span.writer && last->last + 1 == span.first)
        last->last = span.last;
    else
        row_spans_.push_back(span);
    return result;
}

std::uint64_t store_file::room_of_log() const {
    return room_for_rows(std::max<std::uint64_t>(1, now_.next_row - now_.first_row), now_.log_bytes);
}

/// Returns the size in bytes to which the log is cut. If a peer lacks entries of more than twice the size of all
/// objects, it gets the objects instead. So no peer needs a longer log.
std::uint64_t store_file::log_bytes_kept() {
    std::uint64_t const budget = std::min(options_.log_budget_bytes, reserve_.log_bytes_max(before_.log_bytes));
    std::uint64_t const least = std::max<std::uint64_t>(options_.thresholds.log_bytes_least, log_bytes_wanted);
    if (now_.log_bytes <= std::min(least, budget)) return budget;
    // SQLite compiles a pragma again for each use. So it is not asked while only the log grows.
    auto& c = *connection_;
    auto const changes = std::uint64_t(sqlite3_total_changes64(c.db)) - now_.next_row;
    if (c.object_changes != changes) {
        use all(c.all_pages), unused(c.free_pages);
        if (step(all) != SQLITE_ROW || step(unused) != SQLITE_ROW) return budget;
        auto const used = std::uint64_t(all.integer(0) - unused.integer(0)) * page_bytes;
        c.object_bytes = used - std::min(used, room_of_log());
        c.object_changes = changes;
    }
    return std::min(budget, std::max(least, 2 * c.object_bytes));
}

/// Cuts the oldest rows while the log is above its budget, or while they are too old. Never cuts above the checkpoint
/// row.
void store_file::cut(std::uint64_t budget_bytes, std::int64_t oldest_ms, std::size_t rows_max) {
    auto is_old = [&](std::uint64_t row, std::int64_t at_ms) { return at_ms < oldest_ms || row < first_row_wanted_; };
    has_more_to_cut_ = false;
    if (now_.first_row > now_.checkpoint_row) return;
    if (now_.log_bytes <= budget_bytes && !is_old(now_.first_row, now_.first_at_ms)) return;
    std::uint64_t bytes = now_.log_bytes, last = 0, next = now_.next_row;
    std::int64_t next_at_ms = now_ms_;
    int rc;
    {
        use q(connection_->log_oldest);
        q.bind(1, std::uint64_t(rows_max) + 1);
        for (std::size_t n = 0; (rc = step(q)) == SQLITE_ROW; ++n) {
            auto id = std::uint64_t(q.integer(0));
            bool may_go = id <= now_.checkpoint_row;
            bool goes = may_go && n < rows_max && (bytes > budget_bytes || is_old(id, q.integer(1)));
            if (!goes) {
                has_more_to_cut_ = may_go && bytes > budget_bytes;
                next = id;
                next_at_ms = q.integer(1);
                break;
            }
            last = id;
            bytes -= std::min(bytes, std::uint64_t(q.integer(2)));
        }
    }
    if (failed_) return;
    now_.first_row = next;
    now_.first_at_ms = next_at_ms;
    if (!last) return;
    now_.log_bytes = bytes;
    step(use(connection_->log_cut).bind(1, last));
}

commit_result store_file::cut_to_checkpoint(std::size_t rows_max) {
    begin(now_ms_, true);
    cut(0, INT64_MAX, rows_max);
    return commit();
}

void store_file::drop_log_rows(std::vector<std::uint64_t> const& rows) {
    if (rows.empty() || broken_) return;
    begin(now_ms_);
    for (auto id : rows)
        if (id <= now_.checkpoint_row) step(use(connection_->log_delete).bind(1, id));
    // The result is ignored. If the disk is full, the rows stay in the log and are found again later.
    commit();
}

write_result store_file::apply(checkpoint_write const& w) {
    end_row();
    write_result result;
    result.row = now_.next_row - 1;
    BOOST_ASSERT(w.checkpoint_row == checkpoint_write::all_queued || w.checkpoint_row <= result.row);
    auto checkpoint_row = std::min(w.checkpoint_row, result.row);
    if (w.space) {
        auto& of = checkpoint_of(w.space);
        if (w.refused != of.refused) return result.row = of.checkpoint_row, result;
        result.row = of.checkpoint_row = std::max(of.checkpoint_row, checkpoint_row);
    }
    for (auto& s : now_.spaces)
        if (!w.space) s.checkpoint_row = std::max(s.checkpoint_row, checkpoint_row); // a checkpoint row never goes down
    for (auto& s : now_.spaces) checkpoint_row = std::max(checkpoint_row, s.checkpoint_row);
    for (auto& s : now_.spaces)
        if (s.last > s.checkpoint_row) checkpoint_row = std::min(checkpoint_row, s.checkpoint_row);
    now_.checkpoint_row = std::max(now_.checkpoint_row, checkpoint_row);
    std::erase_if(now_.spaces,
                  [&](auto& s) { return !s.refused && std::max(s.last, s.checkpoint_row) <= now_.checkpoint_row; });
    put_checkpoint_row();
    return result;
}

void store_file::put_checkpoint_row() {
    encoder value;
    value.u64(now_.checkpoint_row);
    put_meta(meta_checkpoint, value.view());
}

} // namespace dunlin
