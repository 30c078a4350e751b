// Field: the base of all field types. It finds the object that a value belongs to, and reports the first change in a
// turn.
//
//   [header 16 bytes][struct: field field field ...]      an object's struct, or a map child's
//        ^ up              | link: offset back to the header : 16 | number of the member : 10 | flags : 6
//        |                 v
//      owner <--- touched(header), once per turn and struct
//
// A field stores no pointer: its four bytes `link_` lead back to the header before its struct. The flag `quiet` means
// that there is nothing to report: the field is detached (a local variable, a unit test), or has already reported a
// change in this turn. So most changes cost only one test. A turn leaves marks in three places: the flag `quiet` of the
// field, a bit of `dirty` in its header, and what the type itself remembers. They are cleared when the turn is sealed
// or rolled back.
// Size    4 bytes a field, 16 a struct. A struct is at most 512 KiB and has at most 1,023 members.
// Threads a field is used on the executor of its space.
#pragma once
#include "../error.hpp"
#include <algorithm>
#include <atomic>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string_view>
#include <vector>

namespace dunlin {

/// The base of every element<V> of a map (map.hpp).
struct any_element {};

class field;
/// Any type except a field or an element of a map. A field can be compared with values of such types.
template <class U>
concept not_a_field = !std::derived_from<U, field> && !std::derived_from<U, any_element>;

/// A set, or a class that derives from one.
template <class F>
concept assignable_set = requires {
    typename F::braced_list;
};

/// Base of a latest<T> whose T has no sums (sums.hpp). It forbids += and ++. The compiler's error tells the user what
/// to do: it prints the line of the operator with its comment. Operators that a program defines itself are preferred to
/// these.
struct for_sums_use_dunlin_counter {
    struct any_number { // needs a conversion, so that the program's own operator is the better match
        template <class X> any_number(X const&);
    };
    void operator+=(any_number) = delete; // assign the new value, or for sums use dunlin::counter
    void operator-=(any_number) = delete; // assign the new value, or for sums use dunlin::counter
    void operator++() = delete;           // assign the new value, or for sums use dunlin::counter
    void operator++(int) = delete;        // assign the new value, or for sums use dunlin::counter
    void operator--() = delete;           // assign the new value, or for sums use dunlin::counter
    void operator--(int) = delete;        // assign the new value, or for sums use dunlin::counter
};

struct header;
class encoder;
class undeclared_fields;
class kind_registry;
class map_body;
class peer_rules;
class struct_ops;
class type_ops;
class writers;

/// Restores the old value of a register when an `atomic` is rolled back. Other types need no undo_step: they mark what
/// a turn has changed, and roll that back themselves.
class undo_step {
public:
    virtual ~undo_step() = default;
    virtual void undo() = 0;
};
using undo_log = std::vector<std::unique_ptr<undo_step>>;

/// The member of a struct that a field is, or that it lies in. Each pointer may be null.
struct field_place {
    struct_ops const* type = nullptr;
    unsigned member = 0; // its number
    kind_registry const* schema = nullptr;
    peer_rules const* peers = nullptr;
    std::string_view key{}; // of its object
};

/// How many nodes of this process have to obey rules that only their peers declare (peer_rules.hpp). While there is
/// none, an assignment need not look for such rules.
inline constinit std::atomic<int> nodes_with_peer_rules = 0;

/// The owner of a struct: the object, map or list that contains it.
class owner {
public:
    /// Called at the struct's first change in a turn. May throw `overloaded`; then nothing has changed.
    virtual void touched(header& of) = 0;
    /// Where to save old values; null unless an `atomic` is running.
    virtual undo_log* undo(header& of) = 0;
    /// Returns the fields of the struct that this program does not declare. If there are none, returns null. With
    /// `make`, it creates and returns an empty list instead.
    virtual undeclared_fields* unknown(header& of, bool make) = 0;
    /// Called when a bounded counter in the struct has too few rights on this node, or more than it needs. The owner
    /// should then have rights moved between nodes.
    virtual void rights_changed(header&) {}
    /// If the struct is an element of a map, returns the outermost of the nested maps that contain it; for an object,
    /// returns null. Sets `child` to the element type of the returned map. Appends to `path` the way from that map down
    /// to `inside`, which is a field of the struct.
    virtual map_body* outermost(header&, void const* /*inside*/, encoder& /*path*/, type_ops const*& /*child*/) {
        return nullptr;
    }
    /// Returns when the lease ends for a write with this writer and stamp, in milliseconds since 1970 (presence.hpp).
    virtual std::int64_t lease_ms(header&, std::uint32_t /*writer*/, std::uint64_t /*stamp*/) {
        return std::numeric_limits<std::int64_t>::max();
    }
    /// Called when a presence in the struct announces a value. The value is shown only while this run has a lease.
    virtual void announced(header&) {}
    /// Milliseconds since 1970 by this node's clock; always 0 if there is no clock.
    virtual std::int64_t now_ms(header&) { return 0; }
    /// Called before a guarded field is set (field_rules.hpp). Throws outside of create() and update().
    virtual void changes_guarded(header&, std::string_view /*name*/) {}
    /// Called before += or -= on a latest in the struct. Throws if a concurrent write could undo the sum.
    virtual void adds_to_value(header&) {}
    /// True if only transactions change the struct, so that no change is concurrent with another.
    virtual bool is_transactional(header&) { return false; }
    /// For messages: the name of the member with this number, with that of its struct.
    virtual std::string name_of_member(unsigned /*number*/) const { return "a field of an element"; }
    /// For the member of the struct that has this number.
    virtual field_place place_of(header&, unsigned /*member*/) { return {}; }
    /// True if some program of the cluster has the field with this id in the struct with this name.
    virtual bool schema_has(header&, std::string_view /*type*/, std::uint32_t /*id*/) { return false; }
    /// The table that maps slots to writer ids, or null if there is none. Lists need it to name their elements.
    virtual writers const* writer_ids(header&) { return nullptr; }
    /// The length in bytes of the path down to this struct: the map keys and list element names above it. It counts
    /// towards the size limit for the path of an ephemeral.
    virtual std::size_t path_bytes(header&) { return 0; }
    /// In a snapshot, returns an owner that refuses changes, and lasts for ever. Otherwise null.
    virtual owner* read_only() { return nullptr; }
    /// For a handle that points into an element: it becomes false when that is freed. Null for an object.
    virtual std::shared_ptr<bool const> lifetime(header&) { return nullptr; }

protected:
    ~owner() = default;
};

struct header {
    static constexpr std::uint32_t erased = std::uint32_t(1) << 31, undeclared_left = std::uint32_t(1) << 30;
    static constexpr unsigned shared_bit = 29;
    static constexpr std::uint32_t frozen = ~std::uint32_t(0); // the place of a struct that nobody may change

