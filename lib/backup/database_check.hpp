// Database check: reads all pages and rows of the database in a backup. The checksum of the backup does not show damage
// that the data file had before.
// Threads  It waits for the disk, so do not call it on the executor of a node.
#pragma once
#include <chrono>
#include <functional>
#include <string>

namespace dunlin {

struct database_report {
    std::string damage;                      // the first that was found; empty if there is none
    std::chrono::milliseconds last_change{}; // when the node last saved a change of the program; 0: not in its log
};

/// `copy` is a private copy, because the check may write to it. `pulse` is called often, and may throw to end it.
/// Throws newer_file for the file of a later release, which is not damaged.
database_report check_database(std::string const& copy, std::function<void()> const& pulse);

} // namespace dunlin
