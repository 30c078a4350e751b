// Contexts: the arguments that the operations of a type (type_ops.hpp) get when they write, read or join a value. Each
// task has its own context.
//
//   context           task                                    what it holds
//   delta_writer      writes this turn's change as a delta    the entry's dot, stamp and table of writers
//   delta_validator   checks a delta, and changes nothing     the number of writers in that table, and the depth
//   delta_reader      joins a checked delta into the state    the entry's dot, stamp and table of writers
//   state_writer      writes a state as bytes                 the state's table of writers; live_only for digests
//   state_reader      reads a state from bytes                the state's table of writers
//   join_context      joins two states                        the version vectors of both states
//
// Each entry and each state has its own table of writers, and names a writer by its index there. Index 0 of an entry is
// its author. The table of a state is sorted by writer id, so that equal states have equal bytes on all nodes.
//
// In a delta, removals come before additions and name only dots of earlier entries. So a writer and an entry number are
// enough to name a dot. In the contexts, `self` is the slot of this node's own writer. A counter needs it, because it
// keeps the sum of that writer separately.
#pragma once
#include "../bytes/codec.hpp"
#include "../causal/dots.hpp"
#include "../causal/writer.hpp"
#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <span>
#include <string>
#include <vector>

namespace dunlin {

class map_body;
class register_body;

class kind_registry;
class struct_ops;

constexpr unsigned depth_max = 32; // the deepest allowed nesting of maps, lists and structs

/// Writers of one entry, numbered in order of first use; 0 is the author.
class entry_writers {
    by_slot<std::uint32_t> slots_;
    boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices_; // only used for more than a few writers

public:
    void begin(std::uint32_t author);
    std::uint32_t index(std::uint32_t slot);
    std::span<std::uint32_t const> slots() const { return {slots_.data(), slots_.size()}; }
};

/// An update that a turn sends separately from its entry: the new value of an ephemeral (ephemeral.hpp), or its reset.
struct ephemeral_update {
    std::uint32_t field = 0; // id of the object's field that is, or contains, the ephemeral
    std::string below;       // the path from that field down to the ephemeral (type_ops.hpp)
    std::uint64_t stamp = 0;
    bool held = false;
    std::string value;
};

struct delta_writer {
    encoder& out;
    entry_writers& table;
    dot at;
    std::uint64_t stamp;
    bool erased = false; // a struct or map above this value was erased, and its delta already removes the older dots
    /// The changes only remove expired elements, and the program did not make them. So they must not keep alive the
    /// structs and list elements above, which another node may have ended.
    bool is_sweep = false;
    /// Limits of an entry. When the entry is full, sets and maps stop between two elements and set `more`. The
    /// remaining elements stay marked as changed.
    std::size_t full_at_bytes = ~std::size_t(0), full_at_writers = ~std::size_t(0);
    bool more = false;
    std::vector<ephemeral_update>* ephemerals = nullptr; // null: ephemerals are not sent
    encoder path{}; // path to the value being flushed, if that value may contain ephemerals (type_ops.hpp)
    /// How many dots of a large removal put_part_of() has written so far. The count is carried over to the next entry.
    std::size_t removed_before = 0;
    std::size_t tombstones = 0; // how many tombstones the counters have made

    // Without a constructor, g++ first clears the whole struct with `rep stos`. That slows down every turn.
    delta_writer(encoder& to, entry_writers& named, dot made_at, std::uint64_t made_stamp)
        : out(to), table(named), at(made_at), stamp(made_stamp) {}

    bool full() const { return out.size() >= full_at_bytes || table.slots().size() >= full_at_writers; }
    std::uint32_t self() const { return at.slot(); }
    void put(dot d) {
        out.u(table.index(d.slot()));
        out.u(d.number());
    }
    void put(removal const& r) {
        for (auto d : r) put(d);
    }
    /// Splits a large removal over several entries, when a whole struct, set or map is erased. If `gone` names too many
    /// writers for one entry, writes a complete delta that removes some of them, and returns true. The caller must then
    /// return without changing anything; its flush is called again for the next entry. Otherwise returns false, and
    /// `gone` holds the dots that the caller still has to write.
    bool put_part_of(removal& gone) { return gone.size() > full_at_writers && put_next_part(gone); }
    bool put_next_part(removal& gone);
};

struct delta_validator {
    decoder& in;
    std::size_t writers;  // the number of writers in the entry's table
    std::uint64_t number; // number of the entry; the author's earlier dots have lower numbers
    unsigned depth = 0;
    kind_registry const* kinds = nullptr; // names and types of the fields of structs
    /// For each writer index, the greatest entry number that the author had seen. A delta that removes a later write is
    /// refused, because the result would depend on which entry arrives first. If null, this is not checked.
    std::uint64_t const* seen = nullptr;
    /// If it is set, it gets the greatest number that the delta names for each writer index.
    std::uint64_t* named = nullptr;

