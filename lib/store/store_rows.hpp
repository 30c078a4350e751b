// Store rows: plain structs for the writes to the store and for its answers. The store keeps bytes, and knows nothing
// about CRDTs.
//
// All writes go through one queue, first in first out. Recovery relies on their order. An entry (log_write) is queued
// before every state that contains it, and after every state that does not.
//
// With each state, the file stores `upto`: the last log row that was queued before the state. So the state holds all
// entries of the rows up to `upto`, and none of later rows. After a crash, only the later rows are replayed.
//
// Spaces, types and writers appear as small numbers (store_names.hpp). These numbers are persistent, but have no
// meaning outside one file.
//
// Bounds  A log write or a meta row may have 64 MiB, a state or a space row 512 MiB, and a key 4 KiB. Larger writes are
//         refused with too_large.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include "../../crdt/bytes/inline_bytes.hpp"
#include "../../net/system/crypto.hpp"
#include "../tuning/thresholds.hpp"
#include "index_rows.hpp"
#include <array>
#include <boost/system/error_code.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace dunlin {

constexpr std::uint64_t hash_bits = 41;
constexpr std::uint64_t hash_max = (std::uint64_t(1) << hash_bits) - 1;
constexpr std::size_t log_write_bytes_max = std::size_t(64) << 20;
constexpr std::size_t state_bytes_max = std::size_t(512) << 20; // of an object, or of a space's heads
constexpr std::size_t key_bytes_max = 4096;

/// The hash that orders objects in listings and in reconciliation. It is the same on all nodes: the upper 41 bits of
/// BLAKE2b-64 of (type name, 0, key).
inline std::uint64_t object_hash(bytes_view type_name, bytes_view key) {
    hasher<8> h;
    h.update(type_name);
    h.update(bytes_view("\0", 1));
    h.update(key);
    std::uint64_t n = 0;
    for (auto b : h.finish()) n = n << 8 | b;
    return n >> (64 - hash_bits);
}

/// Identifies an object and its row.
struct object_name {
    std::uint32_t space = 0;
    std::uint32_t type = 0;
    std::uint64_t hash = 0; // object_hash(type name, key)
    std::string key;
    bool is_new = false; // set by the store: no row has this hash, so the search for an old row is skipped
};

/// Entries first..last of one writer in one space.
struct entry_span {
    std::uint32_t space = 0;
    std::uint32_t writer = 0;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    bool operator==(entry_span const&) const = default;
};

constexpr std::uint32_t name_number_max = (1u << 20) - 1;
enum class name_kind : std::uint8_t { space = 1, type = 2, writer = 3 };
/// The greatest number that a name can get. Writers have a higher limit, because each start of a node needs a new one.
constexpr std::uint32_t greatest_number(name_kind kind) {
    return kind == name_kind::writer ? 0xFFFF'FFFE : name_number_max;
}

// ---- what can be written

