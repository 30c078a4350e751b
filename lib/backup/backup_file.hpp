// Backup file: writes and reads the file that holds a backup. Each part is the database file of a node, with a head and
// a checksum. Only a backup of sharded spaces has several parts (notation: crdt/bytes/codec.hpp):
//
//   backup := part, ...
//   part   := "dunlin-backup-1\n", u64 size, u64 time in ms since 1970, database, BLAKE2b-256 of the part so far
//           | "dunlin-backup-2\n", u64 size, u64 time, u64 length, shards, database, BLAKE2b-256
//   shards := u n, n x {bytes name, u count, u m, m x u shard}, zeros
//
// The head keeps every release from opening a backup as its data file, which would join the cluster that it is from.
// Threads  All functions wait for the disk, so do not call them on the executor of a node.
// Errors   They throw backup_failed. Its subject_of() names the file, and says what to do.
//
// Folder lib/backup/: the file that holds a backup. Read next: lib/backup/node_backup.cpp.
#pragma once
#include "../../net/system/crypto.hpp"
#include "database_check.hpp"
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>

namespace dunlin {

struct backup_shards {
    std::uint32_t count = 0;
    std::set<std::uint32_t> whole; // the shards that this part provides
    std::uint32_t copies = 0;      // the choice of an operator, for a restore. The head of a part does not store it
};
using backup_contents = std::map<std::string, backup_shards>; // by the name of the sharded space

struct backup_head {
    std::uint64_t bytes = 0; // of the database
    std::chrono::milliseconds made{};
    backup_contents sharded{};
};

/// Writes to PATH.partial, which gets its real name when it is complete, checked and on the disk. For the check, each
/// database is also written to the folder PATH.partial.d. The destructor deletes both.
class backup_writer {
public:
    backup_writer(std::string path, backup_head const& head);
    ~backup_writer();
    backup_writer(backup_writer const&) = delete;
    backup_writer& operator=(backup_writer const&) = delete;

    /// Adds the next bytes of the database.
    void add(bytes_view bytes);
    /// Throws if the database is damaged. `pulse` is called often, and may throw.
    database_report end_part(std::function<void()> const& pulse);
    /// A copy of the database, which the caller may use from end_part() until the next part begins.
    std::string copy() const { return folder_ + "/copy"; }
    void begin_next_part(backup_head const& head);
    /// A backup that is older than the cluster with this identity has data that the cluster may have lost. So it gets
    /// another name, and the result is a warning about that. Otherwise it is replaced, and the result is empty.
    std::string finish(std::uint64_t cluster_identity = 0);

private:
    std::string path_, partial_, folder_;
    std::string head_; // until it is written
    int file_ = -1;    // open while PATH.partial is ours
    int copy_ = -1;
    hasher<32> sum_;
    std::uint64_t missing_, unsynced_ = 0;

    void write(int file, bytes_view bytes);
    void begin_copy();
    void delete_copy();
};

/// True if the file begins like a backup.
bool is_backup(std::string const& path);
/// Passes each database to `take`, piece by piece, and then calls `ended`. Throws instead if its checksum is wrong.
/// Reads the next part if `ended` returns true. Returns the first head.
backup_head read_backup(std::string const& path, std::function<void(bytes_view, backup_head const&)> const& take,
                        std::function<bool(backup_head const&)> const& ended = {});

std::string contents_bytes(backup_contents const& all);
/// Nothing if the bytes are damaged.
std::optional<backup_contents> read_contents(bytes_view bytes);

} // namespace dunlin
