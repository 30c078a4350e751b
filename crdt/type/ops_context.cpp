#include "ops_context.hpp"

namespace dunlin {

void entry_writers::begin(std::uint32_t author) {
    slots_.assign(1, author);
    indices_.clear();
}

std::uint32_t entry_writers::index(std::uint32_t slot) {
    constexpr std::size_t few = 8;
    if (indices_.empty()) {
        for (std::size_t i = 0; i < slots_.size(); ++i)
            if (slots_[i] == slot) return std::uint32_t(i);
        if (slots_.size() >= few)
            for (std::size_t i = 0; i < slots_.size(); ++i) indices_.emplace(slots_[i], std::uint32_t(i));
    }
    if (!indices_.empty()) {
        auto [it, fresh] = indices_.emplace(slot, std::uint32_t(slots_.size()));
        if (!fresh) return it->second;
    }
    slots_.push_back(slot);
    return std::uint32_t(slots_.size() - 1);
}

std::uint32_t state_writer::index(std::uint32_t slot) const { return indices.find(slot)->second; }

void state_writer::name(std::uint32_t slot) {
    if (!full) return out.u(index(slot));
    auto& w = full->id(slot);
    out.raw({reinterpret_cast<char const*>(w.node.data()), w.node.size()});
    out.u32(w.run);
    out.u32(w.nonce);
}

void state_writer::dots(dot_set const& d) {
    out.u(d.size());
    if (d.size() == 1)
        return d.each([&](dot x) {
            name(x.slot());
            out.u(x.number());
        });
    std::vector<std::pair<std::uint32_t, dot>> sorted;
    d.each([&](dot x) { sorted.emplace_back(index(x.slot()), x); });
    std::sort(sorted.begin(), sorted.end());
    for (auto& [i, x] : sorted) {
        name(x.slot());
        out.u(x.number());
    }
}

dot_set state_reader::dots() {
    dot_set d;
    auto n = in.count(2);
    std::uint64_t last = 0;
    for (std::uint64_t k = 0; k < n && in.ok(); ++k) {
        decoder before = in;
        auto index = before.u() + 1;
        auto x = one();
        if (index <= last) in.fail(); // the writer indices must ascend, as state_writer writes them
        last = index;
        if (in.ok()) d.put(x);
    }
    return d;
}

bool delta_writer::put_next_part(removal& gone) {
    gone.drop_first(removed_before);
    if (gone.size() <= full_at_writers) {
        removed_before = 0;
        return false;
    }
    out.u(1); // the head of a delta that has a removal and no other change
    out.u(full_at_writers);
    std::for_each_n(gone.begin(), full_at_writers, [this](dot d) { put(d); });
    removed_before += full_at_writers;
    more = true;
    return true;
}

} // namespace dunlin