/// A series of entries, encoded as it is sent to peers. The store puts consecutive series into one log row.
struct log_write {
    entry_span span;
    inline_bytes<112> bytes;
};
/// The whole state of an object. It replaces what was stored, and ends the quarantine of the object.
struct state_write {
    object_name object;
    std::string state;
    std::int64_t ends_ms = 0; // the earliest deadline in the object; 0: none
    row_terms terms{};
};
/// Deltas that are appended to the stored state, in log order. The reader gets all deltas of an object in one string,
/// so each delta must tell where it ends.
struct delta_write {
    object_name object;
    std::string deltas;
    std::uint64_t upto = 0;   // the last log row that the deltas include; 0: all rows that were queued before
    std::int64_t ends_ms = 0; // a deadline; the row keeps the earlier of this and its stored one. 0: none
    row_terms terms{};
};
/// Deletes the row of an object that has become empty. The entries that emptied it must be queued first. With type 0,
/// the write instead deletes the quarantined rows with this hash. The caller does this when the space has recovered all
/// its damaged objects.
struct erase_write {
    object_name object;
    row_terms terms{}; // only its version counts
};
/// The heads of a space, which include all entries that were queued before this write. Despite its name, `vector` holds
/// the progress of a join (lib/space/core/state/join_progress.hpp).
struct space_write {
    std::uint32_t space = 0;
    std::string vector;
    std::string heads;
    bool is_ahead_of_log = false; // the heads have more than the entries give, such as a joined state
};
struct name_write {
    name_kind kind{};
    std::uint32_t number = 0;
    std::string bytes; // the name; if empty, the write erases the name's row
};
/// A small value that the caller stores under a key of its choice. Keys below 16 are reserved for the store.
struct meta_write {
    std::uint32_t key = 16;
    std::string value;
    bool may_lag = false; // after a crash, the file may have later entries without it (ring.hpp)
};
/// Declares that the stored states of a space include all its entries up to the log row `checkpoint_row`, and that its
/// heads are stored. The file's checkpoint row is the lowest of these rows, not counting spaces that have no later
/// entries. It only rises, and the log is never cut above it. The store counts the writes of each space that it has
/// refused. If `refused` differs from that count, the caller has missed a refusal, and this write is ignored.
struct checkpoint_write {
    static constexpr std::uint64_t all_queued = ~std::uint64_t(0);
    std::uint64_t checkpoint_row = 0;
    std::uint32_t space = 0;   // the space to which this write applies; 0: all spaces
    std::uint32_t refused = 0; // how many refusals of this space's writes the caller has seen since open()
};
/// Deletes some rows of a space that was dropped. Repeat it while the result has_more. The last one also deletes the
/// heads of the space, and these keys of the table `meta`. From the first one on, the log is not kept for the space.
struct clear_write {
    std::uint32_t space = 0;
    std::vector<std::uint32_t> meta_keys;
};

using store_write = std::variant<log_write, state_write, delta_write, erase_write, space_write, name_write, meta_write,
                                 checkpoint_write, clear_write, index_write, terms_write>;

/// The result of a write whose batch was committed.
struct write_result {
    /// If this is too_large, no_slot or object_damaged, the store has left out this write and committed the others.
    /// It also leaves out an index_write or a terms_write, with disk_full, if they would hold up the others.
    boost::system::error_code error;
    /// For a log_write, the log row that holds it. For other writes, the last log row that the written data includes.
    std::uint64_t row = 0;
    /// For a log_write, the position in the log row at which its bytes begin.
    std::uint32_t offset = 0;
    /// Set for a delta_write to an existing row if its deltas exceed 4 KiB and half the size of the state. The
    /// caller should then write the whole state.
    bool wants_fold = false;
    /// Set for a clear_write if the space may have more rows.
    bool has_more = false;
};

// ---- what can be read

/// `damaged` differs from `absent`: the row failed its checksum and is in quarantine. The state of the object is
/// unknown on this node until the next state_write.
enum class row_presence : std::uint8_t { absent, present, damaged };

struct object_state {
    row_presence is = row_presence::absent;
    std::uint64_t upto = 0;
    std::string state;     // empty if only deltas were ever stored
    std::string deltas;    // to be applied after state, in order
    std::uint64_t sum = 0; // a part of the checksum of the row
    std::int64_t id = 0;   // of the row
};

/// The keys that begin with `prefix`, and come after the key `after`.
struct key_range {
    std::string prefix, after;

    std::string least() const { return after.empty() ? prefix : std::max(prefix, after + '\0'); }
    bool contains(bytes_view key) const { return key.starts_with(prefix) && key > after; }
};

struct list_query {
    std::uint32_t space = 0;
    std::uint32_t type = 0;  // the type to list; 0: all types
    std::int64_t after = -1; // greatest hash of the previous page
    std::size_t count_max = 256;
    std::size_t bytes_max = 1 << 20; // limit for keys and states together; a single object may exceed the limit
    bool states = false;
    /// If set, the rows of `type` come in the order of their keys. Its damaged rows follow them, whatever their keys.
    std::optional<key_range> by_key{};
    std::uint64_t until = hash_max; // the listing ends with this hash
};
struct list_item {
    std::uint32_t type = 0; // 0 and no key: a damaged row whose type and key cannot be read
    std::uint64_t hash = 0;
    std::string key;
    object_state object; // its state and deltas are filled in only if list_query::states is set
};
/// One page of objects, in hash order. A page never ends between two objects with the same hash, so a hash is enough as
/// a cursor.
struct list_page {
    std::vector<list_item> items;
    std::size_t bytes = 0; // total size of the keys and states
    bool end = false;
    std::uint64_t version = 0; // rises with each write of any row
};

