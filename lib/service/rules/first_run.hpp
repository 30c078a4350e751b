// First run: what the function of a create() or an update() has changed. These changes are undone while the call waits
// for its unique values, and are then made again without the function, also if the objects have changed meanwhile.
// Cost  It keeps the state of each changed object, and the JSON of the changed fields that must stay as they were.
#pragma once
#include "places.hpp"
#include <boost/json/array.hpp>

namespace dunlin::rules {

class first_run {
public:
    /// Call it in the atomic, after the function. Call undone() when that has ended.
    first_run(space const& in, object const& own);
    void undone();

    /// False after an erase, and for a field without type_ops::redo(). Only then must the function run again.
    bool is_recorded() const;
    bool changes_others() const;
    /// True if none of the objects has changed since.
    bool is_current() const;
    /// Throws `conflict` if repeat() would undo a change that was made since.
    void require_repeatable() const;
    /// Call it in an atomic. The caller begins the life of its own object.
    void repeat() const;

private:
    struct changed_object {
        pinned pin;
        object* at;
        redo_step redo;
        std::uint32_t members;      // header::dirty
        std::uint64_t new_life;     // 0 unless the function has created this other object
        boost::json::array basis{}; // see basis_of()
        std::string state_before{};
    };
    space_body& body_;
    object const* own_;
    std::vector<changed_object> all_;

    std::string state_of(object const& o) const;
    boost::json::array basis_of(changed_object const& one) const;
};

} // namespace dunlin::rules
