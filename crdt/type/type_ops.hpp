// Type operations: what structs, maps and tools call to handle a field without knowing its C++ type.
//
// Operations have no state of their own, never change and are shared; the value is passed as a pointer. So ordinary
// loops handle structs, map children, cold objects, tools, and fields that this program does not declare. These loops
// are compiled once, and a user's source file instantiates almost nothing.
//
//   kind := C | B                    counter, bounded counter
//         | F | D                    flag: enable wins, disable wins
//         | R value | V value        last-writer-wins register, multi-value register
//         | X value | N value        maximum, minimum
//         | < name > kind            a kind that older nodes can keep and pass on; later_kind.hpp has the rules
//         | A                        text
//         | I                        the lives of an object whose erase wins
//         | E i                      expiry
//         | P value                  presence, of one name
//         | T value                  ephemeral; deltas and states contain neither ephemerals nor maps of them
//         | S value | G value | W value   set: add wins, grow-only, remove wins
//         | M value kind             map: key, child
//         | L value | L kind         list of values, of fields
//         | { name }                 described struct; its members are in the schema of the space
//   value := i | u | b | d | s | y | v | a    (crdt/bytes/value.hpp)
//
// Rules for a new type:
//   - Its operations are never destroyed, because a static node or snapshot may need them while the program ends.
//   - A delta names removals before additions.
//   - If flush returns false, it has written nothing.
//   - join_delta is called only after check has passed, and never while marks of a turn are set (field.hpp).
//   - Equal states encode to equal bytes, whatever slots the writers have.
//   - A tombstone (a counter's cancelled slots, a disable, an erased element) is not live, and live_only leaves it out.
//
// The values of ephemerals (ephemeral.hpp) are sent separately: no entry and no state contains them. Each is named by a
// path that starts at its object. Each struct, map or list on the way adds one part to the path:
//   path    := id 4, below        below := nothing | bytes key, below | element, below | id 4, below
//   element := writer id 24, number 8, n 4     of a list: the global name of its first unit (list_ephemerals.cpp)
//
// Folder crdt/type/: what all types share: the operations of a type, its fields, structs of fields. Read next:
// field.hpp (what a user holds), struct.hpp (several fields) and kind_registry.hpp (types that this program does not
// declare). register.hpp and table.hpp are the two ways to store values.
#pragma once
#include "field.hpp"
#include "ops_context.hpp"
#include <boost/json/fwd.hpp>
#include <concepts>
#include <functional>
#include <iosfwd>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

class applying;
class struct_ops;
class ephemeral_ops;

/// No deadline.
constexpr std::int64_t never_ms = std::numeric_limits<std::int64_t>::max();

/// The dots of all writes that have set the same deadline. The expiry sweeper chooses one of their writers to do the
/// erase. It needs the full list, so that every node makes the same choice.
using deadline_setters = std::vector<dot>;

/// A walk over the elements of maps and lists that have deadlines (expiry.hpp). An element that is due is removed by an
/// ordinary erase.
struct expiry_walk {
    std::int64_t since_ms, now_ms;
    /// Returns the time at which this node should erase an element, given its deadline and the writes that set it.
    std::function<std::int64_t(std::int64_t deadline_ms, deadline_setters const&, bool by_lease)>
        goes_at_ms; // if this function is null, the walk erases nothing and only computes next_ms
    std::size_t erase_max;
    std::size_t looked = 0, erased = 0;
    deadline_setters set_by{};
    bool expired = false;            // an element expired in (since_ms, now_ms]
    std::int64_t next_ms = never_ms; // when the next element expires, or is to be erased
    std::int64_t leases_from_ms =
        std::numeric_limits<std::int64_t>::min(); // if set, each lease is treated as ending at this time
};

/// How much of a type consists of ephemerals. For a map of ephemerals it is `all`. For a struct it is never `all`, even
/// if the struct has only ephemerals.
enum class ephemerals_in : std::uint8_t { nothing, some, all };

/// The state of one ephemeral, which the space passes down to the field. If `value` is empty, the ephemeral was reset
/// or is not known any more.
struct showing {
    decoder& below; // the rest of the path, from the present value down to the ephemeral
    std::optional<bytes_view> value;
    std::uint64_t stamp;
    std::int64_t told_ms;
};

