// Origins: lets the initial values of an object count once, although several nodes have created it at the same time.
//
// A creation writes the field dunlin.origin in its entry. A register keeps concurrent writes, so it has the dot and the
// stamp of each creation. The earliest creation of the greatest rank stays, and any node *retracts* the others: it
// removes what their entries have written, and nothing later.
// Retracting is an ordinary delta that every release can join, and it does no harm if several nodes make it.
//
// Counters, texts and lists are not removed by dots, so the value of the origin says what they have got:
//   origin := u8 rank | {id 4, i sum or n of the first unit, u units}                      (notation: bytes/codec.hpp)
//
// Not covered  bounded counters, and counters, texts and lists inside of a map.
#pragma once
#include "struct.hpp"

namespace dunlin {

class origins {
public:
    origins(struct_ops const& type, void* fields) : type_(type), fields_(fields) {}

    /// Ranks. Later writes may share the entry of the first, so it is never retracted. A claim of the key that follows
    /// revoked ones adds their number.
    static constexpr std::uint8_t in_atomic = 0, unclaimed = 1, claimed = 2;
    /// Call it in the turn of the creation, after the initial values.
    void record(kind_registry& kinds, std::uint8_t rank) const;
    /// The entry of some creation. Null if the object has no origin.
    dot any() const;
    /// A quick test: false if there is nothing to retract.
    bool are_several() const;

    struct origin {
        dot at;
        std::string parts;
    };
    /// One that must be retracted.
    std::optional<origin> late(writers const& table) const;
    /// The first step: erases its units from texts and lists, as a change of the running turn.
    void erase_units(origin const& of) const;
    /// The second step, in a turn without changes: writes the delta, and joins it. Leave the sums out if the run is
    /// closed, because counters may then have merged it with other runs.
    void retract(origin const& of, bool with_sums, delta_writer& f, kind_registry const& kinds,
                 writers const& table) const;

private:
    struct_ops const& type_;
    void* fields_;

    void const* field() const;
    /// Calls f(id, letter of the kind, value) for each field, also for undeclared ones.
    template <class F> void each(F f) const;
};

} // namespace dunlin
