#include "progress_poll.hpp"
#include <algorithm>

namespace dunlin {

std::optional<word::progress> progress_poll::own_progress(bool reply) const {
    word::progress mine{reply, own_, known_.of(own_).number, known_.closed().closing(), {}};
    for (std::uint32_t s = 0; s < known_.size(); ++s)
        if (known_[s].number && saved_[s]) mine.saved.push_back({known_.table().id(s), saved_[s]});
    if (mine.saved.size() > wire_bounds::vector_max) return std::nullopt;
    std::sort(mine.saved.begin(), mine.saved.end());
    return mine;
}

void progress_poll::begin() {
    wanted_ = known_.applied();
    for (auto& [number, p] : peers_) p.last.reset();
}

void progress_poll::receive(peer_number from, word::progress const& answer) {
    auto it = peers_.find(from);
    if (it == peers_.end() || it->second.last || it->second.node != answer.writer.node) return;
    if (answer.closing != known_.closed().closing()) return;
    for (std::uint32_t s = 0; s < wanted_.size(); ++s)
        if (!known_.is_closed(s) && number_in(answer.saved, known_.table().id(s)) < wanted_[s]) return;
    it->second.last = writer_number{answer.writer, answer.last};
}

std::vector<peer_number> progress_poll::missing() const {
    std::vector<peer_number> all;
    for (auto& [number, p] : peers_)
        if (!counts(p)) all.push_back(number);
    return all;
}

slot_set progress_poll::informed() const {
    slot_set all;
    auto add = [&](writer_id const& w) {
        if (auto slot = known_.table().find(w); slot != writers::none) all.add(slot);
    };
    add(own_);
    for (auto& [number, p] : peers_)
        if (counts(p)) add(p.last->writer);
    for (std::uint32_t s = 0; s < known_.table().size(); ++s)
        if (known_.is_closed(s) || is_common(known_.table().id(s))) all.add(s); // only that writer resets its sums
    return all;
}

} // namespace dunlin
