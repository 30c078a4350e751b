// Stored space: the data that the file holds about a space, apart from its objects. The node passes this struct to the
// space when it starts, and when the file is open again after a failure.
#pragma once
#include "../../../net/wire/entry.hpp"
#include "../../store/store_rows.hpp"
#include <deque>
#include <optional>

namespace dunlin {

// The keys that the node uses in the table `meta`.
constexpr std::uint32_t meta_run = 16;      // the number of this node's latest run, written with encoder::u
constexpr std::uint32_t meta_removed = 17;  // present if this node was removed from the cluster
constexpr std::uint32_t meta_outdated = 18; // this file is outdated: no other node accepts its changes
constexpr std::uint32_t meta_cluster = 19;  // the id of a cluster that was restored as a new one, with encoder::u
/// Present, with the fingerprint of this file: it has all votes of this node; its last run has stopped cleanly.
constexpr std::uint32_t meta_sound_votes = 24, meta_clean_stop = 25;
/// This key plus the number of a space has the file_runs of that space.
constexpr std::uint32_t meta_file_runs = 1024;
/// This key plus the number of a closed space has the last log row at its close, written with encoder::u.
constexpr std::uint32_t meta_closed_space = 1u << 21;
/// This key plus the number of a space is not empty until that space has caught up once (first_syncs.hpp).
constexpr std::uint32_t meta_never_synced = 1u << 22;
/// This key plus the number of a space says when its rows were searched for erased objects (row_cleaner.hpp).
constexpr std::uint32_t meta_rows_cleaned = 1u << 23;

struct stored_space {
    /// While a state for the space NAME is received, its rows are stored in the file under the space name
    /// `dunlin.staged NAME`.
    static constexpr char const* staging_prefix = "dunlin.staged ";

    struct row_heads {
        std::uint64_t row;
        std::vector<entry_span> spans; // the entries of this space in that row
    };
    std::uint32_t number = 0;    // the number of the space in the file
    std::string joined, heads;   // the bytes of join_progress, and of the heads
    std::uint64_t as_of = 0;     // the last log row that `joined` and `heads` take into account
    std::vector<row_heads> rows; // all log rows with entries of the space
    std::deque<log_row> replay;  // the rows to replay, with entry bytes: mostly rows above the checkpoint row
    std::vector<series> in_ring; // entries that the file may lack (lib/store/ring.hpp)

    std::optional<std::string> file_runs; // the record of file_runs.hpp
    std::uint32_t last_run = 0;           // the last run that has opened the file

    /// Nonzero if the file may have lost data of the space. The value is the last damaged log row whose entries the
    /// stored objects may lack. It is 1 if there is no such row, but the heads or a stored name are damaged.
    std::uint64_t last_hole = 0;
    /// Nonzero if the stored heads are older than the stored objects. It is then the last log row of the space that the
    /// objects are known to include.
    std::uint64_t objects_hold = 0;
    std::uint32_t refusals = 0; // of a space that was closed while the file was open (space_file::is_refused)
    std::optional<std::uint64_t> rows_cleaned_ms{}; // if the file has heads: meta_rows_cleaned, or 0
};

} // namespace dunlin
