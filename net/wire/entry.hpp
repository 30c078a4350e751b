// Entry: the deltas of one turn, as bytes. They are encoded once, and then logged, sent and hashed as they are.
//
// The bytes of one entry are its body. A series holds consecutive entries of one writer. They are encoded as follows
// (notation: crdt/bytes/codec.hpp):
//   body   := flags u8 | u stamp step | [1: u n, n x writer 24] | [2: u n, n x {u index, u number}]
//             | [4: writer 24, u number, hash 16] | delta (the rest, opaque here)
//   series := writer 24 | u first | u first stamp | [first > 1: prior 8] | u n | n x bytes body
//
// Each flag of a body adds an optional part:
//   flag 1  A table of the writers that the body names by index. Index 0 is the author, and the table begins at 1.
//   flag 2  The dependencies: the changes in the author's vector since its previous entry, by ascending index.
//   flag 4  The last entry of the node's previous run in this space. Only the first entry of a run names it.
//
// The hash of an entry covers `prior`, which is the first 8 bytes of the previous entry's hash:
//   hash   := BLAKE2b-128(prior 8 | writer 24 | number 8 | stamp 8 | body)
//
// A body has no writer and no number: these come from its series, in a log row and in a message alike. The stamp step
// is the difference to the stamp of the author's previous entry. It is ignored in the first body of a series, because
// the series has that stamp. `prior` identifies the entry before the first one. Its 8 bytes are enough to compute the
// hashes that follow from any place in the chain. They also keep a series of one branch of a cloned writer from being
// appended to the other branch.
// State   `entry_builder` and `entry_body` keep their buffers, so reuse these objects.
// Size    Besides its delta, an entry needs at most 40 bytes if it is alone, and 3 to 7 bytes in a series.
// Threads The classes have no rules of their own about threads.
// Errors  read() returns false for bytes that do not follow this grammar exactly, or that exceed a bound.
//
// Folder net/wire/: the bytes that nodes send each other. Read next: message.hpp (all messages of a link).
#pragma once
#include "../../crdt/causal/writer.hpp"
#include "../system/crypto.hpp"
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

using hash16 = octets<16>;

namespace entry_bounds {
constexpr std::size_t body_default = 1u << 20;
constexpr std::size_t body_max = 4u << 20;
constexpr std::size_t writers_max = 1u << 16;
constexpr std::uint64_t series_count_max = 1u << 16;
} // namespace entry_bounds

/// All entries of a writer up to a number. Vectors in messages are lists of these, sorted by writer.
struct writer_number {
    writer_id writer;
    std::uint64_t number = 0;
    auto operator<=>(writer_number const&) const = default;
};
using id_vector = std::vector<writer_number>;
std::uint64_t number_in(id_vector const& v, writer_id const& w);

struct dependency {
    std::uint32_t writer = 0; // an index for entry_body::writer(); never 0, which is the author
    std::uint64_t number = 0;
    bool operator==(dependency const&) const = default;
};

struct predecessor {
    writer_id writer;
    std::uint64_t number = 0;
    hash16 hash{};
    bool operator==(predecessor const&) const = default;
};

/// A checked and decoded body; `delta` points into the bytes it was read from.
class entry_body {
public:
    std::uint64_t stamp_step = 0;
    std::vector<writer_id> writers;
    std::vector<dependency> dependencies;
    std::optional<predecessor> pred;
    bytes_view delta;

    [[nodiscard]] bool read(bytes_view body);
    writer_id const& writer(std::uint32_t index, writer_id const& author) const {
        return index ? writers[index - 1] : author;
    }
    /// How many writers the delta can name by index: the author, and those in `writers`.
    std::uint32_t indices() const { return std::uint32_t(writers.size()) + 1; }
};

