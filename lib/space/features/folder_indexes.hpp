// Folder indexes: builds indexes ahead of the requests, in a node that shares a folder with other workers.
//
// These are the indexes of the fields that a type declares as indexed, and those that a sibling uses. The siblings list
// them in an object, whose key is the name of their disk.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../crdt/object.hpp"
#include "../../../crdt/set.hpp"
#include "indexes.hpp"

namespace dunlin {

struct index_list {
    set<std::string> used; // bytes type, definition
};
DUNLIN_OBJECT_AS("dunlin.indexes", index_list, used)

class folder_indexes final : public space_observer {
public:
    /// `list_type` declares index_list.
    folder_indexes(space_parts const& parts, indexes& all, std::function<object_type&()> list_type);

    void object_changed(object& o, object_change const& change) override {
        if (o.type() == type_ && change.remote) look_soon();
    }
    void cold_object_changed(object_type& type, std::string_view, object_change const&) override {
        if (&type == type_) look_soon();
    }
    void type_declared(object_type& type) override;
    void rows_replaced() override { look_soon(); }
    void started() override { look_soon(); }
    void synced() override { look_soon(); }
    void tick() override;

private:
    space_parts const space_;
    indexes& indexes_;
    std::function<object_type&()> const list_type_;
    bool const is_on_;
    object_type* type_ = nullptr;        // null until there is a sibling
    std::vector<object_type*> declared_; // their indexes are still to be made
    std::map<std::string, bool> news_;   // for the list: an index, and whether it is used now
    std::uint64_t position_ = 0;         // of the log at the last tick
    bool is_posted_ = false;

    std::string const* shared_disk() const;
    void look_soon();
    void look();
    void follow(index_list& list);
};

} // namespace dunlin
