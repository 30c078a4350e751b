// Disk reserve: decides how much of a small or nearly full disk the store may use (docs/internals/disk.md).
//
// An erase needs room before it frees any: for the WAL, and for all writes that were queued before it. So the store
// calls the disk full while some room is left. It lends this reserve to the queue once erases can pay it back.
// Threads  It does no I/O. Only the steps of the store use it.
#pragma once
#include <cstdint>
#include <optional>

namespace dunlin {

/// All are bytes.
struct disk_usage {
    std::uint64_t free = 0;              // of the disk
    std::uint64_t database = 0, wal = 0; // the sizes of the two files
    std::uint64_t pages = 0;             // the size of the database after the next checkpoint of the WAL
    std::uint64_t used = 0;              // the pages that hold something

    std::uint64_t capacity() const { return free + database + wal; }
    std::uint64_t room() const { return capacity() > used ? capacity() - used : 0; }
};

class disk_reserve {
public:
    static constexpr std::uint64_t bytes_max = 256 << 20;
    static constexpr std::uint64_t plenty = 8 * bytes_max;   // with so much free, nothing is limited
    static constexpr std::uint64_t capacity_least = 4 << 20; // a smaller disk has no reserve
    static constexpr std::uint64_t no_limit = UINT64_MAX / 4;

    /// `usage` is empty if the disk has plenty of room, or does not say. `queued` is the size of the store's queue.
    void measured(std::optional<disk_usage> const& usage, std::uint64_t queued);
    /// The file has recorded this size of its reserve, or 0.
    void recorded(std::uint64_t bytes) { recorded_ = bytes; }
    bool wants_record() const { return bytes_ > recorded_ + recorded_ / 8; }
    bool applies() const { return bytes_ != 0; }
    std::uint64_t bytes() const { return bytes_; }
    bool is_near() const { return applies() && usage_.room() < 2 * bytes_; }

    /// True if a transaction may end with these values of disk_usage.
    bool allows(std::uint64_t pages, std::uint64_t used) const;
    /// Called while the queue is stuck. `erased` is the size of the objects that were erased since the last call.
    void lend(std::uint64_t erased, std::uint64_t queued);

    // ---- limits that shrink with the room
    std::uint64_t log_bytes_max(std::uint64_t log_bytes) const;
    std::uint64_t queue_bytes_max() const;
    std::uint64_t wal_bytes_max() const { return applies() ? (usage_.free + usage_.wal) / 4 : no_limit; }
    /// True if the file of the WAL takes room that the database will need.
    bool wants_wal_truncated() const;

private:
    disk_usage usage_;
    std::uint64_t bytes_ = 0, recorded_ = 0;
    std::uint64_t affordable_ = capacity_least / 8; // half of the most room that the file has had
    std::optional<std::uint64_t> kept_;             // the part that is not lent; none before the first measurement
    std::uint64_t credit_ = 0;                      // erased bytes for which nothing was lent yet
};

} // namespace dunlin
