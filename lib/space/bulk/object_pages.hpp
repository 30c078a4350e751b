// Object pages: lists the objects of a space in the order of their hashes, a page at a time. An object may be in memory
// or in a row of the file, or it may consist only of pending deltas.
//
// A page is made from the rows of the file in a range of hashes. objects() makes a page for a program, with
// copies of the cold objects. states() makes a page for a peer, with the objects as bytes.
//
// A page never ends between two objects with the same hash, so the last hash says where the next page begins.
// These functions do no I/O. object_lister reads the rows for them, after all queued deltas are on disk.
// Cost     A page takes O(objects of the page).
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/state/state_sender.hpp"
#include "../objects/space_objects.hpp"

namespace dunlin {

struct objects_page {
    std::vector<std::shared_ptr<object>> objects;
    std::int64_t last = 0; // the page covers the hashes up to this one
    std::string last_key;  // or, in the order of the keys, the keys up to this one
    bool end = false;      // no object follows
    bool whole = true;     // false if some objects of the page cannot be read on this node
    // ---- why the page is not whole
    std::vector<type_and_key> damaged; // objects whose rows were just found to be unreadable
    bool has_nameless = false;         // a damaged row has lost its type or its key too
};

/// An empty page of rows, used by a space without a file.
inline list_page const no_rows{{}, 0, true};

class object_pages {
public:
    object_pages(space_types const& types, space_objects& objects)
        : types_(types.registry), objects_(objects), cold_(objects.cold()), codec_(types.codec) {}

    /// Returns the query for the rows that objects() needs.
    list_query rows_for(object_type* type, std::int64_t after, std::size_t limit) const {
        return {0, type ? codec_.number_of(*type) : 0, after, limit, 1 << 20, true};
    }
    /// Returns the objects with hashes above `after`, of one type, or of all types if `type` is null. Erased objects
    /// are included. `rows` is the result of the query from rows_for().
    objects_page objects(object_type* type, std::int64_t after, std::size_t limit, list_page const& rows) const;
    /// The same in the order of the keys.
    objects_page objects(object_type& type, key_range const& range, std::size_t limit, list_page const& rows) const;
    state_page states(std::int64_t after, std::size_t limit, list_page const& rows) const;

private:
    type_registry const& types_;
    space_objects& objects_;
    cold_objects const& cold_;
    object_codec const& codec_;

    template <class F>
    void each_resident(object_type& type, std::int64_t after, std::int64_t last, std::size_t limit, F f) const;
    std::vector<type_and_key> without_row(object_type* type, std::int64_t after, std::size_t limit, std::int64_t last,
                                          list_page const& rows) const;
    void add_resident(object& o, objects_page& to) const;
    void add_row(list_item const& row, objects_page& to) const;
    void add_cold(type_and_key const& name, object_state const& row, objects_page& to) const;
    bool add_resident_states(std::int64_t after, std::size_t limit, state_page& to) const;
    bool add_cold_states(std::int64_t after, list_page const& rows, state_page& to) const;
    bool add_cold_state(type_and_key const& name, object_state const& row, state_page& to) const;
};

} // namespace dunlin
