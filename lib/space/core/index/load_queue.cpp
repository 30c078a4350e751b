#include "load_queue.hpp"

namespace dunlin {

bool load_queue::is_done_through(std::uint64_t number) const {
    return (due_.empty() || due_.begin()->first > number) && (under_way_.empty() || *under_way_.begin() > number);
}

void load_queue::add(std::string_view key) {
    keys_.emplace(key);
    due_.emplace(++last_number_, key);
    resume();
}

std::optional<load_queue::load> load_queue::start() {
    if (stalled_ || due_.empty() || under_way_.size() >= under_way_max_) return std::nullopt;
    auto oldest = due_.extract(due_.begin());
    under_way_.insert(oldest.key());
    return load{oldest.key(), std::move(oldest.mapped())};
}

void load_queue::finish(load const& l) {
    under_way_.erase(l.number);
    keys_.erase(l.key);
}

void load_queue::fail(load const& l) {
    under_way_.erase(l.number);
    due_.emplace(l.number, l.key);
    stalled_ = true;
}

void load_queue::clear() {
    due_.clear();
    under_way_.clear();
    keys_.clear();
}

} // namespace dunlin
