#include "watch_notifier.hpp"

namespace dunlin {

void watch_notifier::note(object const& o, change_record const& c, bool is_saved) {
    note(o.watches.get(), c, is_saved);
    note(*o.type, c, is_saved);
}

void watch_notifier::note(object_type const& type, change_record const& c, bool is_saved) {
    note(type.watches.get(), c, is_saved);
}

void watch_notifier::note(watch_group* of, change_record const& c, bool is_saved) {
    if (of && of->note(c, is_saved)) noted_.emplace_back(of);
}

void watch_notifier::notify() {
    for (auto& group : noted_) group->notify();
    noted_.clear();
}

void watch_notifier::saved(version_vector const& durable) {
    for (auto& group : until_saved_) group.saved(durable);
}

} // namespace dunlin
