// Names: gives each value of a unique field to one object.
//
// A decided record lists the *holdings* of a name. A caller adds its holding, writes the object, saves it, and then
// confirms the holding. It may add it only if it sees, in the objects themselves, that each earlier holding is over.
// So its write follows that proof on every node, and no name depends on a release that a crash could lose.
//
// A holding that stays unfinished for five seconds is revoked by a decision, which makes its confirmation fail. Its
// caller may only be paused, so its write is then voided too: a creation is barred (crdt/erase_wins.hpp), and a rename
// is outranked by a write of the present name with a greater version. The version is the stamp of the register.
//
// A holding is also over if its write is lost for good. If its object has expired, the caller erases that first. The
// erase wins, so a deadline that another node has extended cannot bring the object back.
//
//   record := {u8 stage, 8 nonce, bytes key, 8 life, 8 version, bytes token}          (notation: crdt/bytes/codec.hpp)
//
// tests/python/test_rules_model.py is a model of this.
// Threads  Await these on the executor of the space.
#pragma once
#include "steps.hpp"

namespace dunlin::rules {

struct holding {
    enum class stage : std::uint8_t { pending, confirmed, revoked };
    stage at = stage::pending;
    std::uint64_t nonce = 0;
    std::string key{};
    std::uint64_t life = 0;
    std::uint64_t version = 0; // 0 for a creation
    std::string token{};       // of the write once it is confirmed. Before that, of the beginning of the life, if any

    bool is_of_same_object(holding const& other) const { return key == other.key && life == other.life; }
};
std::string holdings_bytes(std::vector<holding> const& all);
/// Leaves out what is malformed.
std::vector<holding> read_holdings(bytes_view bytes);

enum class standing : std::uint8_t { held, over, unfinished };
/// Without a field, it tells only whether the life goes on.
awaitable<standing> standing_of(space in, query_scope there, std::string type, holding one, std::string field,
                                std::string hash, bool catches_up = false);

/// A version above all stamps of ordinary writes, and above `seen`.
std::uint64_t next_version(space_context const& in, std::uint64_t seen);

/// One value of a unique field, and the holding of one call.
class name_claim {
public:
    name_claim(space in, query_scope scope, std::string type, std::string field, std::string hash, instant deadline);

    /// Returns false if another object has the name. It may raise the version.
    awaitable<bool> take(holding mine, bool only_renews = false);
    std::uint64_t version() const { return mine_.version; }
    /// Returns false if the holding was revoked.
    awaitable<bool> confirm(std::string token);
    /// For a caller that has not written, and never will.
    awaitable<void> withdraw();
    /// Returns true if the record has holdings, and all are over and of the object with this key.
    awaitable<bool> is_left_by(std::string key);
    /// Deletes the record, unless it has changed since that call. Every node must have what this one had then.
    awaitable<void> release();

private:
    space in_;
    query_scope scope_;
    std::string type_, field_, hash_, key_;
    instant deadline_;
    holding mine_;
    std::string record_;     // as it was last seen
    bool is_unsure_ = false; // a decision was begun, and its answer has not come

    awaitable<void> read();
    awaitable<bool> replace(std::vector<holding> all);
    awaitable<void> void_write(holding dead);
    instant now() const { return in_.body()->context().now(); }
};

} // namespace dunlin::rules
