// Index check: finds out whether a flipped bit in SQLite's index on `type` has hidden entries from a scan.
//
// An entry with a wrong type or id is out of order. A search that meets it can start too late, and a scan that meets it
// can end too early. Either way it lies right beside the entries that were read. So it is enough to check these two
// neighbours against the table.
#pragma once
#include "store_connection.hpp"

namespace dunlin {

/// Returns true if a scan of the ids above `h` starts at the right entry. A failed read gives false.
bool is_sound_before(store_connection& c, std::uint32_t type, std::int64_t h);
/// Returns true if a scan whose last id was `h` has missed no id up to `until`. A failed read gives false.
bool is_sound_after(store_connection& c, std::uint32_t type, std::int64_t h, std::int64_t until);

} // namespace dunlin
