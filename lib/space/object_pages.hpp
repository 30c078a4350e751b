// Object pages: the objects of a space in the order of their hashes, a page at a time, wherever they are: in memory, in
// rows of the file, or in deltas that wait for objects without a row.
//
//   rows of the file, from one hash to another ─┬─▶ objects(): for programs; cold objects as copies
//                                               └─▶ states(): for peers, as bytes
//
// A page never ends between two objects of one hash, so a hash is enough to go on.
// These functions only compute: object_lister reads the rows, after all deltas that were being written are on disk.
// Cost     O(objects of the page).
// Threads  the executor of the space.
#pragma once
#include "../object/cold_objects.hpp"
#include "../object/object_cache.hpp"
#include "../state/state_sender.hpp"

namespace dunlin {

struct objects_page {
    std::vector<std::shared_ptr<object>> objects;
    std::int64_t last = 0; // greatest hash
    bool end = false;      // no object follows
    bool whole = true;     // false: there are more objects, but they cannot be read here
    // ---- what has to be done about that
    std::vector<type_and_key> damaged; // objects whose rows were just found to be unreadable
    bool has_nameless = false;         // the name in a damaged row cannot be read either
};

/// The rows of a space without a file.
inline list_page const no_rows{{}, 0, true};

class object_pages {
public:
    /// `fold` is called before an object is encoded (object_trimmer.hpp).
    object_pages(type_registry const& types, object_cache const& objects, cold_objects const& cold,
                 object_codec const& codec, std::function<void(object&)> fold)
        : types_(types), objects_(objects), cold_(cold), codec_(codec), fold_(std::move(fold)) {}

    /// Which rows objects() needs.
    list_query rows_for(object_type* type, std::int64_t after, std::size_t limit) const {
        return {0, type ? codec_.number_of(*type) : 0, after, limit, 1 << 20, true};
    }
    /// The objects with greater hashes than `after`, of one type or of all (null). Erased ones are included.
    /// `rows`: the next rows.
    objects_page objects(object_type* type, std::int64_t after, std::size_t limit, list_page const& rows) const;
    state_page states(std::int64_t after, std::size_t limit, list_page const& rows) const;

private:
    type_registry const& types_;
    object_cache const& objects_;
    cold_objects const& cold_;
    object_codec const& codec_;
    std::function<void(object&)> fold_;

    template <class F>
    void each_resident(object_type& type, std::int64_t after, std::int64_t last, std::size_t limit, F f) const;
    std::vector<type_and_key> without_row(object_type* type, std::int64_t after, std::size_t limit, std::int64_t last,
                                          list_page const& rows) const;
    void add_row(list_item const& row, objects_page& to) const;
    void add_cold(type_and_key const& name, object_state const& row, objects_page& to) const;
    bool add_resident_states(std::int64_t after, std::size_t limit, state_page& to) const;
    bool add_cold_states(std::int64_t after, list_page const& rows, state_page& to) const;
    bool add_cold_state(type_and_key const& name, object_state const& row, state_page& to) const;
};

} // namespace dunlin
