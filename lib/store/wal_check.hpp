// WAL check: prevents and detects a database that mixes old and new pages.
//
// A checkpoint copies the frames of the WAL into the database. But the frames stay in the WAL until later commits
// overwrite them. At the next start SQLite replays them, up to the first damaged frame. So if a bit of the WAL has
// flipped meanwhile, old pages hide newer pages of the database, although each page has a correct checksum.
//
// This check compares the database with the frames that SQLite does not replay. If the database contains the page of
// such a frame, then a checkpoint has copied that frame, and old and new pages are mixed.
//
// Format  SQLite describes the WAL at https://www.sqlite.org/fileformat2.html#walformat
#pragma once
#include "sqlite.hpp"
#include "store_rows.hpp"

namespace dunlin {

/// Syncs the WAL and drops it from the kernel's cache. Call it before the first read of a file. Returns SQLite's code.
///
/// After a failed sync, Linux keeps the pages in its cache but never writes them, even if another process opens the
/// file. SQLite would take such frames for a commit. It would copy them into the database, or append confirmed commits
/// behind them. A power cut would then damage the database, or lose these commits.
int drop_cached_wal(sqlite3* database);

/// Returns true if the database mixes old and new pages. It reads the whole WAL. Call it after the first read of a
/// file, and before its first commit. Use it only if every commit was synced. Otherwise the effect of a power cut looks
/// like a flipped bit.
bool mixes_pages(sqlite3* database);

/// Checks that SQLite has replayed every sound commit of the WAL. Call it after the first read of a file, and before
/// its first commit. Returns SQLite's code: SQLITE_IOERR_DATA if frames are missing.
///
/// SQLite takes a frame that was read wrongly for the end of the WAL, and its next commit overwrites the later ones. So
/// the WAL is read a second time. Only a checkpoint tells how many frames SQLite has, so this function makes one.
int check_replay(sqlite3* database);

/// Adds the commits in the first `frames` frames of the WAL to a snapshot of the database file; 0 stands for all sound
/// commits. Returns false if they cannot be read.
bool add_wal(sqlite3* database, std::uint64_t frames, store_snapshot& to);

} // namespace dunlin
