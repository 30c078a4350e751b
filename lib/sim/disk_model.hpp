// Disk model: holds the files of a simulated disk, knows which bytes are synced, and simulates a power cut. These are
// its operations:
//
//   write, truncate   change a file. Reads see the change at once, but it stays pending until the file is synced
//   sync              makes the pending changes of a file durable. With `folder`, it also makes all names durable
//   create, remove    add or remove a name. This becomes durable at the next sync of the folder
//   lose              drops the dirty pages, as a failed sync does. Reads still see them, but they never become durable
//   evict             removes a synced file from the cache. Reads then see only what is durable
//
// After a power cut, each 512-byte sector may have any content that it had since the last sync of the file, as with a
// real page cache. So writes are lost, reordered and torn in every combination. The file may have any size that it had
// since that sync. A name may refer to any file that it referred to since the last sync of the folder. With `noise`,
// sectors that were being written may contain random bytes.
//
// With one `recording`, a test can try a power cut at every possible moment. Apply its events one by one to a copy of
// its `start`, and call cut() after each event.
// State  The model keeps two copies of every file, and its pending changes. When there are pending_max such changes,
//        they all become durable.
#pragma once
#include "random.hpp"

#include <map>
#include <string>
#include <vector>

namespace dunlin::sim {

/// The files of a disk, all durable: a backup, or the result of a power cut.
struct image {
    std::map<std::string, std::string> files;
    bool operator==(image const&) const = default;
};

enum class disk_op : std::uint8_t { create, remove, write, truncate, sync, lose, mark, evict };

struct disk_event {
    disk_op what;
    bool folder = false;    ///< sync, remove: syncs the folder too
    std::size_t file = 0;   ///< number of the file; not used by mark
    std::uint64_t at = 0;   ///< write: offset; truncate: new size; mark: its number
    std::string bytes = {}; ///< write: the bytes; create, remove: the name
};

struct cut_style {
    enum class keep : std::uint8_t { any, only_sure, everything } what = keep::any;
    double noise = 0;        ///< probability that the bytes being written to a sector become random
    bool wide_noise = false; ///< the noise affects the whole sector, not only the bytes being written
};

class disk_model {
    struct change {
        std::uint64_t at;
        std::string bytes;
        bool truncates;
    };
    struct inode {
        std::string current, sure;
        std::vector<change> pending;
        bool is_counted = true; ///< in used_bytes()
    };

    std::vector<inode> inodes_;
    std::map<std::string, std::vector<std::size_t>, std::less<>>
        names_; ///< the files that a name led to since the folder was synced; the last one is the present file
    std::uint64_t used_ = 0;

    static void put(std::string& file, change const& c);
    std::string cut_file(inode const& n, generator& chance, cut_style style) const;
    void sure_names();
    void change_file(std::size_t file, change c);

public:
    static constexpr std::size_t none = std::size_t(-1), sector_bytes = 512, pending_max = 1 << 16;

    disk_model() = default;
    explicit disk_model(image const& start);

    std::size_t find(std::string_view name) const;
    std::size_t next_file() const { return inodes_.size(); }
    std::string const& read(std::size_t file) const { return inodes_[file].current; }
    bool is_synced(std::size_t file) const { return inodes_[file].pending.empty(); }
    /// The size of all files that have a name now, except for rings.
    std::uint64_t used_bytes() const { return used_; }

    void apply(disk_event const& e);
    void flip(std::size_t file, std::uint64_t bit);

    /// The files as reads see them now. They stay like this if the process is killed.
    image contents() const;
    image cut(generator& chance, cut_style style = {}) const;
};

struct recording {
    disk_model start;
    std::vector<disk_event> events;
};

} // namespace dunlin::sim
