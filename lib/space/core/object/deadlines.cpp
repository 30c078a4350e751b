#include "deadlines.hpp"
#include <limits>

namespace dunlin {

std::int64_t first_deadline_ms(object const& o) {
    if (!o.type()->may_end) return 0;
    expiry_walk e{0, std::numeric_limits<std::int64_t>::min(), {}, 0};
    // A presence expires with its lease, but leases are normally renewed. So treat each lease as lasting for
    // blind_ms from now. Otherwise the object would be loaded needlessly whenever a lease seems to end. That includes
    // the lease of this run, because the row outlasts the run.
    e.leases_from_ms = o.now_ms() + blind_ms;
    o.fields().end(const_cast<object&>(o).value(), e);
    auto first = std::min(o.fields().deadline_ms(o.value()), e.next_ms);
    return first == never_ms ? 0 : std::max<std::int64_t>(first, 1);
}

std::int64_t next_end_ms(object const& o) {
    expiry_walk e{o.now_ms(), o.now_ms(), [](auto, auto&, bool) { return never_ms; }, 0};
    o.fields().end(const_cast<object&>(o).value(), e);
    return std::min(o.fields().deadline_ms(o.value()), e.next_ms);
}

} // namespace dunlin
