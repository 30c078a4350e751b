// Watch notifier: passes the changes of a space to the watches of its objects and types (lib/space/core/watch/).
//
// Changes are noted while an entry is made or applied. The watches are called after that, so no handler sees half of an
// entry. A watch must know whether an object is erased. So a cold object is loaded if its type is watched.
// Bounds   At most 1,024 objects are loaded at a time for ephemeral values. Further ones are reported as not erased.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/watch/watch_group.hpp"
#include "expiry_sweeper.hpp"
#include "space_parts.hpp"

namespace dunlin {

class watch_notifier final : public space_observer {
public:
    watch_notifier(space_parts const& parts, expiry_sweeper& sweeper)
        : context_(parts.context), types_(parts.types.registry), log_(parts.log), objects_(parts.objects),
          sweeper_(sweeper) {}

    /// Adds a watch of the object `o`, or of the type `t` if `o` is null. Returns the group of watches it belongs to.
    boost::intrusive_ptr<watch_group> add(object_watch& w, object* o, object_type* t);
    void remove(object_watch& w, object* o, object_type* t);

    // ---- events
    void object_changed(object& o, object_change const& change) override {
        if (o.watches() || o.type()->watches) note(o, change);
    }
    void cold_object_changed(object_type& type, std::string_view key, object_change const& change) override;
    void type_changed(object_type& type, bool erased) override;
    void state_joined(std::map<std::string, changes_by_key> const& changed) override;
    void changes_ended() override {
        for (auto& group : noted_) group->notify();
        noted_.clear();
    }
    void entries_saved() override;
    void shut_out() override { stopped(); }
    void stopped() override;

private:
    space_context& context_;
    type_registry const& types_;
    space_log const& log_;
    space_objects& objects_;
    expiry_sweeper& sweeper_;
    std::vector<boost::intrusive_ptr<watch_group>> noted_; // the groups that changes_ended() notifies
    /// The groups that have a watch that reports only saved changes.
    boost::intrusive::list<watch_group,
                           boost::intrusive::member_hook<watch_group, watch_hook, &watch_group::with_saved>,
                           boost::intrusive::constant_time_size<false>>
        until_saved_;
    std::map<type_and_key, std::uint64_t> loads_; // objects being loaded for ephemeral values, and their changed fields

    void note(object& o, object_change const& change);
    void note(watch_group* group, change_record const& c);
    void note_cold_entry(object_type& type, change_record c);
    void note_cold_ephemeral(object_type& type, change_record c);
};

} // namespace dunlin
