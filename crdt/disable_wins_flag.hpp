// type: kind D
// Disable-wins flag: a boolean in which a disable wins over a concurrent enable.
//
// Concurrent  if one node enables the flag and another disables it, the flag is disabled. An enable removes the
//             disables that it has seen, and only those.
//
// A delta and a state are encoded as follows (notation: bytes/codec.hpp). `what` is 0 for a reset, 1 for a disable, and
// 2 for an enable.
//   delta := u 3 * removed + what | removed x {u writer, u number}
//   state := dots of enables, dots of disables
//
// A disable leaves its dot behind (a tombstone: not live, not in digests). Without it, the disable could not win over
// an enable that arrives later. A reset removes the dots of both enables and disables, and so does an erase of the
// object or element that contains the flag. Neither counts as a disable.
// State   It keeps a dot for each concurrent change.
// Size    It takes 24 bytes.
// Cost    Every operation is O(1). A delta has 1 to 5 bytes.
// Errors  It reports no errors.
// Source  disable-wins flag: as a remove-wins set of one element, Zawirski et al. 2016 and AntidoteDB (flag_dw).
#pragma once
#include "type/type_ops.hpp"

namespace dunlin {

class disable_wins_flag : public field {
public:
    disable_wins_flag() = default;
    disable_wins_flag(disable_wins_flag&&) = default;

    void enable() {
        touch();
        change_ = change::enable;
    }
    /// Counts as a change even if the flag is already off, and wins over concurrent enables.
    void disable() {
        touch();
        change_ = change::disable;
    }
    /// Removes all enables and disables that this node has seen. The flag is then off, but a concurrent enable wins.
    void reset() {
        touch();
        change_ = change::forget;
    }
    /// True if the last change of the running turn was reset().
    bool was_reset() const { return change_ == change::forget; }
    disable_wins_flag& operator=(bool on) {
        on ? enable() : disable();
        return *this;
    }
    disable_wins_flag& operator=(disable_wins_flag const& other) { return *this = other.value(); }
    bool value() const {
        return change_ == change::none ? !enables_.empty() && disables_.empty() : change_ == change::enable;
    }
    operator bool() const { return value(); }

    static type_ops const& of();

private:
    friend class disable_wins_flag_ops;
    enum class change : std::uint32_t { none, disable, enable, forget };
    change change_ = change::none;
    dot_set enables_, disables_;
};
static_assert(sizeof(disable_wins_flag) == 24);

} // namespace dunlin
