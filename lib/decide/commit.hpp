// Commit: what a transaction asks of the decider, and the records that keep its result.
//
// The changes of transactions reach a space as entries of its *common writer*, which belongs to no node. The decider
// numbers them. The commits of one proposal form a *batch*, and the number of a batch is a *position*. A *name* is the
// hash of something that can be read or written. The bytes are (notation: crdt/bytes/codec.hpp):
//
//   request           i since, i until, u n x {8 name, outline}, bytes rows,
//                     8 id, 8 call, 8 owner, u position, u n x {8 name, u after}, names,
//                     {bytes space, writer 24, bytes body}
//   commits/POSITION  [i least], i wall time, u n x {8 id, names, [bytes rows]}, entries
//   common/SPACE      8 era, writer 24, u last number, u last stamp
//   backlogs          {bytes space, u first page, u end, u bytes, u freed, u last position, writer 24, u last number}
//   backlog/HASH/PAGE u last position, entries
//   window            [8 two, i time], 8 era, u last position, {u first, u count}
//   names          := u n, n x 8 name
//   entries        := {bytes space, writer 24, u number, u stamp, bytes body}
//
// The parts in brackets are always written. Files, backups and archives of 0.5 and 0.6 may have *unswitched* records,
// which lack them.
//
// An *era* lasts from a founding or a `force` to the next. Each has new common writers, because the last numbers of
// the era before may be unknown. `window` is the last of these keys, so whoever has it has the other records too.
#pragma once
#include "../../net/wire/entry.hpp"
#include "outline.hpp"
#include <map>

namespace dunlin::deciding {

constexpr char const *window_key = "window", *backlogs_key = "backlogs";
inline std::string batch_key(std::uint64_t position) { return "commits/" + std::to_string(position); }
inline std::string stream_key(std::string const& space) { return "common/" + space; }
std::string page_key(std::string const& space, std::uint64_t page);

struct read_name {
    std::uint64_t name = 0;
    std::uint64_t after = 0; // the id of the commit whose result was read before it was decided, or 0
};

struct read_query {
    std::uint64_t name = 0; // of its class
    outline where{};
};

struct common_entry {
    std::string space;
    writer_id writer; // in a request: the one that the deltas are for; zero if they suit any
    std::uint64_t number = 0, stamp = 0;
    std::string body;

    /// In a batch, this marks the end of its writer, because the space was deleted.
    bool is_end() const { return !number; }
};

struct commit {
    std::uint64_t id = 0;
    std::uint64_t call = 0, owner = 0; // see reservations.hpp
    std::uint64_t position = 0;        // the reads have seen all batches up to it
    std::vector<read_name> reads{};
    std::vector<std::uint64_t> writes{};
    std::vector<common_entry> entries{};
    std::vector<read_query> queries{};
    std::string rows{};
    /// The latest deadline that it has seen as passed, and the earliest that it has seen as not passed.
    std::int64_t since_ms = 0, until_ms = INT64_MAX;

    std::string bytes() const;
    static std::optional<commit> read(bytes_view bytes);
};

struct commit_batch {
    struct commit_writes {
        std::uint64_t id = 0;
        std::vector<std::uint64_t> names{}; // sorted
        std::string rows{};
    };
    std::int64_t wall_ms = 0;
    std::vector<commit_writes> writes{};
    std::vector<common_entry> entries{}; // sorted by space
    /// False if it was read from an unswitched record. That may name an object by its shard, as no reader does.
    bool has_usual_names = true;

    std::span<common_entry const> entries_of(std::string const& space) const;
    std::string bytes() const;
    static std::optional<commit_batch> read(bytes_view bytes);
};

/// The common writer of a space, and its last entry. All is zero before the first.
struct common_stream {
    std::uint64_t era = 0;
    writer_id writer{};
    std::uint64_t number = 0, stamp = 0;

    std::string bytes() const;
    static common_stream read(bytes_view bytes);
};

/// An entry that a space has at some position.
struct entry_place {
    std::uint64_t position = 0;
    writer_id writer{};
    std::uint64_t number = 0;
};

/// The entries of one space that have left the window before they were safe. Only the disks keep its pages.
struct backlog {
    std::uint64_t first = 0, end = 0; // pages
    std::uint64_t bytes = 0;
    std::uint64_t freed = 0; // it has no entry up to this position
    entry_place last{};
};
using backlogs = std::map<std::string, backlog>; // by space
std::string bytes_of(backlogs const& all);
backlogs read_backlogs(bytes_view bytes);

struct backlog_page {
    std::uint64_t position = 0; // of its last entry
    std::vector<common_entry> entries{};

    std::string bytes() const;
    /// It is empty if the bytes are malformed.
    static backlog_page read(bytes_view bytes);
};

/// Which batches have a record.
struct window_head {
    std::uint64_t era = 0, last = 0;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> ranges{}; // the first position, and the one behind the last
    std::int64_t time_ms = 0; // some transaction has seen each deadline up to it as passed

    void add(std::uint64_t position);
    void remove(std::uint64_t position);
    std::string bytes() const;
    static window_head read(bytes_view bytes);
};

} // namespace dunlin::deciding
