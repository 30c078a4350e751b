#include "row_writes.hpp"

namespace dunlin {

bool row_writes::load_after(type_and_key const& object) {
    auto it = objects_.find(object);
    if (it == objects_.end()) return false;
    it->second.is_wanted = true;
    return true;
}

row_writes::row row_writes::end(type_and_key const& object) {
    auto it = objects_.find(object);
    if (it == objects_.end() || --it->second.queued) return row::being_written;
    bool is_wanted = it->second.is_wanted;
    objects_.erase(it);
    return is_wanted ? row::wanted : row::written;
}

std::vector<type_and_key> row_writes::give_up_loading(std::function<bool(type_and_key const&)> const& f) {
    std::vector<type_and_key> given_up;
    for (auto& [object, its] : objects_)
        if (its.is_wanted && f(object)) {
            its.is_wanted = false;
            given_up.push_back(object);
        }
    return given_up;
}

} // namespace dunlin
