// Store fork: leaves SQLite usable in a forked child, also for the files that the parent had open.
#pragma once
#include <functional>

namespace dunlin {

struct store_handle;

/// Makes each fork wait until no thread has SQLite's allocator or its list of files locked. Call it once, and before
/// parent_only::enable(), so that a child unlocks them before it closes files.
void guard_sqlite_in_forks();

/// For a parent_only. It closes the database and its WAL, and writes nothing. Closing only the descriptors is not
/// enough: SQLite remembers locks in memory, and would refuse the file in the child for ever.
std::function<void()> closer_of_files(store_handle const& open);

} // namespace dunlin