/// Makes a change again that was rolled back. It takes the value, which must be as it was before the change.
using redo_step = std::function<void(void*)>;

class type_ops {
public:
    virtual ~type_ops() = default;

    /// Returns the operations of a user's struct: those of this type if it is a struct, or those of the struct that a
    /// map or a list contains at any depth. Null if there is no such struct.
    virtual struct_ops const* nested() const { return nullptr; }

    /// True if the program has declared the value as a time point. Its kind is that of any other whole number.
    virtual bool is_time() const { return false; }

    /// True for a register that reads as something else than zero while it is empty.
    virtual bool has_default() const { return false; }

    ephemerals_in ephemerals() const { return ephemerals_in_; }
    /// True for a struct that has only ephemerals. Ephemerals alone do not make a struct exist.
    virtual bool is_ephemeral_alone() const { return false; }
    /// The ephemeral that the path `below` names. Null if there is none, which can happen because other nodes may send
    /// any path.
    virtual ephemeral_ops const* ephemeral_at(decoder& /*below*/, unsigned /*depth*/ = 0) const { return nullptr; }
    /// True if an ephemeral in the value is set. Then the value stays in memory, even if it holds nothing else.
    virtual bool holds_ephemeral(void const*) const { return false; }
    /// Sets an ephemeral to a value that was received. This does not count as a change. Call it only with a path that
    /// ephemeral_at accepts, and never while the running turn has unsealed changes in the value.
    virtual void show(void*, showing const&) const {}
    /// Resets the ephemerals in the value, as a change of the running turn. Other fields stay as they are.
    virtual void drop_ephemerals(void*) const {}
    /// Copies the ephemerals of one value to another one that has the same state.
    virtual void copy_ephemerals(void const* /*from*/, void* /*to*/) const {}

    std::string const& kind() const { return kind_; }
    std::size_t size() const { return size_; }

    virtual void make(void* at) const = 0;
    virtual void destroy(void* v) const = 0;
    virtual void attach(void* v, header& h, unsigned member) const = 0;

    /// True if something in the value is live, or will be when this turn is sealed.
    virtual bool live(void const* v) const = 0;
    /// True if a value of this type, or something below that value, may have a deadline.
    virtual bool may_end() const { return false; }
    /// When the value expires, or never_ms; and which writes have set that deadline.
    virtual std::int64_t deadline_ms(void const*, deadline_setters* = nullptr) const { return never_ms; }
    /// True if the value is live and has not expired.
    virtual bool shows(void const* v, std::int64_t) const { return live(v); }
    /// Looks for expired elements in the maps and lists of the value (see expiry_walk). The value's own deadline is not
    /// checked.
    virtual void end(void*, expiry_walk&) const {}
    /// True if the value holds nothing, not even a tombstone. Then its memory can be freed.
    virtual bool vacant(void const* v) const = 0;

    /// Writes this turn's change as a delta, adds it to the state under the dot f.at, and clears the marks. Returns
    /// false if there was nothing to write. If f.more is set, the entry is full: flush the rest into the next entry,
    /// before anything else happens.
    virtual bool flush(void* v, delta_writer& f) const = 0;
    /// An upper limit for the bytes that flush would write.
    virtual std::size_t weigh(void const* v) const = 0;
    /// Undoes this turn's change, except for the values of registers: the undo log restores these.
    virtual void rollback(void* v) const = 0;
    /// Records this turn's change. Null if the type cannot repeat its changes.
    virtual redo_step redo(void const*) const { return {}; }
    /// Erases the value, as a change of the running turn. Only the writes that this node has seen are removed.
    virtual void erase(void* v) const = 0;
    /// False if the value must not be erased, because it has a bounded counter whose rights other nodes may spend.
    virtual bool may_erase(void const*) const { return true; }
    /// Adds to `r` all dots from before this turn, also those of tombstones, so that `r` removes everything. Counters
    /// add no dots: when a counter is erased, its own delta cancels the sums of its writers.
    virtual void collect(void const* v, removal& r) const = 0;

    /// Reads one delta and changes nothing. c.in fails if the delta is malformed.
    virtual void check(delta_validator& c) const = 0;
    virtual void join_delta(void* v, delta_reader& a) const = 0;
    virtual void drop(void* v, removal const& r) const = 0;
    /// Joins the state `other` into `v`. A null `other` stands for an empty value.
    virtual void join(void* v, void const* other, join_context const& j) const = 0;

