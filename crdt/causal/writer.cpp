#include "writer.hpp"
#include "../bytes/digits.hpp"
#include <algorithm>

namespace dunlin {

std::string hex_of(node_id const& n) { return to_hex({reinterpret_cast<char const*>(n.data()), n.size()}); }

std::uint32_t writers::intern(writer_id const& w) {
    if (auto const known = find(w); known != none) return known;
    if (ids_.size() == writers_max) return none;
    auto slot = std::uint32_t(ids_.size());
    slots_.emplace(w, slot);
    ids_.push_back(w);
    auto [it, first] = last_of_.try_emplace(w.node, slot);
    before_.push_back(first ? none : std::exchange(it->second, slot));
    return slot;
}

std::uint32_t writers::find(writer_id const& w) const {
    if (ids_.size() <= few_writers) {
        auto const it = std::ranges::find(ids_, w);
        return it == ids_.end() ? none : std::uint32_t(it - ids_.begin());
    }
    auto it = slots_.find(w);
    return it == slots_.end() ? none : it->second;
}

std::uint32_t writers::last_run(node_id const& n) const {
    auto it = last_of_.find(n);
    return it == last_of_.end() ? none : it->second;
}

bool writers::has_room(std::vector<writer_id> const& named, std::size_t most) const {
    if (ids_.size() + named.size() <= most) return true;
    std::size_t fresh = 0;
    for (auto& w : named) fresh += find(w) == none;
    return fresh == 0 || ids_.size() + fresh <= most;
}

} // namespace dunlin
