#include "fitness.hpp"
#include <algorithm>

namespace dunlin::sharding {

fitness fitness_report::of(std::uint32_t shard) const {
    auto const it = exceptions.find(shard);
    return it == exceptions.end() ? usual : it->second;
}

std::string fitness_report::bytes() const {
    encoder out;
    out.u8(std::uint8_t(usual));
    out.u(exceptions.size());
    for (auto const& [shard, is] : exceptions) {
        out.u(shard);
        out.u8(std::uint8_t(is));
    }
    return out.take();
}

std::optional<fitness_report> fitness_report::read(bytes_view bytes) {
    constexpr std::uint64_t shards_max = 4096;
    decoder in(bytes);
    auto const grade = [&] { return std::min(fitness(in.u8()), fitness::absent); };
    fitness_report found{grade()};
    for (auto n = in.count(2); n && in.ok(); --n) {
        auto const shard = in.u();
        if (shard >= shards_max) return std::nullopt;
        found.exceptions[std::uint32_t(shard)] = grade();
    }
    return in.ok() ? std::optional(std::move(found)) : std::nullopt;
}

fitness fitness_view::limit() const {
    if (is_in_minority) return fitness::cut_off;
    bool const has_lost_all = !others.empty() && std::ranges::min(others) == fitness::absent;
    return has_lost_all ? fitness::alone : fitness::fit;
}

/// A copy is as good as its best source, or else as all holders together.
fitness fitness_view::after_comparing(fitness own) const {
    auto const best = others.empty() ? fitness::absent : std::ranges::min(others);
    if (best < fitness::unable && std::ranges::max(others) != fitness::absent) return limit();
    if (own == fitness::behind && !is_patient) own = fitness::cut_off;
    return std::max(limit(), std::min(own, best));
}

} // namespace dunlin::sharding
