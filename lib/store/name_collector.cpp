#include "name_collector.hpp"
#include "../space/core/object/pending_deltas.hpp"

namespace dunlin {

void name_collector::begin(std::uint32_t last_space) {
    named_.clear();
    next_ = {last_space, 0, -1, 128, 256 << 10, true};
}

std::optional<name_collector::writer_numbers> name_collector::step(store_file& file) {
    auto page = file.list(next_);
    bool is_whole = std::all_of(page.items.begin(), page.items.end(), [&](auto& i) { return note(i.object); });
    if (file.broken() || !is_whole || (!page.end && page.items.empty())) {
        give_up();
        return std::nullopt;
    }
    next_.after = page.end ? -1 : std::int64_t(page.items.back().hash);
    if (page.end) --next_.space;
    if (is_reading()) return std::nullopt;
    return std::exchange(named_, {});
}

/// Adds the writers that the row refers to. A state begins with a list of its writers (docs/internals/disk.md). Returns
/// false if the row cannot be read.
bool name_collector::note(object_state const& row) {
    if (row.is != row_presence::present) return false;
    decoder in(row.state);
    for (auto n = row.state.empty() ? 0 : in.count(); n && in.ok(); --n) named_.insert(std::uint32_t(in.u()));
    return in.ok() && pending_deltas::read(row.deltas, [&](pending_deltas::record const& r) {
               named_.insert(r.writer);
               named_.insert(r.writers.begin(), r.writers.end());
               return true;
           });
}

} // namespace dunlin
