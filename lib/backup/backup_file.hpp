// Backup file: writes and reads the file that holds a backup. It is the database file of a node, with a head and a
// checksum (notation: crdt/bytes/codec.hpp):
//
//   backup := "dunlin-backup-1\n", u64 size, u64 time in ms since 1970, database, BLAKE2b-256 of all before
//
// The head keeps every release from opening a backup as its data file, which would join the cluster that it is from.
// Threads  All functions wait for the disk, so do not call them on the executor of a node.
// Errors   They throw backup_failed. Its subject_of() names the file, and says what to do.
//
// Folder lib/backup/: the file that holds a backup. Read next: lib/node/node_backup.cpp.
#pragma once
#include "../../net/system/crypto.hpp"
#include <chrono>
#include <functional>

namespace dunlin {

struct backup_head {
    std::uint64_t bytes = 0; // of the database
    std::chrono::milliseconds made{};
};

/// Writes to PATH.partial, which gets its real name when it is complete and on the disk. The destructor deletes it.
class backup_writer {
public:
    backup_writer(std::string path, backup_head const& head);
    ~backup_writer();
    backup_writer(backup_writer const&) = delete;
    backup_writer& operator=(backup_writer const&) = delete;

    /// Adds the next bytes of the database.
    void add(bytes_view bytes);
    void finish();

private:
    std::string path_, partial_;
    std::string head_; // until it is written
    int file_ = -1;    // open while PATH.partial is ours
    hasher<32> sum_;
    std::uint64_t missing_, unsynced_ = 0;

    void write(bytes_view bytes);
};

/// True if the file begins like a backup.
bool is_backup(std::string const& path);
/// Passes the database to `take`, piece by piece. Throws at the end if the checksum is wrong.
backup_head read_backup(std::string const& path, std::function<void(bytes_view, backup_head const&)> const& take);

} // namespace dunlin
