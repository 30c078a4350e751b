#include "running_loops.hpp"
#include "../../../crdt/type/table.hpp"

namespace dunlin {

void skipped_keys::add(std::string_view key) {
    std::lock_guard const lock(mutex_);
    hashes_.insert(hash_bytes(key));
}

bool skipped_keys::has(std::string_view key) const {
    std::lock_guard const lock(mutex_);
    return !hashes_.empty() && hashes_.contains(hash_bytes(key));
}

bool skipped_keys::empty() const {
    std::lock_guard const lock(mutex_);
    return hashes_.empty();
}

void running_loops::forget_ended() {
    std::erase_if(all_, [](loop const& one) { return one.skipped.expired(); });
    may_have_some_ = !all_.empty();
}

std::shared_ptr<skipped_keys> running_loops::begin(std::string place, std::string type) {
    auto skipped = std::make_shared<skipped_keys>();
    std::lock_guard const lock(mutex_);
    all_.push_back({std::move(place), std::move(type), skipped});
    forget_ended();
    return skipped;
}

void running_loops::note_created(std::string_view place, std::string_view type, std::string_view key) {
    if (!may_have_some()) return;
    std::lock_guard const lock(mutex_);
    forget_ended();
    for (auto const& one : all_)
        if (auto const skipped = one.type == type && one.place == place ? one.skipped.lock() : nullptr)
            skipped->add(key);
}

} // namespace dunlin