    owner* up = nullptr;
    /// One bit for each changed member; bit 29 stands for all members from 29 on. Bit 30: undeclared fields were
    /// changed, and not all of these changes are in an entry yet. Bit 31: the whole struct was erased.
    std::uint32_t dirty = 0;
    std::uint32_t place = 0; // in a map: the position of this element in the map's table

    static std::uint32_t bit(unsigned member) { return std::uint32_t(1) << std::min(member, shared_bit); }
};

/// Part of a handle that points to a field. It knows whether the element that contains the field is still there.
class field_anchor {
    std::shared_ptr<bool const> is_there_;

public:
    explicit field_anchor(field const& of);
    bool holds() const { return !is_there_ || *is_there_; }
    void require() const {
        if (!holds()) throw_erased();
    }
    [[noreturn]] static void throw_erased();
};

class field {
    static constexpr std::uint32_t quiet = 1, attached = 2, type_flag = 4, unreadable = 8;
    std::uint32_t link_ = quiet;

protected:
    field() = default;
    /// The new field belongs to no struct, so link_ is not copied.
    field(field&& other) {
        if (other.is_attached()) refuse_move();
    }
    field(field const&) = delete;
    field& operator=(field const&) = delete;
    ~field() = default;

    /// Call this before each change. Returns true on the first change of an attached field in a turn.
    bool touch() {
        if (link_ & quiet) [[likely]]
            return false;
        touch_first();
        return true;
    }
    undo_log* undo() const { return link_ & attached ? head().up->undo(head()) : nullptr; }
    /// One bit that a type may use as it likes. A move does not copy it.
    bool has_type_flag() const { return link_ & type_flag; }
    void set_type_flag(bool on) { link_ = on ? link_ | type_flag : link_ & ~type_flag; }

public:
    bool is_attached() const { return link_ & attached; }
    bool is_dirty() const { return (link_ & (quiet | attached)) == (quiet | attached); }
    /// True if its value was stored with a type that this program cannot convert (struct_retypings.cpp).
    bool is_unreadable() const { return link_ & unreadable; }
    void set_unreadable(bool is) { link_ = is ? link_ | unreadable : link_ & ~unreadable; }
    field_place place() const { return is_attached() ? head().up->place_of(head(), member()) : field_place(); }
    /// The place of a member of one of its elements, which have the type `child`.
    field_place place_below(type_ops const* child, unsigned member) const;
    /// Throws if the program of a peer does not allow this value in the field, or in its set or list.
    void check_for_peers(std::string_view value) const {
        if (nodes_with_peer_rules.load(std::memory_order_relaxed)) [[unlikely]]
            check_peer_rules(value, nullptr);
    }
    /// With `child`, the field is a map with such elements, and the value is a key.
    void check_peer_rules(std::string_view value, type_ops const* child) const;
    unsigned member() const { return link_ >> 6 & 1023; }

    header& head() const {
        auto at = const_cast<char*>(reinterpret_cast<char const*>(this));
        return *reinterpret_cast<header*>(at - (std::size_t(link_ >> 16) << 3));
    }
    void attach(header& h, unsigned member) {
        auto offset = std::size_t(reinterpret_cast<char*>(this) - reinterpret_cast<char*>(&h));
        require(offset % 8 == 0 && offset / 8 < 65536 && member < 1024,
                "a struct of fields is at most 512 KiB and has at most 1,023 members; split it");
        link_ = std::uint32_t(offset / 8) << 16 | member << 6 | attached | (link_ & (type_flag | unreadable));
    }
    /// The turn is over: the next change has to be reported again.
    void settle() {
        if (link_ & attached) link_ &= ~quiet;
    }
    /// Reports a change although the field itself stays as it is. Used when its struct is erased.
    void report() { touch(); }

private:
    [[noreturn]] static void refuse_move();

    [[gnu::noinline]] void touch_first() {
        auto& h = head();
        if (h.place == header::frozen) h.up->touched(h); // it throws, before other threads could see a mark
        auto before = h.dirty;
        h.dirty |= header::bit(member());
        if (!before) {
            try {
                h.up->touched(h);
            } catch (...) {
                h.dirty = 0;
                throw;
            }
        }
        link_ |= quiet;
    }
};

inline field_anchor::field_anchor(field const& of)
    : is_there_(of.is_attached() ? of.head().up->lifetime(of.head()) : nullptr) {}

} // namespace dunlin