/// Applies the patches, and then reads the index. No write that is queued later overtakes it.
struct index_read {
    struct terms_page { // the terms of the objects with hashes above `after`
        std::int64_t after;
        std::size_t objects_max;
    };
    struct stale_page { // the stale rows with hashes above `after`
        std::int64_t after;
        std::size_t objects_max;
    };
    struct audit { // compares the tables of the index with each other, and looks for objects without a row
        bool begins;
        std::size_t rows_max; // of this step
    };

    index_id index;
    std::variant<std::monostate, index_range, terms_page, stale_page, audit> wants{};
    std::string type_name{};
    std::int64_t now_ms = 0;
    std::vector<index_patch> patches{};
    bool replaces_patches = false;
    std::size_t doubtful_bytes_max = SIZE_MAX; // for the patches of objects whose stored terms cannot be used
};
struct index_answer {
    enum class status : std::uint8_t {
        done,
        unfinished,    // the audit needs another step
        missing,       // there is no such index, or it is not built
        damaged,       // a checksum is wrong, or the audit has failed
        needs_patches, // the store has none; send all with replaces_patches
        needs_objects, // send patches for `keys`, whose stored terms cannot be used, and ask again
        too_many       // doubtful_bytes_max is exceeded
    };
    status is = status::done;
    std::vector<std::string> keys{};
    index_page page{};                   // `exact` is set for a terms_page too
    std::vector<index_patch> terms{};    // of a terms_page
    list_page stale{};                   // of a stale_page
    std::int64_t last = 0;               // the page covers the hashes up to this one
    std::int64_t next_end_ms = never_ms; // then the answer may change by itself
    std::size_t work = 0;                // how many rows were read
};

/// A position in the list of objects sorted by deadline: the deadline and the row id. The deadline in a row is only a
/// hint: load the object to be sure.
struct due_place {
    std::int64_t ends_ms = 0, h = 0;
};
struct due_query {
    std::uint32_t space = 0;
    std::int64_t before_ms = 0;
    due_place after; // the place of the last item of the previous page
    std::size_t count_max = 64;
};
struct due_item {
    due_place at;
    std::uint32_t type = 0;
    std::string key;
    std::uint64_t hash = 0;
};

/// Where the WAL has the content of a page.
struct wal_page {
    std::uint64_t offset = 0, hash = 0;
};

/// The database file at one moment. While this object exists, the store leaves that file alone, and the WAL grows.
struct store_snapshot {
    std::uint64_t bytes = 0;
    std::uint64_t version = 0; // see store_file::version()
    /// The pages that a full disk has kept out of the database file, by their offset in it.
    std::map<std::uint64_t, wal_page> in_wal{};
    bool is_of_full_disk = false; // then the store does not give it up to make room
};

struct log_row {
    std::uint64_t row = 0;
    std::int64_t at_ms = 0; // wall clock of the commit
    bool damaged = false;
    std::vector<entry_span> spans; // in the order of the series in `bytes`; contiguous series share one span
    std::string bytes;
};

// ---- what a scan reports at start

struct store_damage {
    enum class place : std::uint8_t { name, meta, space, log_heads, log_bytes } where{};
    std::uint64_t number = 0;      // id of the row in its table
    std::vector<entry_span> spans; // the entries of a damaged log row, if its heads are readable
};

