// Commit: what a transaction asks of the decider, and the records that keep its result.
//
// The changes of transactions reach a space as entries of its *common writer*, which belongs to no node. The decider
// numbers them. The commits of one proposal form a *batch*, and the number of a batch is a *position*. A *name* is the
// hash of something that can be read or written. The bytes are (notation: crdt/bytes/codec.hpp):
//
//   request           8 id, 8 call, 8 owner, u position, u n x {8 name, u after}, names,
//                     {bytes space, writer 24, bytes body}
//   commits/POSITION  i wall time, u n x {8 id, names}, {bytes space, writer 24, u number, u stamp, bytes body}
//   common/SPACE      8 era, writer 24, u last number, u last stamp
//   window            8 era, u last position, {u first, u count}
//   names          := u n, n x 8 name
//
// An *era* lasts from a founding or a `force` to the next. Each has new common writers, because the last numbers of
// the era before may be unknown. `window` is the last of these keys, so whoever has it has the other records too.
#pragma once
#include "../../net/wire/entry.hpp"
#include <span>

namespace dunlin::deciding {

constexpr char const* window_key = "window";
inline std::string batch_key(std::uint64_t position) { return "commits/" + std::to_string(position); }
inline std::string stream_key(std::string const& space) { return "common/" + space; }

struct read_name {
    std::uint64_t name = 0;
    std::uint64_t after = 0; // the id of the commit whose result was read before it was decided, or 0
};

struct common_entry {
    std::string space;
    writer_id writer; // in a request: the one that the deltas are for; zero if they suit any
    std::uint64_t number = 0, stamp = 0;
    std::string body;
};

struct commit {
    std::uint64_t id = 0;
    std::uint64_t call = 0, owner = 0; // see reservations.hpp
    std::uint64_t position = 0;        // the reads have seen all batches up to it
    std::vector<read_name> reads{};
    std::vector<std::uint64_t> writes{};
    std::vector<common_entry> entries{};

    std::string bytes() const;
    static std::optional<commit> read(bytes_view bytes);
};

struct commit_batch {
    std::int64_t wall_ms = 0;
    std::vector<std::pair<std::uint64_t, std::vector<std::uint64_t>>> writes{}; // by the id of their commit
    std::vector<common_entry> entries{};                                        // sorted by space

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

/// Which batches have a record.
struct window_head {
    std::uint64_t era = 0, last = 0;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> ranges{}; // the first position, and the one behind the last

    void add(std::uint64_t position);
    void remove(std::uint64_t position);
    std::string bytes() const;
    static window_head read(bytes_view bytes);
};

} // namespace dunlin::deciding
