// type: kind P
// Presence: holds names that nodes announce, each with a value, for example who is in a room. An announcement ends when
// its node stops or fails.
//
//   struct room {
//       dunlin::presence<seat> who;
//   };
//   room->who.announce("ada", seat{3});                     shown until this node stops, fails or calls leave()
//   room->who.leave("ada");
//   for (auto [name, here] : room->who) here.value();
//
// Concurrent  if two nodes announce the same name, the later announcement is shown. If its node stops or fails, the
//             earlier one is shown. A node can take over a name from another node by announcing that name.
//
// An announcement is shown while the run that made it has a lease. A run renews its lease every 20 seconds, each time
// for 90 seconds, and stop() ends the lease. One change of one object renews the lease for all announcements of the run
// in the space (lib/space/features/leases.hpp). So an unchanged announcement causes no traffic of its own. When a node
// fails, all its announcements end at once, on every node by its own clock. Later they are erased like elements with an
// expiry. If something needs a deadline of its own, use a map element with an `expiry` instead.
// State   It is a map from names to registers like `latest`.
// Size    It takes 16 bytes. Each name takes about 90 bytes plus its value.
// Cost    An announcement sends the name, 3 bytes and the value. The lease takes 20 bytes.
// Errors  They are those of a map.
// Source  leases: Gray, Cheriton 1989 (SOSP 12); awareness as in y-protocols, but with a lease per node, not per name.
#pragma once
#include "map.hpp"
#include "type/register.hpp"

namespace dunlin {

template <class T> class presence;

/// What was announced under a name.
template <class T> class present : public register_body {
    friend class register_body;
    friend class presence<T>;
    checked<T> value_{};

    void say(T v) { write_to(value_, std::move(v)); }
    void reset() { reset_of(value_); }

public:
    present() = default;
    present(present&&) = default;

    /// The latest value that was announced by a node that is present.
    T value() const {
        auto shown = shown_by_lease();
        if (!shown) return value_;
        T other{};
        value_codec<T>::get(*shown, other);
        return other;
    }

    static type_ops const& of();
    static value_access access(char kind) { return access_of<present, T>(kind); }
};

template <class T> class presence : public map<std::string, present<T>> {
    using names = map<std::string, present<T>>;

public:
    using argument = typename names::argument;

    /// Shows the name until this node stops or fails. Call it again to change the value.
    void announce(argument name, T v) {
        names::operator[](name)->say(std::move(v));
        if (this->is_attached()) this->head().up->announced(this->head());
    }
    /// Removes the name, whichever node announced it. Returns true if it was shown.
    bool leave(argument name) { return names::erase(name); }

    // These functions of the map are deleted: use announce() and leave() instead.
    void operator[](argument) = delete;
    void erase(argument) = delete;
};

template <class T> type_ops const& present<T>::of() {
    static auto const& one = *new auto(make_register_ops(access(value_codec<T>::kind), register_view::presence));
    return *one;
}

} // namespace dunlin
