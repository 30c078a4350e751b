// Store file migrate: shows a file of an older format in the present one, until a commit has saved that.
//
// The opening runs the steps of lib/store/migrate/ in a transaction, and leaves it open. Reads see its changes, and the
// next batch commits it together with its own writes. So the file on the disk is either as it was or wholly migrated,
// it can be read while the disk is full, and a reader that commits nothing does not change it. After a rollback, the
// steps run again.
#include "store_file.hpp"
#include "store_migration.hpp"

namespace dunlin {

/// Returns SQLite's code. The changed pages must stay in memory, because the WAL may have no room for them.
int store_file::begin_migration() {
    if (stored_format_ == file_format) return SQLITE_OK;
    takes_long = true;
    int rc = connection_->run("PRAGMA cache_spill = OFF; BEGIN IMMEDIATE");
    if (!rc) rc = run_migration_steps(*connection_, stored_format_);
    if (rc) return checked(rc == SQLITE_ERROR ? SQLITE_CORRUPT : rc);
    // SQLite rolls a transaction back by itself after a read error. Later reads would then see the older format.
    auto const lost = [](void* self) { static_cast<store_file*>(self)->broken_ = store_errc::unknown_outcome; };
    sqlite3_rollback_hook(connection_->db, lost, this);
    return SQLITE_OK;
}

/// Returns true if the transaction of the migration is open. The caller must then end it.
bool store_file::take_migration() { return sqlite3_rollback_hook(connection_->db, nullptr, nullptr) != nullptr; }

void store_file::migration_committed() {
    if (std::exchange(stored_format_, file_format) != file_format) connection_->run("PRAGMA cache_spill = ON");
}

int store_file::outside_migration(std::function<int()> const& work) {
    if (!take_migration()) return work();
    if (int const rc = connection_->run("ROLLBACK")) return break_with(rc), rc;
    int const result = work();
    if (int const rc = begin_migration()) return break_with(rc), rc;
    return result;
}

} // namespace dunlin
