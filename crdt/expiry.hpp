// type: kind E
// Expiry: a deadline, after which the struct that contains it is expired and no longer shown (time to live).
//
//   struct session {
//       dunlin::latest<std::string> user;
//       dunlin::expiry expires;                        for the whole object, or for the element of a map
//   };
//   session->expires(30min);                           expires 30 minutes from now
//   session->expires.keep(30min);                      at least 30 minutes from now; call it at each request
//   dunlin::map<std::string, dunlin::expiry> online;   keys that expire: online["alice"](30s)
//
// Concurrent  the later deadline wins. A node that has seen a deadline can replace it, also by an earlier one. Each
//             change of the struct writes the deadline again. So a change by a node that did not know that the struct
//             had expired cannot bring the struct back without a deadline. Only the program's changes do that. The
//             erase of an expired element does not, so it cannot undo an earlier deadline that another node has set.
//
// Nothing is sent at the deadline. Each node stops showing the struct by its own clock. About a minute later, the node
// that set the deadline erases the struct by an ordinary erase (expiry_sweeper.hpp). It waits because clocks
// may differ by that much. A write after the deadline begins with an empty struct that has no deadline. A struct that
// holds only a deadline does not exist. In a struct that belongs to no space, the time is always 0. An expired element
// of a list is still shown, unchanged, until it is erased (list.hpp).
// State, size and errors are those of a register (register.hpp).
// Cost    Setting the deadline sends 1 + 7 bytes. Every entry that changes the struct has 12 bytes more.
// Source  The deadline is a lattice: it is the greatest of the writes that have not been replaced (register.hpp).
#pragma once
#include "time_span.hpp"
#include "type/register.hpp"

namespace dunlin {

class expiry : public register_body {
    friend class register_body;
    friend class struct_ops;
    std::int64_t value_ = 0; // the deadline, in milliseconds since 1970

    std::int64_t now_ms() const { return is_attached() ? head().up->now_ms(head()) : 0; }
    /// Removes the deadline, but leaves value_ unchanged, because a rollback may need it. If the program does not
    /// declare this field, no undo log has a copy of the old value.
    void reset();

public:
    expiry() = default;
    expiry(expiry&&) = default;

    /// Sets the deadline to now + `after`. If `after` is 0 or less, the struct expires at once.
    void operator()(time_span<std::chrono::milliseconds> after);
    void operator=(time_span<std::chrono::milliseconds>) = delete; // use a call instead: session->expires(30min)
    /// Makes sure that the deadline is at least `after` from now, and never shortens it. Writes only if less time is
    /// left, and then adds an extra sixteenth of `after`. So it makes at most 16 entries per `after`, however often you
    /// call it.
    void keep(time_span<std::chrono::milliseconds> after);
    /// Removes the deadline, by writing one that is later than all others.
    void never();

    bool is_set() const { return !holds_nothing() && value_ != never_ms; }
    /// True if the deadline has passed, by this node's clock.
    bool is_over() const { return is_set() && value_ <= now_ms(); }
    /// In milliseconds since 1970; `never_ms` if there is no deadline.
    std::int64_t deadline_ms() const { return is_set() ? value_ : never_ms; }
    /// The time until the deadline: 0 if it has passed, milliseconds::max() if there is none.
    std::chrono::milliseconds left() const;

    static type_ops const& of();
};

} // namespace dunlin
