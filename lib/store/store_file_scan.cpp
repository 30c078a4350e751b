// Store file scan: passes the contents of the file, except the objects, to a store_sink. Finds damaged rows.
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_format.hpp"
#include <algorithm>

namespace dunlin {

boost::system::error_code store_file::scan(store_sink& sink, store_summary& summary) {
    summary = {now_.checkpoint_row, now_.first_row, now_.next_row - 1, 0, 0, fresh_, is_short_, {}};
    heads_at_.clear();
    std::vector<std::uint64_t> dropped;
    if (scan_small_tables(sink, summary) && scan_old_log(sink, summary, dropped) && scan_new_log(sink, summary))
        drop_log_rows(dropped);
    if (broken_) return broken_;
    now_.log_bytes = summary.log_bytes;
    scanned_ = true;
    return {};
}

bool store_file::scan_small_tables(store_sink& sink, store_summary& summary) {
    auto damaged = [&](store_damage::place where, std::int64_t n) {
        ++summary.damaged_rows;
        sink.on_damage({where, std::uint64_t(n), {}});
    };
    auto rows = [&](char const* sql, auto&& each) {
        store_statement statement;
        int rc = statement.prepare(connection_->db, sql);
        store_statement::use q(statement);
        while (!rc && (rc = q.step()) == SQLITE_ROW) {
            each(q);
            rc = 0;
        }
        if (rc != SQLITE_DONE) break_with(rc);
        return rc == SQLITE_DONE;
    };
    return rows("SELECT k, sum, bytes FROM name",
                [&](store_statement::use& q) {
                    auto k = std::uint64_t(q.integer(0));
                    bool known =
                        k >> 32 >= 1 && k >> 32 <= 3 && std::uint32_t(k) <= greatest_number(name_kind(k >> 32));
                    if (!known || !same_sum(sum_of_name(k, q.blob(2)), q.blob(1)))
                        return damaged(store_damage::place::name, q.integer(0));
                    sink.on_name(name_kind(k >> 32), std::uint32_t(k), q.blob(2));
                }) &&
           rows("SELECT k, sum, v FROM meta",
                [&](store_statement::use& q) {
                    auto k = std::uint64_t(q.integer(0));
                    // A damaged census only differs from the rows, which are then counted again.
                    if (decoder in(q.blob(2)); k == meta_census) return void(now_.census.kept = {in.i(), in.u64()});
                    if (!same_sum(sum_of_meta(k, q.blob(2)), q.blob(1)))
                        return damaged(store_damage::place::meta, q.integer(0));
                    if (k != meta_checkpoint) sink.on_meta(std::uint32_t(k), q.blob(2));
                }) &&
           rows("SELECT n, at, sum, vector, heads FROM space", [&](store_statement::use& q) {
               auto n = std::uint64_t(q.integer(0)), at = std::uint64_t(q.integer(1));
               if (!same_sum(sum_of_space(n, at, q.blob(3), q.blob(4)), q.blob(2)))
                   return damaged(store_damage::place::space, q.integer(0));
               heads_at_[std::uint32_t(n)] = at;
               sink.on_space(std::uint32_t(n), at, q.blob(3), q.blob(4));
           });
}

/// Returns true if a log row at or below the checkpoint row is newer than the stored heads of one of its spaces.
/// Normally the stored heads include all these rows. But release 0.1 raised the checkpoint row even if the heads were
/// too long to be written. In such a file, only the log rows record the latest entries. No migration can mend that,
/// because only an open space can compute heads.
bool store_file::is_newer_than_its_heads(std::uint64_t row, std::vector<entry_span> const& spans) const {
    return std::any_of(spans.begin(), spans.end(), [&](entry_span const& r) {
        auto it = heads_at_.find(r.space);
        return it != heads_at_.end() && it->second < row;
    });
}

/// Calls f(statement, id) for each row of a query whose parameter is the checkpoint row.
template <class F> bool store_file::each_log_row(char const* sql, F f) {
    store_statement statement;
    int rc = statement.prepare(connection_->db, sql);
    store_statement::use q(statement);
    q.bind(1, now_.checkpoint_row);
    while (!rc && (rc = q.step()) == SQLITE_ROW) {
        auto id = std::uint64_t(q.integer(0));
        if (now_.first_row == id) now_.first_at_ms = q.integer(1);
        f(q, id);
        rc = 0;
    }
    if (rc != SQLITE_DONE) break_with(rc);
    return rc == SQLITE_DONE;
}

/// Reads the column `heads` of the log rows up to the checkpoint row. If a row is newer than the stored heads of its
/// spaces, reads its bytes too. Damaged rows are added to `dropped`: only peers could need them, and peers can get the
/// state instead.
bool store_file::scan_old_log(store_sink& sink, store_summary& summary, std::vector<std::uint64_t>& dropped) {
    std::vector<entry_span> spans;
    std::uint32_t last_writer = 0;
    std::vector<std::uint64_t> first_rows; // the first log row of each new writer
    bool mends_heads = false;
    auto read = [&](store_statement::use& q, std::uint64_t id) {
        summary.log_bytes += q.blob(2).size() + std::uint64_t(q.integer(3));
        if (!decode_heads(id, q.blob(2), spans)) {
            ++summary.damaged_rows;
            sink.on_damage({store_damage::place::log_heads, id, {}});
            return dropped.push_back(id);
        }
        for (auto& span : spans) {
            if (span.writer > last_writer) first_rows.push_back(id);
            last_writer = std::max(last_writer, span.writer);
        }
        sink.on_log_heads(id, spans, std::size_t(q.integer(3)));
        if (!is_newer_than_its_heads(id, spans)) return;
        mends_heads = true;
        if (auto row = read_row(id); row.row && !row.damaged) sink.on_log_row(id, spans, row.bytes);
    };
    bool ok = each_log_row("SELECT id, at, heads, length(bytes) FROM log WHERE id <= ? ORDER BY id", read);
    bool has_too_many = first_rows.size() > log_writers_max && !mends_heads;
    first_row_wanted_ = has_too_many ? first_rows[first_rows.size() - log_writers_max] : 0;
    return ok;
}

/// Reads the log rows above the checkpoint row. A damaged row is reported, but not deleted. If its column `heads`
/// cannot be read, its id may be wrong too. Then it is reported as a gap after the previous readable row.
bool store_file::scan_new_log(store_sink& sink, store_summary& summary) {
    auto damaged = [&](store_damage::place where, std::uint64_t row, std::vector<entry_span> const& of = {}) {
        ++summary.damaged_rows;
        sink.on_damage({where, row, of});
    };
    std::vector<entry_span> spans;
    std::uint64_t expected = now_.checkpoint_row + 1;
    bool unreadable = false; // true if the latest row that was read has a damaged `heads` column
    auto read = [&](store_statement::use& q, std::uint64_t id) {
        summary.log_bytes += q.blob(2).size() + q.blob(3).size();
        if (!decode_heads(id, q.blob(2), spans)) return void(unreadable = true);
        if (expected < id) damaged(store_damage::place::log_heads, id - 1);
        expected = id + 1;
        unreadable = false;
        if (!is_sum_of_log(q.blob(4), id, q.integer(1), q.blob(2), q.blob(3)))
            return damaged(store_damage::place::log_bytes, id, spans);
        for (auto& r : spans) checkpoint_of(r.space).last = id;
        sink.on_log_heads(id, spans, q.blob(3).size());
        sink.on_log_row(id, spans, q.blob(3));
    };
    bool ok = each_log_row("SELECT id, at, heads, bytes, sum FROM log WHERE id > ? ORDER BY id", read);
    now_.next_row = std::max(now_.next_row, expected + (unreadable ? 1 : 0));
    summary.last_row = now_.next_row - 1;
    if (ok && unreadable) damaged(store_damage::place::log_heads, summary.last_row);
    return ok;
}

} // namespace dunlin