    bool may_name(std::uint64_t index, std::uint64_t n) const {
        if (index >= writers || n == 0 || n > dot::number_max || (index == 0 && n >= number)) return false;
        if (named) named[index] = std::max(named[index], n);
        return !seen || index == 0 || n <= seen[index];
    }
    /// Reads one dot as (writer index, entry number). `in` fails if this entry may not name that dot.
    void pair() {
        auto index = in.u();
        auto n = in.u();
        if (!may_name(index, n)) in.fail();
    }
    void pairs(std::uint64_t n) {
        if (n > writers) return in.fail();
        for (; n && in.ok(); --n) pair();
    }
};

/// Tells texts and lists which markers a node of release 0.2 may have freed (crdt/sequence/freed.hpp).
class settled_entries {
public:
    /// The settled entries, if the author of the entry `at` must have had them. Otherwise null.
    virtual version_vector const* before(dot at) = 0;

protected:
    ~settled_entries() = default;
};

struct delta_reader {
    decoder& in;
    std::span<std::uint32_t const> slots; // for each writer index of the entry: the slot of that writer in memory
    dot at;
    std::uint64_t stamp;
    std::uint32_t self;
    kind_registry const* kinds = nullptr;
    writers const* table = nullptr;    // maps slots to writer ids; used by texts, lists and counters
    std::size_t* tombstones = nullptr; // counters add the number of tombstones that they make
    settled_entries* settled = nullptr;

    dot pair() {
        auto index = in.u();
        auto n = in.u();
        return dot(slots[index], n);
    }
    removal pairs(std::uint64_t n) {
        removal r;
        for (; n; --n) r.add(pair());
        return r;
    }
};

struct state_writer {
    encoder& out;
    boost::unordered_flat_map<std::uint32_t, std::uint32_t> const& indices; // a writer's slot -> its rank by writer id
    writers const* full = nullptr; // set for digests: writers are named by full ids, and tombstones are left out
    bool is_copy = false;          // the bytes only serve to copy a value in memory; maps then omit expired elements

    bool live_only() const { return full; }
    std::uint32_t index(std::uint32_t slot) const;
    /// Writes the name of a writer: its index in the table, or its full id in a digest.
    void name(std::uint32_t slot);
    /// Writes the dots sorted by index, so that equal sets have equal bytes.
    void dots(dot_set const& d);
};

struct state_reader {
    decoder& in;
    std::span<std::uint32_t const> slots;
    std::uint32_t self;
    kind_registry const* kinds = nullptr;
    unsigned depth = 0;
    bool is_copy = false; // the bytes only serve to copy a value in memory; undeclared fields are then skipped
    struct_ops const* within = nullptr; // the struct whose member is being read
    /// Set only for bytes that were checked before. A list that is a member may then leave so many unread, or more.
    std::size_t unread_bytes = 0;

    dot one() {
        auto index = in.u();
        auto n = in.u();
        if (index >= slots.size() || n == 0 || n > dot::number_max) {
            in.fail();
            return dot();
        }
        return dot(slots[index], n);
    }
    dot_set dots();
};

struct join_context {
    version_vector const& mine;
    version_vector const& theirs;
    std::uint32_t self;
    writers const* table = nullptr; // maps slots to writer ids; needed to join texts and lists
};

/// A set of slots, such as those that a value uses. The table of writers of a state is made from it.
class slot_set {
    std::vector<std::uint64_t> bits_;

public:
    void add(std::uint32_t slot) {
        if (slot / 64 >= bits_.size()) bits_.resize(slot / 64 + 1);
        bits_[slot / 64] |= std::uint64_t(1) << slot % 64;
    }
    bool has(std::uint32_t slot) const { return slot / 64 < bits_.size() && (bits_[slot / 64] >> slot % 64 & 1); }
    template <class F> void each(F f) const {
        for (std::uint32_t w = 0; w < bits_.size(); ++w)
            for (auto b = bits_[w]; b; b &= b - 1) f(w * 64 + std::uint32_t(std::countr_zero(b)));
    }
};

/// The runs to fold, which are all closed. Folding means that a counter replaces the additions of these runs by one sum
/// for each node. This is safe because a node that resets the counter from now on has seen either all of these runs or
/// nothing of them.
struct folded_runs {
    slot_set runs;
    writers const& table;
};

/// One of the two walks that free the tombstones of counters. The first walk marks tombstones. The second frees each
/// tombstone that is still marked, if its writer is in `seen_by`. Such a writer knows that its sum was cancelled, so it
/// will never add to that sum again.
struct tombstone_walk {
    slot_set const* seen_by = nullptr; // the writers that have seen the marked tombstones; null in the first walk
    std::size_t found = 0;             // how many tombstones were marked or freed
    std::size_t kept = 0;              // how many marked ones the second walk could not free
    /// The walks also mark and free the content of erased list elements. All members must have seen these erases.
    bool frees_erased_elements = false;
    /// They then also list the trees, as the three maps of each (tree_shape.hpp).
    std::vector<std::array<map_body*, 3>> trees{};
    /// And each `latest` that keeps concurrent writes which it does not show.
    std::vector<register_body*> with_losers{};
};

} // namespace dunlin
