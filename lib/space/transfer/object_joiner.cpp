#include "object_joiner.hpp"

namespace dunlin {

/// Computes the version vectors of this space and of the peer's state. It does so again whenever the table of writers
/// has grown, because a new writer may be a closed run. Such a run has no head, but the vectors must count its entries
/// as seen.
void object_joiner::look() {
    auto& table = ours_.table();
    if (std::exchange(writers_, table.size()) == table.size()) return;
    seen_by_us_ = ours_.seen();
    seen_by_them_ = theirs_.seen();
}

version_vector const& object_joiner::reach() {
    look();
    return seen_by_them_;
}

bool object_joiner::reaches_all_of_ours() {
    look();
    return seen_by_them_.covers(seen_by_us_);
}

void object_joiner::join(object& ours, object* theirs, bool is_known) {
    look();
    ours.will_change();
    // A counter keeps one sum for all retired runs of a node. Before a join, both sides must agree on which runs are
    // retired. So the later of their two closings is applied to both objects.
    auto& closed = ours_.closed().closing() < theirs_.closed().closing() ? theirs_.closed() : ours_.closed();
    if (auto runs = folding_.of(closed)) {
        ours.fields().fold(ours.value(), *runs);
        if (theirs) theirs->fields().fold(theirs->value(), *runs);
    }
    version_vector const nothing;
    join_context j{is_known ? seen_by_us_ : nothing, seen_by_them_, self_, &ours_.table()};
    ours.fields().join(ours.value(), theirs ? theirs->value() : nullptr, j);
}

} // namespace dunlin
