// Store file whole: reads the database file as bytes for a backup, and writes it anew for a purge.
#include "../../crdt/type/table.hpp"
#include "row_places.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_indexes.hpp"
#include "wal_check.hpp"
#include <boost/assert.hpp>

namespace dunlin {

namespace {
/// SQLite's own handle. Opening and closing the file a second time would drop its locks.
sqlite3_file* database_file(sqlite3* db, int which = SQLITE_FCNTL_FILE_POINTER) {
    sqlite3_file* file = nullptr;
    sqlite3_file_control(db, "main", which, &file);
    return file;
}
} // namespace

std::optional<store_snapshot> store_file::snapshot() {
    bool const is_copied = checkpoint() && !wal_frames();
    if (is_copied) check_in(); // if its commit finds no room, the database file is complete all the same
    if (broken_) return std::nullopt;
    auto* const file = database_file(connection_->db);
    sqlite3_int64 size = 0;
    if (int const rc = file->pMethods->xFileSize(file, &size)) return break_with(rc), std::nullopt;
    store_snapshot made{std::uint64_t(size), version_};
    if (!is_copied && !add_wal(connection_->db, std::uint64_t(sure_frames_), made)) return std::nullopt;
    return made;
}

/// Some VFS read at most one page at a time.
bool store_file::read_bytes(store_snapshot const& of, std::uint64_t offset, std::string& into) const {
    std::string page(page_bytes, '\0');
    for (std::size_t at = 0; at < into.size();) {
        auto const skipped = (offset + at) % page_bytes, start = offset + at - skipped;
        auto const newer = of.in_wal.find(start);
        bool const is_in_wal = newer != of.in_wal.end();
        auto* const file =
            database_file(connection_->db, is_in_wal ? SQLITE_FCNTL_JOURNAL_POINTER : SQLITE_FCNTL_FILE_POINTER);
        // SQLite does not write a new page that was freed in the same transaction. It reads as zeros.
        int const rc = file->pMethods->xRead(file, page.data(), int(page_bytes),
                                             sqlite3_int64(is_in_wal ? newer->second.offset : start));
        if (rc && (rc != SQLITE_IOERR_SHORT_READ || of.in_wal.empty())) return false;
        if (is_in_wal && hash_bytes(page) != newer->second.hash) return false;
        at += page.copy(into.data() + at, into.size() - at, skipped);
    }
    return true;
}

boost::system::error_code store_file::scrub(std::uint64_t row) {
    BOOST_ASSERT(connection_ && !in_batch_);
    if (row > now_.checkpoint_row) return store_errc::busy; // the file was opened again, and has lost a checkpoint
    takes_long = true;
    first_row_wanted_ = std::max(first_row_wanted_, row + 1);
    begin(now_ms_);
    cut(options_.log_budget_bytes, INT64_MIN, std::size_t(row + 1));
    run("UPDATE quarantine SET bytes = x''");
    indexes_->scrub();
    if (places_) places_->table().scrub();
    if (auto const done = commit(); done.error) return done.error;
    if (reserve_.applies() && !empty_wal()) return broken_ ? broken_ : make_error_code(store_errc::disk_full);

    // VACUUM builds a temporary database of the same size, which may not fit into memory.
    connection_->log_frames = 0;
    int rc = checked(connection_->run("PRAGMA temp_store = FILE"));
    if (!rc) rc = checked(connection_->run("VACUUM"));
    if (!rc && connection_->log_frames) sure_frames_ = connection_->log_frames;
    bool const is_full = (rc & 0xFF) == SQLITE_FULL;
    bool const has_no_folder = (rc & 0xFF) == SQLITE_CANTOPEN || rc == SQLITE_IOERR_GETTEMPPATH;
    if (rc && (!(is_full || has_no_folder) || !sqlite3_get_autocommit(connection_->db))) return break_with(rc);
    if (int const failed = checked(connection_->run("PRAGMA temp_store = MEMORY"))) return break_with(failed);
    if (!empty_wal()) return broken_ ? broken_ : make_error_code(store_errc::disk_full);
    if (rc) return is_full ? store_errc::disk_full : store_errc::unwritable;
    // The sync of this commit also makes the truncation of the WAL last.
    return check_in() || broken_ ? broken_ : make_error_code(store_errc::disk_full);
}

} // namespace dunlin