/// Receives the contents of the file at start: names, meta, spaces, then the log by ascending row. The storage thread
/// calls the sink. Until open() is answered, no other thread may use the data that the sink writes. Views are valid
/// only during the call.
class store_sink {
public:
    virtual ~store_sink() = default;
    virtual void on_name(name_kind, std::uint32_t /*number*/, bytes_view) {}
    virtual void on_meta(std::uint32_t /*key*/, bytes_view) {}
    /// `vector` and `heads` are as of log row `at`. Later rows add to them.
    virtual void on_space(std::uint32_t /*space*/, std::uint64_t /*at*/, bytes_view /*vector*/, bytes_view /*heads*/) {}
    /// Called for each log row that can be sent to peers, with the ranges of entries in it. For rows up to the
    /// checkpoint row, the checksum of the entries has not been verified yet.
    virtual void on_log_heads(std::uint64_t /*row*/, std::vector<entry_span> const&, std::size_t /*bytes*/) {}
    /// Called after on_log_heads for rows that may have to be replayed: those above the checkpoint row, and those that
    /// are newer than the stored heads of one of their spaces.
    virtual void on_log_row(std::uint64_t /*row*/, std::vector<entry_span> const&, bytes_view) {}
    virtual void on_damage(store_damage const&) {}
    /// Called last, for each entry in the ring. The log may have it too. `space` is the number that it had then.
    virtual void on_ring_entry(std::uint32_t /*space*/, bytes_view /*name*/, bytes_view /*series*/) {}
};

struct store_summary {
    std::uint64_t checkpoint_row = 0;
    std::uint64_t first_row = 0; // first row of the log; last_row + 1 if the log is empty
    std::uint64_t last_row = 0;
    std::uint64_t log_bytes = 0;
    std::uint64_t damaged_rows = 0;
    bool fresh = false;    // this opening created the file
    bool is_short = false; // the file was opened again, and has lost confirmed commits
    /// The new path of the file, if open() has moved it aside (see moves_damaged and moves_as below).
    std::string moved_to;
};

// ---- settings

struct ring_terms {
    std::array<std::uint8_t, 16> owner{};       // the id of the node
    bool takes_any_owner = false;               // for the tool, which opens copies under new ids
    std::size_t bytes = 0;                      // less on a small disk
    std::string folder{};                       // of the workers that read the ring; empty: none
    std::function<std::uint32_t()> run_in_file; // called when the sink has the contents of the file
};

struct store_options {
    std::string path;
    std::string vfs;                                           // name of the SQLite VFS; empty: the default VFS
    std::uint64_t log_budget_bytes = std::uint64_t(256) << 20; // a longer log is cut, up to the checkpoint row
    std::int64_t log_budget_age_ms = 0; // rows older than this are cut too; 0: age does not count
    std::uint64_t file_bytes_max = 0;   // writes beyond this size fail with disk_full; 0: no limit but the disk
    std::size_t cache_bytes = std::size_t(64) << 20;
    std::chrono::milliseconds commit_delay{0}; // how long log writes may wait for further ones (store.hpp)
    bool moves_damaged = false;                // open() moves a file with damaged pages aside
    // Called when the sink has the contents of the file. If it returns a suffix, open() moves it to FILE.SUFFIX-N.
    std::function<char const*()> moves_as;
    bool only_existing = false;     // open() fails on an empty file instead of setting it up
    bool read_only = false;         // the file and its WAL stay as they are: each commit fails with disk_full
    bool forget_power_loss = false; // tests only: synchronous=NORMAL, so a power loss may undo confirmed commits
    dunlin::thresholds thresholds = {};
    std::optional<ring_terms> ring{}; // only for the first opening: the store keeps its ring when the file fails
};

enum class commit_outcome : std::uint8_t {
    ok,
    disk_full, // rolled back: nothing of the batch is on the disk, and the file is sound
    unknown,   // the batch may be on the disk: the file must be closed and opened again
};

struct commit_result {
    commit_outcome outcome = commit_outcome::ok;
    boost::system::error_code error;
    std::uint64_t last_row = 0;  // last row of the log
    std::uint64_t first_row = 0; // first row of the log; earlier rows were cut
};

} // namespace dunlin
