// Watches: a watch tells the program about the changes of one object, or of all objects of a type. This file keeps the
// changes that each watch has not reported yet.
//
// A watch has no queue. It keeps one record for each key, with a bit mask of the changed members, and merges further
// changes into that record. A record is removed only when it is delivered, so cancelling next() loses no change.
//
// Watches are notified after a whole entry was applied. A watch made with `when::saved` reports a change only when the
// change is on this node's disk. The same holds for the present state, which the watch of an object reports first.
// Bounds  A watch distinguishes 62 members (all others share one bit), 1,024 keys of a type (and 16,384 more if the
//         objects were erased), and 64 unsaved entries. Beyond that, changes are merged. A record may then name a
//         member that did not change, but it never misses a change. A record that covers several objects has no key.
//
// Folder lib/watch/: what each watch has not reported yet. Read next: watch_group.hpp: the watches of one object or
// type.
#pragma once
#include "../../crdt/causal/dots.hpp"
#include "../tuning/thresholds.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/intrusive/list_hook.hpp>
#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/system/error_code.hpp>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

class object;
class space_body;
class struct_ops;
class watch_group;
struct object_type;

/// What a watch reports: which object was changed, which members, and by whom.
struct change_record {
    std::string key; // the object's key; empty if the record covers several objects
    std::uint64_t members = 0;
    bool erased = false; // the object was erased; in a record of several objects, at least one was
    bool remote = false;
    dot last;               // the latest entry among these changes; used for the receipt
    bool ephemeral = false; // a change of ephemerals, which are never written to disk
};

/// Changes of the objects of one type: a record for each key, and one without a key for those that do not fit.
class changes_by_key {
    std::map<std::string, change_record> records_;

public:
    void add(change_record const& c, thresholds const& t);
    /// Removes and returns the first record. There must be one.
    change_record take() { return std::move(records_.extract(records_.begin()).mapped()); }
    void erase(std::string const& key) { records_.erase(key); }
    bool contains(std::string const& key) const { return records_.contains(key); }
    bool empty() const { return records_.empty(); }
    auto begin() const { return records_.begin(); }
    auto end() const { return records_.end(); }
};

std::string change_json(struct_ops const& type, change_record const& c);

using change_handler =
    boost::asio::any_completion_handler<void(boost::system::error_code, std::optional<change_record>)>;

using watch_hook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

class object_watch {
public:
    enum class when { applied, saved };
    static constexpr std::size_t unsaved_max = 64;

    object_watch(std::shared_ptr<space_body> space, object* of, object_type* type, when w);
    ~object_watch();
    object_watch(object_watch const&) = delete;
    object_watch& operator=(object_watch const&) = delete;

    /// Waits for the next change. The result is empty when the space has stopped. Only one handler may wait at a time.
    void next(change_handler handler);
    void cancel();

    void note(change_record change, bool saved);
    /// Tells the watch that all entries in `durable` are on disk now, so their changes can be reported.
    void saved(version_vector const& durable);
    void stop();
    when reports_when() const { return when_; }
    static void join(change_record& to, change_record const& c);

    // ---- used by watch_group (watch_group.hpp)
    void moved(object& to) { object_ = &to; }
    watch_hook in_group, waits, of_saved;
    std::uint64_t seen = 0; // the number of the next change that this watch reads from its watch_group
    bool is_asked() const { return bool(waiting_); }
    bool has_answer() const { return has_news() || stopped_; }
    /// Calls the waiting handler with a change. The handler may destroy this watch.
    void deliver();

private:
    std::shared_ptr<space_body> space_;
    object* object_;
    object_type* type_;
    when when_;
    boost::intrusive_ptr<watch_group> group_;
    bool first_ = true; // the present state of the object was not reported yet
    bool stopped_ = false;
    changes_by_key ready_;
    /// Changes that are reported when these entries are on disk.
    struct unsaved_changes {
        removal entries; // the last one of each writer
        changes_by_key changes;
    };
    std::deque<unsaved_changes> unsaved_;
    std::optional<version_vector> held_; // the present state is reported only when these entries are on disk
    /// The handler given to next(). Only this watch owns it. So while a weak_ptr to it is valid, the watch exists.
    std::shared_ptr<change_handler> waiting_;

    bool has_news() const { return first_ ? !held_ : !ready_.empty(); }
    std::optional<change_record> take();
};

} // namespace dunlin
