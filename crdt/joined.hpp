// type: kind V
// Joined: holds a value of your own lattice type, that is, a type with a `join` function (docs/guides/own_types.md).
//
//   struct extent {                           a described struct of values, or a class with bytes of its own
//       std::uint32_t width = 0, height = 0;
//       void join(extent const& x) { width = std::max(width, x.width), height = std::max(height, x.height); }
//       bool operator==(extent const&) const = default;
//   };
//   BOOST_DESCRIBE_STRUCT(extent, (), (width, height))
//   dunlin::joined<extent> page;            page.join({80, 24});            page.value().height
//
// Your lattice type L must follow these rules. L() is the bottom: the value before any write. a.join(b) is idempotent,
// commutative and associative, and a.join(L()) is a. Equal values have equal bytes. `check_type<L>`
// (lib/sim/check_type.hpp) tests all this.
//
// Concurrent  both writes are kept, and value() is their join. The next join by a node that has seen both replaces
//             them.
//
// A join that adds nothing to the present value is no change, so it does not protect the value from a concurrent erase.
// A join that adds something writes the whole joined value. An erase that has not seen this write leaves the whole
// value, including the parts that the erase had seen.
//
// This program may be unable to read a write, or a part of it. Examples are bytes that decode refuses, a member that
// the struct does not have, a number too great for its member, and NaN. Then value() lacks that data. The write is kept
// beside the value until a program that can read it joins something, or until a reset or an erase. If decode accepts a
// write that encode would write differently, the write is read and also kept. Each such write costs one decode at every
// change. A program that does not know L treats the field as `siblings` of bytes.
// State   Like `siblings` (register.hpp), it keeps one write, and at most one more per writer until a join replaces
//         them.
// Size    It takes 24 bytes and an L. Each further write takes 48 bytes plus its encoding. The first of these also
//         takes 88 bytes and another L.
// Cost    A read only reads memory. The first read after a concurrent write also decodes and joins that write. A change
//         copies, joins and compares an L, and sends 1 byte and all of L. Keep L small, and use maps and sets for data
//         that grows.
// Errors  out_of_bound if the encoded value exceeds 1 MiB.
// Source  state-based CRDT as a join semilattice: Shapiro et al. 2011 (RR-7506); dots make it removable.
#pragma once
#include "type/register.hpp"

namespace dunlin {

/// What joined<L> requires. The static_asserts of joined<L> say which part is missing.
template <class L>
concept lattice = value<L> && std::default_initializable<L> && std::copyable<L> && std::equality_comparable<L> &&
    requires(L& x, L const& y) {
    x.join(y);
};

template <class L> class joined : public register_body {
    static_assert(std::default_initializable<L>,
                  "a lattice needs a default constructor: L() must be its bottom, the value before any change");
    static_assert(std::copyable<L>, "a lattice must be copyable and assignable");
    static_assert(std::equality_comparable<L>, "a lattice needs operator==, to detect a join that changes nothing");
    static_assert(
        requires(L & x, L const& y) { x.join(y); }, "a lattice has `void join(L const& other)`");
    static_assert(value<L>, "a lattice has bytes: it is described (BOOST_DESCRIBE_STRUCT) and holds values, or it has "
                            "`void encode(dunlin::encoder&) const` and `void decode(dunlin::decoder&)`");
    friend class register_body;
    /// The value of one write; join_of_writes() adds the others. After a change in this turn, it is the join of all.
    L value_{};

    /// Returns the join of concurrent writes. It is not inlined, so that value() stays small and can be inlined.
    [[gnu::noinline]] L const& join_of_writes() const {
        return together(value_, [](L& all, bytes_view b) {
            L one{};
            if (read(b, one) <= fit::part) all.join(one);
        });
    }
    /// Reads one write. Sets `one` to L() if the written value cannot be read faithfully: a number was too great for a
    /// member, a variant had another alternative, or the value is not equal to itself (NaN).
    static fit read(bytes_view bytes, L& one) {
        auto how = value_codec<L>::get(bytes, one);
        if (how <= fit::part && one == one) return how;
        one = L();
        return std::max(how, fit::nearest);
    }
    static bool holds(bytes_view bytes) {
        L one{};
        return read(bytes, one) <= fit::whole;
    }

public:
    using lattice_type = L;
    joined() = default;
    joined(joined&&) = default;

    /// Returns true if this adds something to the value. If not, or if the result is not equal to itself (NaN), nothing
    /// changes.
    bool join(L const& other) {
        L all = value();
        all.join(other);
        if (all == value() || !(all == all)) return false;
        add_to(value_, std::move(all));
        return true;
    }
    /// Removes all writes that this node has seen.
    void reset() { reset_of(value_); }
    bool empty() const { return holds_nothing(); }
    /// The join of all writes that this node has seen; L() if there are none. Valid until the next change.
    L const& value() const {
        if (shows_all()) [[likely]]
            return value_;
        return join_of_writes();
    }
    L const* operator->() const { return &value(); }

    static type_ops const& of() {
        static auto const& one = *new auto([] {
            auto access = access_of<joined, L>(value_codec<L>::kind);
            access.holds = holds;
            access.read = [](void const* v) { static_cast<joined const*>(v)->value(); };
            access.join = [](void* v, bytes_view b) {
                L other{};
                if (read(b, other) <= fit::part) static_cast<joined*>(v)->join(other);
            };
            access.get = [](void* v, bytes_view b) { return read(b, static_cast<joined*>(v)->value_); };
            return make_register_ops(access, register_view::siblings);
        }());
        return *one;
    }
};

} // namespace dunlin
