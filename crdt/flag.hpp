// type: kind F
// Flag: a boolean in which an enable wins over a concurrent disable (enable-wins flag).
//
// Concurrent  if one node enables the flag and another disables it, the flag is enabled. A disable removes the enables
//             that it has seen, and only those.
//
// A delta names the enables that it removes, and says whether it adds one. A state has the dots of the enables
// (notation: bytes/codec.hpp):
//   delta := u 2 * removed + enabled | removed x {u writer, u number}
//   state := dots
//
// State   It keeps a dot for each concurrent enable, usually one or none. A disable leaves no tombstone.
// Size    It takes 16 bytes.
// Cost    Every operation is O(1). A delta has 1 to 5 bytes.
// Errors  It reports no errors.
// Source  enable-wins flag: Shapiro et al. 2011 (RR-7506) as an observed-remove set of one element.
#pragma once
#include "type/type_ops.hpp"

namespace dunlin {

class flag : public field {
public:
    flag() = default;
    flag(flag&&) = default;

    void enable() {
        touch();
        change_ = change::enable;
    }
    void disable() {
        touch();
        change_ = change::disable;
    }
    flag& operator=(bool on) {
        on ? enable() : disable();
        return *this;
    }
    flag& operator=(flag const& other) { return *this = other.value(); }
    bool value() const { return change_ == change::none ? !dots_.empty() : change_ == change::enable; }
    operator bool() const { return value(); }

    static type_ops const& of();

private:
    friend class flag_ops;
    enum class change : std::uint32_t { none, enable, disable };
    change change_ = change::none;
    dot_set dots_;
};
static_assert(sizeof(flag) == 16);

} // namespace dunlin
