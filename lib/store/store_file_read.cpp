// Store file read: reads objects and log rows, moves damaged rows to quarantine, and checkpoints the WAL.
#include "packed.hpp"
#include "row_places.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_format.hpp"
#include "store_indexes.hpp"
#include <algorithm>
#include <boost/assert.hpp>

namespace dunlin {

using use = store_statement::use;

object_state store_file::load(std::uint32_t space, std::uint32_t type, std::uint64_t hash, bytes_view key) {
    BOOST_ASSERT(connection_ && !in_batch_);
    auto window = window_of(space, hash);
    std::vector<object_copy> damaged;
    auto found = read_object(window, type, key, damaged);
    if (!damaged.empty() && forget_pages()) found = read_object(window, type, key, damaged);
    if (!damaged.empty()) quarantine(damaged);
    if (found.is == row_presence::absent && (!damaged.empty() || quarantined_.contains(window)))
        found.is = row_presence::damaged;
    return found;
}

/// Empties SQLite's page cache, which may hold a page that was read wrongly. Callers use this to read a row from the
/// disk again before they treat it as damaged. Returns false if the file is broken.
bool store_file::forget_pages() {
    if (broken_) return false;
    sqlite3_db_release_memory(connection_->db);
    return true;
}

row_places::ids store_file::appended_with(std::uint32_t space, std::uint32_t type, std::uint64_t hash) {
    return places_ ? places_->with_hash(space, type, hash) : row_places::ids();
}

std::uint64_t store_file::sum_of_row(std::int64_t h) {
    use q(connection_->object_name_at);
    return step_or_break(q.bind(1, h)) == SQLITE_ROW ? short_sum(q.blob(5)) : 0;
}

object_state store_file::read_object(std::int64_t window, std::uint32_t type, bytes_view key,
                                     std::vector<object_copy>& damaged) {
    damaged.clear();
    unsigned seen = 0;
    auto const search = [&](store_statement& rows, std::int64_t first) -> std::optional<object_state> {
        use q(rows);
        for (q.bind(1, first); !broken_ && break_unless_done(q.step()) == SQLITE_ROW;) {
            auto const row = object_of(q);
            if (!is_appended(row.h)) seen |= 1U << (row.h & 3);
            // A damaged row may be the wanted one even if its key differs, because the damage may be in the key.
            if (is_whole(row, q)) {
                if (row.type != type || row.key != key) continue;
                object_state found{row_presence::present,     row.upto, std::string(row.state), {},
                                   short_sum(row.stored_sum), row.h};
                if (read_parts(row, found)) {
                    found.deltas += row.tail;
                    return found;
                }
            }
            damaged.push_back(row.copy_at(type, hash_of(window)));
        }
        return std::nullopt;
    };
    for (auto const h : appended_with(space_of_row(window), type, hash_of(window)))
        if (auto found = search(connection_->object_at, h)) return std::move(*found);
    if (auto found = search(connection_->object_read, window)) return std::move(*found);
    if (damaged.empty() && !broken_) find_lost(window, type, seen, damaged, key);
    return {};
}

/// Finds rows that have a place, or are in the index on type, but were not found in the table. A flipped bit in a
/// rowid, or in an inner page of the B-tree, can hide a row of the table. The index is a second B-tree with the same
/// ids.
void store_file::find_lost(std::int64_t window, std::uint32_t type, unsigned seen, std::vector<object_copy>& damaged,
                           bytes_view key) {
    for (auto const h : appended_with(space_of_row(window), type, hash_of(window)))
        if (!sum_of_row(h)) damaged.push_back({h, type, std::string(key), {}, {}, hash_of(window)});
    use q(connection_->list_type);
    q.bind(1, window - 1).bind(2, window | 3).bind(3, type);
    int rc;
    while ((rc = step(q)) == SQLITE_ROW)
        if (!(seen >> (q.integer(0) & 3) & 1)) damaged.push_back({q.integer(0), type, std::string(key), {}, {}});
    if (rc != SQLITE_DONE && !in_batch_) break_with(rc);
}

/// Called if a window (the four ids for one hash) has rows, but none with the type and key of the object. A damaged row
/// there may be the object's row, with a flipped bit in its type or key. The caller moves such rows to quarantine.
/// Otherwise the object would get a second row, and a load could find the older one.
void store_file::find_unsound(std::int64_t window, std::uint32_t type, std::vector<object_copy>& damaged) {
    for (auto const h : appended_with(space_of_row(window), type, hash_of(window)))
        if (use at(connection_->object_at); step(at.bind(1, h)) == SQLITE_ROW && !is_whole(object_of(at), at))
            damaged.push_back(object_of(at).copy_at(type, hash_of(window)));
    use q(connection_->object_read);
    q.bind(1, window);
    while (step(q) == SQLITE_ROW)
        if (auto row = object_of(q); !is_whole(row, q)) damaged.push_back(row.copy());
}

/// Reads an object's state and later deltas from the table `part`, and unpacks the state. Returns false if a part is
/// missing or damaged, or if the file is broken.
bool store_file::read_parts(object_row const& row, object_state& into) {
    if (row.parts.empty()) return unpack(into.state);
    part_directory directory;
    if (!decode_directory(row.parts, directory)) return false;
    into.state.reserve(row.state.size() + directory.base_bytes());
    into.deltas.reserve(row.tail.size() + directory.delta_bytes());
    for (std::size_t x = 0; x < directory.parts.size(); ++x) {
        auto& part = directory.parts[x];
        use q(connection_->part_read);
        int rc = q.bind(1, part.id).step();
        if (rc == SQLITE_DONE) return false;
        if (rc != SQLITE_ROW) {
            break_with(rc);
            return false;
        }
        auto bytes = q.blob(2);
        if (bytes.size() != part.bytes || !same_sum(sum_of_part(part.id, row.h, bytes), q.blob(1))) return false;
        (x < directory.base_count ? into.state : into.deltas) += bytes;
    }
    return unpack(into.state);
}

index_answer store_file::read_index(index_read request) {
    BOOST_ASSERT(connection_ && !in_batch_);
    return indexes_->read(std::move(request));
}

std::map<index_id, std::optional<index_info>> store_file::take_index_news() {
    return indexes_ ? indexes_->take_news() : std::map<index_id, std::optional<index_info>>();
}

// ---- the log

static log_row log_row_of(use& q) {
    log_row row;
    row.row = std::uint64_t(q.integer(0));
    row.at_ms = q.integer(1);
    row.damaged = !decode_heads(row.row, q.blob(2), row.spans) ||
                  !is_sum_of_log(q.blob(3), row.row, row.at_ms, q.blob(2), q.blob(4));
    if (!row.damaged) row.bytes = q.blob(4);
    return row;
}

log_row store_file::read_row(std::uint64_t id) {
    BOOST_ASSERT(connection_ && !in_batch_);
    auto read = [&] {
        use q(connection_->log_read);
        int rc = q.bind(1, id).step();
        if (rc != SQLITE_ROW && rc != SQLITE_DONE) break_with(rc);
        return rc == SQLITE_ROW ? log_row_of(q) : log_row();
    };
    auto row = read();
    if (row.damaged && forget_pages()) row = read();
    if (row.damaged) drop_log_rows({id});
    return row;
}

std::vector<log_row> store_file::read_rows(std::uint64_t id, std::size_t bytes_max) {
    BOOST_ASSERT(connection_ && !in_batch_);
    std::vector<std::uint64_t> damaged;
    auto rows = read_log(id, bytes_max, damaged);
    if (!damaged.empty() && forget_pages()) rows = read_log(id, bytes_max, damaged);
    drop_log_rows(damaged);
    return rows;
}

std::vector<log_row> store_file::read_log(std::uint64_t id, std::size_t bytes_max,
                                          std::vector<std::uint64_t>& damaged) {
    std::vector<log_row> rows;
    damaged.clear();
    use q(connection_->log_range);
    q.bind(1, id);
    int rc;
    for (std::size_t bytes = 0; (rc = q.step()) == SQLITE_ROW;) {
        if (!rows.empty() && bytes + q.blob(4).size() > bytes_max) break;
        bytes += q.blob(4).size() + 64;
        rows.push_back(log_row_of(q));
        if (rows.back().damaged) damaged.push_back(rows.back().row);
    }
    if (rc != SQLITE_ROW && rc != SQLITE_DONE) break_with(rc);
    return rows;
}

// ---- quarantine

bool store_file::has_quarantined(std::uint32_t space, std::uint32_t type) const {
    return std::any_of(quarantined_.lower_bound(window_of(space, 0)),
                       quarantined_.upper_bound(window_of(space, hash_max)),
                       [&](auto const& marks) { return std::ranges::count(marks.second, type, &mark::type) > 0; });
}

/// True if the id of the row is damaged, and its object is in quarantine under the right id. Such a row is only
/// deleted. If the index has its id, the row belongs to an object of the same type and key in another space.
bool store_file::is_astray(object_copy const& row) {
    auto has_its_object = [&](auto const& window) {
        auto is_same = [&](mark const& m) { return m.type == row.type && m.key == row.key; };
        return window.first != (row.h & ~std::int64_t(3)) && std::ranges::any_of(window.second, is_same);
    };
    if (is_appended(row.h) || row.key.empty() || std::ranges::none_of(quarantined_, has_its_object)) return false;
    return step(use(connection_->list_type).bind(1, row.h - 1).bind(2, row.h).bind(3, row.type)) == SQLITE_DONE;
}

/// Moves rows to quarantine, in the open batch or in a transaction of its own. If that fails (disk full), the rows stay
/// where they are and are found again.
bool store_file::quarantine(std::vector<object_copy> const& rows) {
    if (broken_) return false; // the read that found these rows has also failed
    bool own = !in_batch_;
    if (own) begin(now_ms_);
    for (auto& row : rows) {
        bytes_view bytes = row.bytes;
        if (is_astray(row)) {
            erase_row(row.h, row.type, row.hash);
            continue;
        }
        if (bytes.size() > quarantine_bytes_max || quarantined_.size() >= quarantine_rows_max) bytes = {};
        auto& marks = quarantined_[row.window()];
        // A ghost is a row that is in the SQLite index, but not in the table.
        bool is_ghost = row.bytes.empty();
        index_is_wrong_ = index_is_wrong_ || is_ghost;
        auto is_known = [&](mark const& m) { return m.type == row.type && m.key == row.key; };
        if (is_ghost && !is_appended(row.h) && std::any_of(marks.begin(), marks.end(), is_known)) continue;
        use q(connection_->quarantine_put);
        q.bind(1, next_mark_)
            .bind(2, is_appended(row.h) ? row.window() : row.h)
            .bind(3, now_ms_)
            .bind(4, row.type)
            .bind(5, row.key)
            .bind(6, bytes);
        step(q);
        marks.push_back({next_mark_++, row.type, row.key});
        erase_parts(row.h, row.parts);
        // For a ghost, insert a temporary row, so that the erase below removes the entry in the index too.
        if (is_ghost && !row.key.empty()) put_object({row.h, row.type, row.key, 0, {}, {}, {}}, false, 0);
        indexes_->rows_lost(space_of_row(row.h), row.hash);
        erase_row(row.h, row.type, row.hash);
        quarantine_changed_ = true;
    }
    return !own || commit().outcome == commit_outcome::ok;
}

/// Called when an object gets a whole new state, or is erased. Deletes the object's rows from quarantine. If the object
/// had no row in the table, deletes all quarantined rows with its space and hash, because their types and keys may be
/// damaged.
void store_file::lift_quarantine(object_name const& object, bool existed) {
    if (quarantined_.empty()) return;
    auto it = quarantined_.find(window_of(object.space, object.hash));
    if (it == quarantined_.end()) return;
    std::erase_if(it->second, [&](mark const& m) {
        if (existed && (m.type != object.type || m.key != object.key)) return false;
        step(use(connection_->quarantine_erase).bind(1, m.id));
        return true;
    });
    quarantine_changed_ = true;
    if (it->second.empty()) quarantined_.erase(it);
}

// ---- the WAL

int store_file::wal_frames() const { return connection_ ? connection_->wal_frames : 0; }

[[maybe_unused]] static bool none_open(sqlite3* db) {
    for (sqlite3_stmt* s = nullptr; (s = sqlite3_next_stmt(db, s));)
        if (sqlite3_stmt_busy(s)) return false;
    return true;
}

int store_file::checkpoint_wal(int mode, int* frames, int* copied) {
    return outside_migration(
        [&] { return checked(sqlite3_wal_checkpoint_v2(connection_->db, nullptr, mode, frames, copied)); });
}

bool store_file::checkpoint() {
    BOOST_ASSERT(connection_ && !in_batch_);
    BOOST_ASSERT_MSG(none_open(connection_->db), "an open statement blocks every checkpoint");
    if (stored_format_ != file_format && !connection_->wal_frames) return true; // the migration need not run again
    int frames = 0, copied = 0;
    int rc = checkpoint_wal(SQLITE_CHECKPOINT_PASSIVE, &frames, &copied);
    note_content(); // even a checkpoint that hit a full disk may have changed the database file
    if ((rc & 0xFF) == SQLITE_FULL) return false;
    if (rc) {
        break_with(rc);
        return false;
    }
    connection_->wal_frames = frames - copied;
    // If confirmed frames are missing, the WAL is damaged: SQLite reads it only up to the first damaged frame.
    if (frames < sure_frames_) is_short_ = true;
    if (frames == copied) sure_frames_ = 0;
    return true;
}

bool store_file::checks_in_whole() {
    int frames = 0, copied = 0;
    int rc = checkpoint_wal(SQLITE_CHECKPOINT_PASSIVE, &frames, &copied);
    note_content();
    if (rc || frames != copied) return false;
    if (frames < 0) return true; // there is no WAL
    if (frames < sure_frames_) is_short_ = true;
    sure_frames_ = 0;
    return true;
}

/// After a checkpoint the frames are still in the WAL, and the next start replays them over the database. If a bit of
/// the WAL flips meanwhile, only the frames before that bit are replayed. Then the database has old pages beside new
/// ones, all with correct checksums. The first commit after a checkpoint restarts the WAL. So this function makes a
/// commit that changes nothing.
bool store_file::check_in() {
    if (!checkpoint()) return false;
    if (connection_->wal_frames) return true;
    begin(now_ms_);
    put_checkpoint_row();
    if (commit().outcome != commit_outcome::ok) return false; // the old frames may still be there
    connection_->wal_frames = 0;
    return true;
}

/// Truncates the WAL. It does not use a commit as check_in() does, because the commit could fail. Then the old frames
/// would stay in the WAL, although the checkpoint has set sure_frames_ to 0. If a bit in these frames flipped, the file
/// would go back to an older state unnoticed.
bool store_file::empty_wal() {
    auto sure = sure_frames_;
    if (!checkpoint()) return false;
    if (is_short_) return true;
    if (int rc = checkpoint_wal(SQLITE_CHECKPOINT_TRUNCATE, nullptr, nullptr)) {
        sure_frames_ = sure; // the truncation failed, so the WAL still has its frames
        break_with(rc);
        return false;
    }
    connection_->wal_frames = 0;
    return true;
}

std::string store_file::integrity_check() {
    store_statement statement;
    if (checked(statement.prepare(connection_->db, "PRAGMA integrity_check"))) return message_;
    use q(statement);
    std::string all;
    while (checked(q.step()) == SQLITE_ROW) all += (all.empty() ? "" : "\n") + std::string(q.blob(0));
    return all;
}

} // namespace dunlin
