// Watch notifier: remembers which watches of a space have a change to report, and notifies them. It also tells the
// watches that report only saved changes when entries have reached the disk.
//
// Changes are noted while an entry is made or applied. The watches are called after that, so no handler sees half of an
// entry.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/object.hpp"
#include "../watch/watch_group.hpp"

namespace dunlin {

class watch_notifier {
public:
    /// The group has a watch that reports only saved changes.
    void add(watch_group& g) {
        if (!g.with_saved.is_linked()) until_saved_.push_back(g);
    }
    /// Notes a change for the watches of the object and for those of its type.
    void note(object const& o, change_record const& c, bool is_saved);
    /// Notes a change of an object that is not in memory.
    void note(object_type const& type, change_record const& c, bool is_saved);
    /// Notes that any objects of the type may have changed. `erased`: some may also have been erased.
    void note_without_key(object_type const& type, bool erased) {
        note(type, {{}, ~std::uint64_t(0) >> 1, erased, true, dot()}, true);
    }
    /// Calls the watches for which a change was noted.
    void notify();
    /// The entries in `durable` are on disk now. Watches that wait for the disk can report these changes.
    void saved(version_vector const& durable);

private:
    std::vector<boost::intrusive_ptr<watch_group>> noted_;
    boost::intrusive::list<watch_group,
                           boost::intrusive::member_hook<watch_group, watch_hook, &watch_group::with_saved>,
                           boost::intrusive::constant_time_size<false>>
        until_saved_;

    void note(watch_group* of, change_record const& c, bool is_saved);
};

} // namespace dunlin
