// A simulated disk: an SQLite VFS in memory. It knows which writes were synced, and it fails as real disks do.
//
//   sim::disk disk("n1", seed);
//   sqlite3_open_v2("game.db", &db, flags, disk.vfs_name());
//
// A test can use these functions:
//
//   add(fault)       makes the n-th write, sync, truncate or read fail, once or from then on; see disk_fault
//   set_room         limits the bytes on the disk: a write beyond them returns SQLITE_FULL and writes nothing
//   flip_...         changes one bit on the disk, or only in the result of a read
//   cut_power_after  cuts the power while the node works: from the n-th change on, every call fails and changes nothing
//   lose_power       may lose or tear the changes that were not synced (disk_model::cut); open handles become invalid
//   leave            simulates a killed process: its handles become invalid, but the kernel keeps every byte
//   record           stores every change as an event, so that a test can try a power cut after each change
//
// A ring (lib/store/ring.hpp) is written without calls, and takes none of the room. leave() keeps all of it, and
// lose_power() any of its sectors.
//
// The disk does not sleep. It only adds up time: take_time() returns how long the calls of SQLite took since the last
// take_time(). The caller delays the completion of its job by this time.
//
// The seed decides all random numbers only if disk_registration makes one disk the default VFS. Otherwise SQLite seeds
// its own generator from the real default VFS, once in each process.
//
// A file can have only one connection. The VFS has no shared memory, so WAL mode needs locking_mode=EXCLUSIVE. Without
// this setting SQLite returns SQLITE_CANTOPEN. The disk must outlive its connections.
// Size     The disk keeps two copies of each file, and the writes that are not synced.
// Threads  Only one thread at a time may use it.
// Errors   It returns SQLite's error codes, and throws no exceptions.
#pragma once
#include "disk_model.hpp"

#include <chrono>
#include <memory>
#include <vector>

namespace dunlin::sim {

enum disk_call : std::uint8_t { on_write = 1, on_sync = 2, on_truncate = 4, on_read = 8 };

struct disk_fault {
    std::uint8_t calls = 0;     ///< which calls are counted: disk_call values, combined with |
    std::uint64_t at = 1;       ///< the n-th of these calls from now on fails; 1 is the next one
    bool for_ever = false;      ///< all later calls fail too
    std::uint64_t every = 0;    ///< each n-th later call fails too; 0: none
    bool full = false;          ///< return SQLITE_FULL, not the call's own I/O error
    bool quota = false;         ///< a failing write sets errno to EDQUOT ("quota exceeded"), not to EIO
    std::size_t part_bytes = 0; ///< a failing write still writes this many of its first bytes
    bool drops = false;         ///< a failing sync drops the dirty pages: reads see them, but they are never stored
    bool lies = false;          ///< the call reports success, but does nothing

    disk_fault() {}
    disk_fault(std::uint8_t what, std::uint64_t n) : calls(what), at(n) {}
    disk_fault& for_good() {
        for_ever = true;
        return *this;
    }
    disk_fault& again_every(std::uint64_t n) {
        every = n;
        return *this;
    }
    disk_fault& no_room() {
        full = true;
        return *this;
    }
    disk_fault& over_quota() {
        quota = true;
        return *this;
    }
    disk_fault& short_by_all_but(std::size_t bytes) {
        part_bytes = bytes;
        return *this;
    }
    disk_fault& dropping() {
        drops = true;
        return *this;
    }
    disk_fault& lying() {
        lies = true;
        return *this;
    }
};

struct disk_timing {
    std::chrono::nanoseconds read = std::chrono::microseconds(1);
    std::chrono::nanoseconds write = std::chrono::microseconds(2);
    std::chrono::nanoseconds per_kib = std::chrono::nanoseconds(500);
    std::chrono::nanoseconds sync = std::chrono::microseconds(100);
    std::chrono::nanoseconds sync_mean = std::chrono::nanoseconds(0); ///< mean of a random, exponential part of a sync
};

struct disk_counts {
    std::uint64_t reads = 0, writes = 0, syncs = 0, truncates = 0, written_bytes = 0;
    std::uint64_t changes = 0;    ///< calls of write, sync, truncate, create and remove, also those that failed
    std::uint64_t fired = 0;      ///< faults and bit flips that happened
    std::uint64_t weak_syncs = 0; ///< syncs that would not survive a power cut on macOS
};

class disk {
    friend struct disk_vfs;
    struct armed {
        disk_fault fault;
        std::uint64_t seen = 0;
    };
    struct registered;

    std::string name_;
    generator chance_;
    clock const* clock_;
    disk_model model_;
    std::unique_ptr<registered> vfs_;
    std::uint64_t generation_ = 1;
    recording* recording_ = nullptr;
    std::vector<armed> faults_;
    std::uint64_t room_bytes_ = std::uint64_t(-1), dies_at_ = 0, flip_at_read_ = 0;
    double read_flips_ = 0;
    std::chrono::nanoseconds spent_{};

    void change(disk_event e);
    disk_fault const* struck(disk_call call);

public:
    disk_timing timing;
    disk_counts counts;
    bool hangs = false; ///< while it is set, a node of a sim::cluster gets no answer from this disk

    /// If `time` is not null, SQLite reads the time from that clock. The clock must outlive the disk.
    disk(std::string name, std::uint64_t seed, clock const* time = nullptr);
    ~disk();
    disk(disk const&) = delete;

    char const* vfs_name() const;

    void add(disk_fault f) { faults_.push_back({f}); }
    void clear_faults();
    void set_room(std::uint64_t bytes) { room_bytes_ = bytes; }
    std::uint64_t used_bytes() const { return model_.used_bytes(); }
    void flip_at_rest(std::string_view file, std::uint64_t bit);
    /// Flips one bit in the result of the n-th read from now. set_read_flips() does so for each read, with the given
    /// probability.
    void flip_read(std::uint64_t n) { flip_at_read_ = counts.reads + n; }
    void set_read_flips(double probability) { read_flips_ = probability; }

    /// Cuts the power during a later change of the disk: with `changes` == 1, during the next one. That change and all
    /// later calls fail, until lose_power() or load() is called.
    void cut_power_after(std::uint64_t changes) { dies_at_ = counts.changes + changes; }
    bool dead() const { return dies_at_ && counts.changes >= dies_at_; }
    void lose_power(cut_style style = {}) { load(model_.cut(chance_, style)); }
    void leave() { ++generation_; }

    /// contents() copies the files as a process reads them now. cut() copies them as a power cut would leave them.
    image contents() const { return model_.contents(); }
    image cut(generator& chance, cut_style style = {}) const { return model_.cut(chance, style); }
    /// Replaces all files. Open handles become invalid. Faults that were added stay active.
    void load(image const& files);

    /// Records the present files and every later change, until record(nullptr) or load().
    void record(recording* into);
    /// Adds a number to the recorded events, for example to note that write 7 was confirmed.
    void mark(std::uint64_t n) { change({disk_op::mark, false, 0, n}); }

    std::chrono::nanoseconds take_time() { return std::exchange(spent_, std::chrono::nanoseconds(0)); }
};

/// While this object lives, the disk is SQLite's default VFS. SQLite's own random generator is seeded from the disk, so
/// equal seeds give equal simulations.
class disk_registration {
    void* before_;

public:
    explicit disk_registration(disk& d);
    ~disk_registration();
    disk_registration(disk_registration const&) = delete;
};

} // namespace dunlin::sim