/// Makes bodies. Between begin() and finish() the caller encodes into delta(), and calls index() for each writer that
/// the delta names.
class entry_builder {
    encoder delta_, table_, dependencies_;
    by_slot<std::uint32_t> index_of_slot_, slots_;
    std::vector<dependency> depends_;
    std::optional<predecessor> pred_;

public:
    void begin(std::uint32_t author_slot);
    encoder& delta() { return delta_; }
    encoder const& delta() const { return delta_; }
    /// The writer's index in this body; writers::none when the table is full.
    std::uint32_t index(std::uint32_t slot, writers const& table);
    /// Adds a dependency. Call it at most once for each writer. Returns false when the table is full.
    [[nodiscard]] bool depend(std::uint32_t slot, std::uint64_t number, writers const& table);
    void follow(predecessor const& p) { pred_ = p; }
    std::size_t size() const { return delta_.size() + table_.size() + 8 * depends_.size() + 64; }
    /// Appends the body to `out`. `stamp_step` is the entry's stamp minus that of the author's previous entry.
    void finish(std::uint64_t stamp_step, encoder& out);
};

/// The same body with another stamp step.
std::string with_stamp_step(bytes_view body, std::uint64_t step);

/// The part of a hash that goes into the hash of the next entry.
inline std::uint64_t prior_of(hash16 const& h) {
    std::uint64_t n = 0;
    for (int i = 0; i < 8; ++i) n = n << 8 | h[std::size_t(i)];
    return n;
}
hash16 entry_hash(std::uint64_t prior, writer_id const& writer, std::uint64_t number, std::uint64_t stamp,
                  bytes_view body);

struct entry {
    writer_id writer;
    std::uint64_t number = 0;
    std::uint64_t stamp = 0;
    bytes_view body;
};

/// Consecutive entries of one writer. `bodies` holds n x {u length, body}.
struct series {
    writer_id writer;
    std::uint64_t first = 1;
    std::uint64_t first_stamp = 0;
    std::uint64_t prior = 0;
    std::uint32_t count = 0;
    std::string bodies;

    bool operator==(series const&) const = default;
    std::uint64_t last() const { return first + count - 1; }
    /// Appends the body of the writer's next entry. The caller must ensure that it directly follows the last entry
    /// here, because its number and stamp are computed from that entry.
    void add(bytes_view body);
    std::size_t size() const { return bodies.size() + 64; }

    void write(encoder& out) const;
    /// Like write(), but leaves out the writer id. A message names the writer by a short number instead.
    void write_after_writer(encoder& out) const;
    /// Reads a series, and checks its bounds and every body and stamp. Bytes after the series stay in the decoder.
    [[nodiscard]] bool read(decoder& in);
    [[nodiscard]] bool read_after_writer(decoder& in);
    /// Makes the same checks as read(), for a series that was built on this node.
    [[nodiscard]] bool check(entry_body& scratch) const;
};

/// Iterates over the entries of a series that has passed series::read() or series::check().
class series_cursor {
    decoder in_;
    std::uint32_t left_;
    bool begun_ = false;
    dunlin::entry entry_;

public:
    explicit series_cursor(series const& s) : in_(s.bodies), left_(s.count) {
        entry_.writer = s.writer;
        entry_.number = s.first;
        entry_.stamp = s.first_stamp;
    }
    /// False at the end, or where the series is malformed.
    [[nodiscard]] bool next();
    dunlin::entry const& entry() const { return entry_; }
    bytes_view rest() const { return {in_.position(), in_.left()}; }
    /// Returns a series of the current entry and all after it. `prior` comes from the hash of the entry before it.
    series remainder(std::uint64_t prior) const;
};

/// Returns the entries of `s` whose numbers are greater than `number`. If there are none, the result has the count 0.
/// `s` must have passed read() or check().
series above(series const& s, std::uint64_t number);

void write_writer(encoder& out, writer_id const& w);
writer_id read_writer(decoder& in);
/// Tells apart a few writers, where their ids would take too much room.
std::uint32_t short_hash(writer_id const& w);
void write_hash(encoder& out, hash16 const& h);
hash16 read_hash(decoder& in);

} // namespace dunlin
