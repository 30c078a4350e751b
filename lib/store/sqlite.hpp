// The one place that includes SQLite. Only the store and the simulated disk (lib/sim) include this file, and no public
// header does: so no type of SQLite shows in dunlin's interface.
#pragma once
#include <sqlite3.h>

namespace dunlin {
/// The operation of xFileControl by which a simulated disk does the work of drop_cached_wal() (wal_check.hpp).
constexpr int fcntl_drop_cached_wal = 0x64756E6C;
/// The one by which it tells its free room, as a std::uint64_t.
constexpr int fcntl_free_bytes = fcntl_drop_cached_wal + 1;
/// The one by which it reads or writes a mapping of the file (mapped_file.hpp), with a mapped_access.
constexpr int fcntl_mapped = fcntl_drop_cached_wal + 2;
struct mapped_access {
    sqlite3_uint64 at = 0, bytes = 0;
    char* into = nullptr; // one of the two is set
    char const* from = nullptr;
};
} // namespace dunlin
