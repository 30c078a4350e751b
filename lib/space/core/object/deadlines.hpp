// Deadlines: when an object, or something in it, expires (crdt/expiry.hpp). Each row of the file stores the first such
// time, so that expired objects can be found without reading all others.
#pragma once
#include "object.hpp"

namespace dunlin {

/// A delta for a cold object is not decoded, so nobody sees whether it sets a deadline. The object is therefore loaded
/// and checked this many milliseconds after the delta came.
constexpr std::int64_t blind_ms = 3'600'000;

/// The earliest deadline in the object, to be stored in its row; 0: none.
std::int64_t first_deadline_ms(object const& o);
/// The deadline to store when deltas are added to the row of an object without being decoded. The real deadline is
/// unknown then, so this is the time at which the object must be loaded and checked. 0: the type has no deadlines.
inline std::int64_t look_at_row_ms(object_type const& type, std::int64_t now_ms) {
    return type.may_end ? now_ms + blind_ms : 0;
}
/// The earliest time at which the object, or something in it, may expire.
std::int64_t next_end_ms(object const& o);

} // namespace dunlin
