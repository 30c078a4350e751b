// Watch group: holds the watches of one object or of one type. It stores each change once for all of them
// (change_log.hpp), so the cost of a change does not depend on the number of watches that are not waiting.
//
// note() stores a change. notify() then posts the handlers of the waiting watches, a few at a time, so that they do not
// block the executor. A handler may add or remove watches, or stop the node.
//
// Watches that report only saved changes read a log of their own. A change goes there when it is on disk.
// Bounds   The changes of 64 unsaved entries are kept apart. Those of later entries wait for the last of them.
// Threads  Used only on the executor of the space.
#pragma once
#include "watches.hpp"
#include <boost/asio/any_io_executor.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>

namespace dunlin {

class watch_group : public boost::intrusive_ref_counter<watch_group> {
    template <watch_hook object_watch::*Hook> using list =
        boost::intrusive::list<object_watch, boost::intrusive::member_hook<object_watch, watch_hook, Hook>,
                               boost::intrusive::constant_time_size<false>>;
    static constexpr std::size_t unsaved_max = 64, texts_max = 64;
    static constexpr int notified_at_once = 32;

    boost::asio::any_io_executor executor_;
    thresholds const& thresholds_; // those of the space, which each watch keeps alive
    list<&object_watch::in_group> all_;
    /// Watches whose next() is waiting. notify() moves them from waiting_ to ready_, where notify_some() takes them.
    list<&object_watch::waits> waiting_, ready_;
    /// Watches whose first report waits for the disk.
    list<&object_watch::held> held_;
    change_log applied_, saved_;
    /// Changes that go to saved_ when these entries are on disk.
    struct unsaved_changes {
        removal entries; // the last one of each writer
        changes_by_key changes;
    };
    std::vector<unsaved_changes> unsaved_;
    std::map<std::string, std::string, std::less<>> texts_; // by key: the JSON that was made since the last change
    bool posted_ = false, touched_ = false;

    change_log& log_of(object_watch const& w) {
        return w.reports_when() == object_watch::when::saved ? saved_ : applied_;
    }
    void note_for_saved(change_record const& c, bool is_saved);
    void post();
    void notify_some();

public:
    watch_group(boost::asio::any_io_executor executor, thresholds const& t)
        : executor_(std::move(executor)), thresholds_(t) {}

    void add(object_watch& w);
    void remove(object_watch& w);
    bool empty() const { return all_.empty(); }
    void stop();
    /// Tells all watches that their object was created again at a new address, `to`.
    void moved(object& to);

    /// Records a change for all watches. Returns true if it is the first change since the last notify(). Then the
    /// caller must call notify() later.
    bool note(change_record const& c, bool is_saved);
    void notify();
    /// All entries in `durable` are on disk now, so their changes can be reported.
    void saved(version_vector const& durable);
    /// Call this when a handler begins to wait on the watch. The handler is called soon if there is something to
    /// report.
    void look_at(object_watch& w);
    bool has_news(object_watch const& w) { return log_of(w).has_news(w); }
    change_record take(object_watch& w) { return log_of(w).take(w, thresholds_); }

    /// Appends the JSON of a watched object, or `null`. It is made once for each change, however many watches ask.
    void append_json(object const& o, std::string& out);

    watch_hook with_saved; // in the list of the groups that have watches of saved changes
};

} // namespace dunlin
