#include "turn.hpp"
#include <algorithm>

namespace dunlin {

bool turn::add(object& o) {
    if (o.in_turn) return false;
    o.in_turn = true;
    objects_.push_back(&o);
    return true;
}

std::vector<object*> turn::drop_unchanged() {
    std::vector<object*> looked;
    for (auto o : objects_)
        if (o->was_only_looked_at()) looked.push_back(o);
    if (looked.empty()) return looked;
    std::erase_if(objects_, [](object* o) { return o->was_only_looked_at(); });
    for (auto o : looked) {
        o->take_past_back();
        o->in_turn = false;
    }
    return looked;
}

std::vector<object*> turn::take(std::vector<object*> const& first) {
    auto all = std::exchange(objects_, {});
    if (all.size() < 2) return all;
    auto at = all.begin();
    for (auto o : first)
        if (auto it = std::find(at, all.end(), o); it != all.end()) std::rotate(at++, it, it + 1);
    return all;
}

undo_log& turn::begin_atomic() {
    pass(phase::open, phase::atomic);
    return undo_;
}

void turn::end_atomic() {
    pass(phase::atomic, phase::open);
    undo_.clear();
}

std::vector<object*> turn::roll_back() {
    pass(phase::atomic, phase::open);
    for (; !undo_.empty(); undo_.pop_back()) undo_.back()->undo();
    auto all = take();
    for (auto o : all) {
        if (o->past()) o->take_past_back();
        o->fields().rollback(o->value());
        o->in_turn = false;
    }
    return all;
}

std::size_t turn::bytes() const {
    std::size_t n = 0;
    for (auto o : objects_)
        if (!o->was_only_looked_at()) // an object that was only read is not in the entry
            n += o->type()->name.size() + o->key.size() + 32 + o->fields().weigh(o->value());
    return n;
}

std::size_t turn::writers() const {
    slot_set used;
    for (auto o : objects_) o->fields().each_slot(o->value(), used);
    std::size_t n = 0;
    used.each([&](std::uint32_t) { ++n; });
    return n;
}

} // namespace dunlin
