// State sender: sends the state of a space to peers that ask for it, piece by piece. incoming_state.hpp receives the
// state, and state_joiner.hpp joins it.
//
// A transfer sends the heads first, then all objects, and then the entries that were applied meanwhile. The first byte
// of a piece says what it contains (piece_kind). The rest has these bytes, in the notation of crdt/bytes/codec.hpp:
//
//   0  heads     the heads of the space when the transfer began
//   1  objects   u n, n x {writer 24, u number} | u last hash | bytes schema
//                | u m, m x {bytes type, bytes key, bytes state}
//   2  entries   u n, n x series
//   3  part      u more | bytes part
//
// A series holds consecutive entries of one writer (net/wire/entry.hpp). `schema` is the state of the schema object,
// which names the fields in this piece. A piece that is too large for a message, or for the peer's link, is sent as
// several parts.
//
// The space keeps changing while its objects are read. So each piece with objects begins with the version vector at
// which it was read. The receiver joins a later entry with an object only if this vector lacks the entry. In the end,
// all objects of the receiver are at the same version vector.
// Bounds   At most 8 transfers run at a time. After a cut, the peer may go on at any of its last cursors, for a day.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/core/state/: the whole state of a space, for a peer that lacks too much. Read next:
// join_progress.hpp and first_state.hpp (how a node handles a state that it receives).
#pragma once
#include "../../../../net/gossip/replication.hpp"

namespace dunlin {

enum class piece_kind : std::uint8_t { heads = 0, objects = 1, entries = 2, part = 3 };

/// Objects in a range of hashes, as a peer receives them.
struct state_page {
    struct object {
        std::string type, key, state;
    };
    std::vector<object> objects;
    std::int64_t last = 0; // the page covers the hashes up to this one
    bool end = false;      // no object follows
    bool whole = false;    // false: an object in the range cannot be read here
};

/// The interface through which the sender reads the space.
class state_source {
public:
    /// True if all objects can be read, and the log still has every entry after those in `have`.
    virtual bool can_continue(version_vector const& have) const = 0;
    virtual void read_objects(std::int64_t after, std::function<void(state_page&&)> then) = 0;
    virtual std::string schema_state() = 0;
    virtual void collect_log(id_vector const& have, std::size_t budget_bytes,
                             std::function<void(log_range&&)> answer) = 0;

protected:
    ~state_source() = default;
};

class state_sender {
public:
    using instant = std::chrono::nanoseconds;
    /// `answer` is called once for each read().
    state_sender(heads const& known, state_source& source,
                 std::function<void(std::uint64_t request, state_piece piece)> answer)
        : known_(known), source_(source), answer_(std::move(answer)) {}

    /// `now` is of the wall clock, so that a later run uses other tokens.
    /// Reads the next piece of the transfer `token`. If `token` is 0, begins a new transfer and reads its first piece.
    void read(std::uint64_t request, std::uint64_t token, std::string const& cursor, instant now);
    void drop(std::uint64_t token);
    version_vector entries_sent(std::uint64_t token) const {
        return find(token) ? find(token)->have : version_vector();
    }

    static constexpr std::size_t piece_bytes = 256 << 10;

private:
    struct transfer {
        std::uint64_t token = 0;
        /// The number of the latest closing when the transfer began. A new closing ends the transfer, because it
        /// changes which runs a counter keeps in one sum.
        std::uint64_t closing = 0;
        version_vector first, have; // the entries at its beginning, and those that the pieces so far include
        instant used{};
        std::size_t slice_bytes = 0;
        // By the numbers in their cursors:
        std::map<std::int64_t, version_vector> tails; // the entries before each piece of entries
        std::map<std::int64_t, state_piece> large;    // the last pieces that were sent in parts
        std::int64_t counted = 0;
    };
    heads const& known_;
    state_source& source_;
    std::function<void(std::uint64_t request, state_piece piece)> answer_;
    std::vector<std::unique_ptr<transfer>> transfers_;
    std::uint64_t last_token_ = 0;

    transfer* find(std::uint64_t token) const;
    void begin(std::uint64_t request, instant now);
    void give_up(std::uint64_t request);
    void give_objects(std::uint64_t request, std::uint64_t token, state_page const& page);
    void give_tail(std::uint64_t request, std::uint64_t token, version_vector have, log_range const& range);
    void give(std::uint64_t request, transfer& t, state_piece piece);
    void give_part(std::uint64_t request, transfer& t, std::int64_t position);
};

} // namespace dunlin
