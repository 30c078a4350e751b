#include "reorder_buffer.hpp"
#include "../../crdt/error.hpp"

namespace dunlin {

void reorder_buffer::add(series&& s, std::chrono::nanoseconds now) {
    auto [it, fresh] = waiting_.try_emplace({s.writer, s.first});
    if (!fresh && it->second.count >= s.count) return;
    auto entries = entries_ + s.count - it->second.count;
    auto bytes = bytes_ + s.size() - (fresh ? 0 : it->second.size());
    if (entries > entries_max_ || bytes > bytes_max_) {
        if (fresh) waiting_.erase(it);
        return;
    }
    if (entries_ == 0) since_ = now;
    entries_ = entries;
    bytes_ = bytes;
    it->second = std::move(s);
}

std::optional<series> reorder_buffer::take_next(place const& after, heads const& applied) {
    auto it = waiting_.upper_bound(after);
    while (it != waiting_.end() && it->second.first > applied.of(it->second.writer).number + 1) ++it;
    if (it == waiting_.end()) return {};
    auto s = std::move(it->second);
    waiting_.erase(it);
    require(s.count <= entries_ && s.size() <= bytes_, "reorder buffer: a series was not counted");
    entries_ -= s.count;
    bytes_ -= s.size();
    return s;
}

void reorder_buffer::clear() {
    waiting_.clear();
    entries_ = 0;
    bytes_ = 0;
}

void reorder_buffer::check_invariants() const {
    std::size_t entries = 0, bytes = 0;
    for (auto& [at, s] : waiting_) {
        require(at == place(s.writer, s.first), "reorder buffer: a series is in the wrong place");
        entries += s.count;
        bytes += s.size();
    }
    require(entries == entries_ && bytes == bytes_, "reorder buffer: the totals are wrong");
    require(entries <= entries_max_ && bytes <= bytes_max_, "reorder buffer: it is above its bounds");
}

} // namespace dunlin
