// Store migration: all that lib/store/ uses of older file formats. lib/store/migrate/ defines it.
// Private to lib/store/.
#pragma once
#include "store_connection.hpp"

namespace dunlin {

/// Brings a file from an older format to file_format, inside the running transaction. Returns SQLite's code, which is
/// SQLITE_ERROR if the definition of a table is damaged.
int run_migration_steps(store_connection& file, std::int64_t format);

/// The checksum of the log rows that were written before format 5. They stay until the log is cut, because it would
/// take too long to write a whole log again.
row_sum long_sum_of_log(std::uint64_t row, std::int64_t at_ms, bytes_view heads, bytes_view bytes);

} // namespace dunlin
