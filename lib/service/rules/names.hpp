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
// All paired fields of an object are written together, with one version and a holding for each of their names. So
// merging never makes a pair that nobody has taken.
//
// A chosen key is claimed like a name, with the field "". Its record is deleted when all nodes have the object, because
// each then finds the key itself. An object without a life cannot be barred, so there the creation that follows a
// revoked one outranks it (crdt/type/origins.hpp).
//
// A node without peers saves a creation in the same commit as its holdings. Nobody can revoke these without seeing the
// object, so it does not wait for the confirmation. A creation then takes one sync.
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

    static constexpr std::uint64_t no_life = 2; // no life has this id

    bool is_of_same_object(holding const& other) const {
        return key == other.key && life == other.life && life != no_life;
    }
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

/// The same for paired fields. Two writes with equal versions could each win in some fields, so it is more random.
std::uint64_t next_paired_version(space_context const& in, std::uint64_t seen);

/// One value of a unique field, and the holding of one call.
class name_claim {
public:
    name_claim(space in, query_scope scope, std::string type, std::string field, std::string hash, instant deadline);

    /// Call it before take() or take_free().
    void want(holding mine);
    /// Returns false if another object has the name. It may raise the version.
    awaitable<bool> take(std::uint64_t least_version, bool only_renews = false);
    std::uint64_t version() const { return mine_.version; }
    /// Returns false if the holding was revoked.
    awaitable<bool> confirm(std::string token);
    /// For a caller that has not written, and never will.
    awaitable<void> withdraw();
    /// True if the holding counts only once the next entry is on disk (deciding::timing::early).
    bool is_early() const { return is_early_; }
    bool has_own_holding() const;
    std::size_t revoked_holdings() const;
    /// For a node without peers.
    void confirm_later(std::string const& token) const;

    // ---- several claims of one space, in one decision

    using group = std::vector<name_claim*>;
    /// Takes the names up to the first that has a record. So nobody waits for a name while it holds a later one.
    static awaitable<void> take_free(group all, deciding::timing when);
    /// Leaves to withdraw() what has not worked at once.
    static awaitable<void> try_to_withdraw(group all);
    /// Leaves to confirm() what has not worked at once.
    static awaitable<void> try_to_confirm(group all, std::string token);
    static awaitable<void> read(group all);
    /// After read(): true if the record has holdings, and all are over and of the object with this key. A claim of
    /// that key need not be over, if this node has its creation.
    awaitable<bool> is_left_by(std::string key, std::vector<std::uint64_t> ended_lives);
    /// Deletes the records that have not changed since that call. Every node must have what this one had then, and this
    /// one must have saved it. Returns false if some have changed.
    static awaitable<bool> release(group all);

private:
    space in_;
    query_scope scope_;
    std::string type_, field_, hash_, key_;
    instant deadline_;
    holding mine_;
    std::string record_;     // as it was last seen
    bool is_unsure_ = false; // a decision was begun, and its answer has not come
    bool is_early_ = false;

    /// Returns true if all answers are yes.
    static awaitable<bool> ask(group all, std::function<deciding::request(name_claim const&)> make);
    deciding::request replacing(std::vector<holding> const& all) const;
    std::vector<holding> confirmed(std::string const& token) const;
    /// Nothing unless the record has our holding as pending.
    std::optional<std::vector<holding>> without_own() const;
    awaitable<void> step_back();
    awaitable<void> read() { return read({this}); }
    awaitable<bool> replace(std::vector<holding> const& all);
    awaitable<void> void_write(holding dead);
    instant now() const { return in_.body()->context().now(); }
};

} // namespace dunlin::rules