    /// Each counter in the value replaces the additions of the given closed runs by one sum for each node, and frees
    /// the tombstones of these runs. Call it only between two turns. Two states are joined only when both have folded
    /// the same runs.
    virtual void fold(void*, folded_runs const&) const {}
    /// Marks or frees the tombstones of counters, between two turns. Afterwards the value may be vacant.
    virtual void sweep(void*, tombstone_walk&) const {}

    /// True if a text or a list in the value has elements.
    virtual bool holds_sequence(void const*) const { return false; }

    /// True if this type, or a type below it, is a text or a list. Undeclared fields do not count.
    virtual bool may_forget() const { return false; }

    /// Copies a value without unsealed changes into a new one of a snapshot. Parts that snapshots share get `refusing`
    /// as their owner. The default encodes and decodes the value.
    virtual void freeze(void const* from, void* to, owner& refusing) const;
    virtual void each_slot(void const* v, slot_set& s) const = 0;
    virtual void encode(void const* v, state_writer& s) const = 0;
    /// Decodes into a value that was just made. l.in fails if encode would not have written these bytes.
    virtual void decode(void* v, state_reader& l) const = 0;

    virtual void to_json(void const* v, boost::json::value& out) const = 0;
    /// Makes a change that is given by name, with an argument in JSON (operation.hpp). Throws bad_operation.
    virtual void apply(applying& a) const = 0;
    virtual std::size_t heap_bytes(void const* v) const = 0;

protected:
    type_ops(std::string kind, std::size_t size, ephemerals_in a = ephemerals_in::nothing)
        : ephemerals_in_(a), kind_(std::move(kind)), size_(size) {}
    ephemerals_in ephemerals_in_;

private:
    std::string kind_;
    std::size_t size_;
};

/// The greatest number of writers whose changes one entry can erase (net/wire/entry.hpp has room for twice as many).
constexpr std::size_t writers_erased_max = 32768;
inline bool has_too_many_writers(type_ops const& p, void const* v) {
    slot_set used;
    p.each_slot(v, used);
    std::size_t n = 0;
    used.each([&](std::uint32_t) { ++n; });
    return n > writers_erased_max;
}

std::string json_text(type_ops const& p, void const* v);

template <class Out>
concept text_stream = std::derived_from<Out, std::basic_ostream<char, typename Out::traits_type>>;

/// A field whose value has an operator<< that is visible here. Enums are excluded: their operator<< may be declared
/// elsewhere, and here they would print as numbers.
template <class F>
concept prints_as_value = std::derived_from<F, field> && requires(std::ostream& out, F const& f) {
    requires !std::is_enum_v<std::remove_cvref_t<decltype(f.value())>>;
    out << f.value();
} && !requires(F const& f) { f.values(); };

/// A field prints like its value. It prints as JSON if it has no single value (set, map, siblings), or if the value has
/// no operator<<. A program can define its own operator<< for a field or for its value. The compiler prefers that
/// operator to the two below.
template <text_stream Out, prints_as_value F>
std::basic_ostream<char, typename Out::traits_type>& operator<<(Out& out, F const& f) {
    return out << f.value();
}

class shown_field {
    void const* field_;
    void (*print_)(std::ostream&, void const*);

    template <class F> static void print(std::ostream& out, void const* field) {
        auto& f = *static_cast<F const*>(field);
        if constexpr (
            requires { out << f.value(); } && !requires { f.values(); })
            out << f.value();
        else
            out << json_text(F::of(), &f);
    }

public:
    template <std::derived_from<field> F>
    requires requires { F::of(); }
    shown_field(F const& f) : field_(&f), print_(print<F>) {}
    void print(std::ostream& out) const { print_(out, field_); }
};
template <int = 0> std::ostream& operator<<(std::ostream& out, shown_field const& f) {
    f.print(out);
    return out;
}

/// An upper limit for the size in bytes of a removal that erases everything the value held before this turn. Such a
/// removal has one dot for each writer.
inline std::size_t removal_bytes(type_ops const& p, void const* v) {
    slot_set used;
    p.each_slot(v, used);
    std::size_t bytes = 16;
    used.each([&](std::uint32_t) { bytes += 16; });
    return bytes;
}

} // namespace dunlin
