// Heads: records, for each writer of a space, the last entry that was applied. This record is the writer's head. The
// class also checks whether a new entry can be applied next.
//
// A head has the number, the stamp and the hash of the entry, and the dependencies that the writer's entries have named
// so far. The numbers of all heads form the version vector of the applied entries.
//
// An entry can be applied next (it "connects") if all of this is true:
//   - Its number is the head's number plus one.
//   - Its `prior` is the first half of the head's hash.
//   - Its stamp is the head's stamp plus the step that the entry gives.
//   - All entries on which it depends are applied.
// So the entries of each writer are applied without gaps, and causes come before effects.
//
// The digest is a sum over the hashes of the heads, so one addition keeps it up to date. Equal heads have equal
// digests, in whatever order the entries came.
//
// write() writes the heads as follows (notation: crdt/bytes/codec.hpp):
//   heads      := u k, k x writer 24 | u n, n x {writer 24, u number, u stamp, hash 16, u m, m x dependency}
//   dependency := u index of a writer, u number
// The first k writers have no head, and are only named by dependencies. An index counts the n writers with a head
// first, and then these k. write_whole() appends the closed runs (closed_runs.hpp), if there are any.
//
// State   It grows with the number of writers that were seen. A head has 56 bytes, plus 16 for each writer that it
//         depends on, however high their slots are. So a small message cannot cause a large allocation.
// Threads Used only on the executor of the space.
// Errors  check() returns a verdict. read() returns false for a malformed list.
// Source  The hash chains are those of Secure Scuttlebutt.
#pragma once
#include "../../crdt/causal/dot.hpp"
#include "../wire/entry.hpp"
#include "closed_runs.hpp"

namespace dunlin {

/// A version vector for a few slots out of many.
class sparse_vector {
    using item = std::pair<std::uint32_t, std::uint64_t>;
    std::vector<item> items_; // sorted by slot

public:
    std::uint64_t operator[](std::uint32_t slot) const;
    void raise(std::uint32_t slot, std::uint64_t number) { raise({{slot, number}}); }
    /// Raises each slot in `more` to at least its number. `more` need not be sorted. The cost is logarithmic for each
    /// slot that is here already, and linear if there are new slots.
    void raise(std::vector<item> more);
    /// Removes the slots for which f(slot) is true.
    template <class F> void drop_if(F f) {
        std::erase_if(items_, [&](item const& i) { return f(i.first); });
    }
    auto begin() const { return items_.begin(); }
    auto end() const { return items_.end(); }
    std::size_t size() const { return items_.size(); }
};

struct head {
    std::uint64_t number = 0;
    std::uint64_t stamp = 0;
    hash16 hash{};              // of the entry; zero if only its number is known (see heads::assume)
    sparse_vector dependencies; // for each other writer, the last entry on which this head depends
    std::uint64_t prior() const { return number ? prior_of(hash) : 0; }
    bool is_assumed() const { return number && hash == hash16{}; }
};

enum class verdict : std::uint8_t {
    connects,
    stale,   // the entry was applied already, or its run is closed
    gap,     // its predecessor is missing
    missing, // a dependency is missing
    forked,  // it follows an entry that differs from our entry with the same number
    refused  // no correct writer can have made this entry
};

class heads {
    writers& table_;
    by_slot<head> heads_;
    version_vector applied_;
    closed_runs closed_;
    std::uint64_t digest_ = 0;

public:
    explicit heads(writers& table) : table_(table) {}
    heads(heads const&) = delete;
    heads& operator=(heads const&) = delete;

    dunlin::writers& table() { return table_; }
    dunlin::writers const& table() const { return table_; }
    head const& operator[](std::uint32_t slot) const {
        static head const none;
        return slot < heads_.size() ? heads_[slot] : none;
    }
    head const& of(writer_id const& w) const { return (*this)[table_.find(w)]; }
    version_vector const& applied() const { return applied_; }
    std::uint64_t digest() const { return digest_; }
    std::uint32_t size() const { return std::uint32_t(heads_.size()); }
    /// All entries of the writer up to this number were applied, or the run is closed.
    bool covers(writer_id const& w, std::uint64_t number) const {
        return of(w).number >= number || closed_.contains(w);
    }
    closed_runs const& closed() const { return closed_; }
    bool is_closed(std::uint32_t slot) const { return closed_.closing() && closed_.contains(table_.id(slot)); }
    /// Like applied(), but each closed run has the greatest possible number. Joining a state needs this, because states
    /// name closed runs, which have no head.
    version_vector seen() const;

    /// Says whether the entry can be applied now, and if not, why. `prior` is the first half of the hash of the
    /// writer's previous entry (see prior_of()).
    verdict check(entry const& e, entry_body const& body, std::uint64_t prior) const;
    /// Whether the table of writers has room for all writers that the entry names. Our own entries name no new ones.
    bool has_room(entry const& e, entry_body const& body) const;
    /// Makes an applied entry the head of its writer, and returns the writer's slot. The entry must have passed
    /// check(). If has_room() is false, changes nothing and returns writers::none.
    std::uint32_t advance(entry const& e, entry_body const& body);
    /// Takes a head from a state, a file or another node's list, if its number is greater than ours.
    void adopt(std::uint32_t slot, head h);
    /// Treats the predecessors and dependencies of an entry as applied. Use it for an entry that is known to be
    /// applied, when the entries before it are not available.
    void assume(entry const& e, entry_body const& body, std::uint64_t prior);
    /// Returns the slots of the heads on which no other head depends. An entry that depends on these heads depends,
    /// directly or indirectly, on all heads.
    std::vector<std::uint32_t> latest() const;
    /// Adopts `c` if it has more closings than ours, and removes the heads of the runs that it closes.
    void adopt(closed_runs const& c);
    /// For tests: aborts if the digest or the applied vector does not match the heads.
    void check_invariants() const;

    /// All heads, sorted by writer: equal heads give equal bytes.
    void write(encoder& out) const;
    /// Reads what write() wrote, and adopts these heads. If any of them is malformed, adopts none and returns false.
    [[nodiscard]] bool read(decoder& in, std::size_t writers_most = writers::writers_max);
    void write_whole(encoder& out) const;
    /// Like read(), but also reads the closed runs. Returns false if bytes are left in the decoder after them.
    [[nodiscard]] bool read_whole(decoder& in, std::size_t writers_most = writers::writers_max);
};

} // namespace dunlin
