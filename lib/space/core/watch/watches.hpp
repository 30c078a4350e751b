// Watches: a watch tells the program about the changes of one object, or of all objects of a type.
//
// A watch has no queue. It has a position in a log that it shares with the other watches of its group. A change is
// passed only when it is delivered, so cancelling next() loses no change.
//
// Watches are notified after a whole entry was applied. A watch made with `when::saved` reports a change only when the
// change is on this node's disk. The same holds for the present state, which the watch of an object reports first.
// Bounds  A watch distinguishes 62 members (all others share one bit), 1,024 keys of a type (and 16,384 more if the
//         objects were erased), and 64 unsaved entries. Beyond that, changes are merged. A record may then name a
//         member that did not change, but it never misses a change. A record that covers several objects has no key.
//
// Folder lib/space/core/watch/: what each watch has not reported yet. Read next: watch_group.hpp (the watches of one
// object or type) and change_log.hpp (their changes).
#pragma once
#include "../../../../crdt/causal/dots.hpp"
#include "change_log.hpp"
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

std::string change_json(struct_ops const& type, change_record const& c);

using change_handler =
    boost::asio::any_completion_handler<void(boost::system::error_code, std::optional<change_record>)>;

using watch_hook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

class object_watch : public change_log::reader {
public:
    enum class when { applied, saved };

    object_watch(std::shared_ptr<space_body> space, object* of, object_type* type, when w);
    ~object_watch();
    object_watch(object_watch const&) = delete;
    object_watch& operator=(object_watch const&) = delete;

    /// Waits for the next change. The result is empty when the space has stopped. Only one handler may wait at a time.
    void next(change_handler handler);
    void cancel();

    void stop();
    when reports_when() const { return when_; }
    /// Appends the JSON of a watched object, or `null`. The watches of a group share the work.
    void append_json(object const& o, std::string& out) const;

    // ---- used by watch_group (watch_group.hpp)
    void moved(object& to) { object_ = &to; }
    watch_hook in_group, waits, held;
    bool is_held() const { return held_.has_value(); }
    /// Lets the watch report the present state if `durable` covers it. False if the watch is still held.
    bool release(version_vector const& durable);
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
    std::optional<version_vector> held_; // the present state is reported only when these entries are on disk
    /// The handler given to next(). Only this watch owns it. So while a weak_ptr to it is valid, the watch exists.
    std::shared_ptr<change_handler> waiting_;

    bool has_news() const;
    std::optional<change_record> take();
};

} // namespace dunlin
