// First run: what the function of a create() or an update() has changed. These changes are undone while the call waits
// for its unique values, and are then made again without the function, which may have moved its arguments away.
// Cost  It keeps the state and the JSON of each changed object.
#pragma once
#include "places.hpp"
#include <boost/json/value.hpp>

namespace dunlin::rules {

/// True if the first run has added something to `before`, and the later one has an empty text or list in its place.
bool is_emptied(boost::json::value const& before, boost::json::value const& first, boost::json::value const& later);
[[noreturn]] void throw_emptied(std::string const& type, std::string const& field);

class first_run {
public:
    /// Call it in the atomic, after the function. Call undone() when that has ended.
    first_run(space const& in, object const& own);
    void undone();

    /// False if one of the objects has changed since, or if a change cannot be recorded. The function must run then.
    bool can_repeat() const;
    /// Call it in an atomic. The caller begins the life of its own object.
    void repeat() const;
    /// Call it in the atomic, after a later run. Throws bad_call if that has emptied a value of the first one.
    void require_kept_values() const;

private:
    struct changed_object {
        pinned pin;
        object* at;
        redo_step redo;
        std::uint32_t members;  // header::dirty
        std::uint64_t new_life; // 0 unless the function has created this other object
        boost::json::value before{}, after{};
        std::string state_before{};
    };
    space_body& body_;
    std::vector<changed_object> all_;

    std::string state_of(object const& o) const;
};

} // namespace dunlin::rules
