// Watch group: holds the watches of one object or of one type. It stores each change once for all of them, so the cost
// of a change does not depend on the number of watches.
//
// note() stores a change. notify() then posts the handlers of the waiting watches, a few at a time, so that they do not
// block the executor. A handler may add or remove watches, or stop the node.
//
// A watch reads the stored changes when its next() is called, or when too many changes are stored. Watches that report
// only saved changes are an exception. They get each change at once, and keep it until it is on disk.
// Bounds   At most 64 changes are stored for watches that have not read them.
// Threads  Used only on the executor of the space.
#pragma once
#include "watches.hpp"
#include <boost/asio/any_io_executor.hpp>
#include <boost/intrusive/list.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>

namespace dunlin {

class watch_group : public boost::intrusive_ref_counter<watch_group> {
    template <watch_hook object_watch::* Hook> using list =
        boost::intrusive::list<object_watch, boost::intrusive::member_hook<object_watch, watch_hook, Hook>,
                               boost::intrusive::constant_time_size<false>>;
    static constexpr std::size_t news_max = 64;
    static constexpr int notified_at_once = 32;

    boost::asio::any_io_executor executor_;
    /// True if the group watches one object. Then each change is also merged into all earlier records in news_, so a
    /// watch needs to read only one record.
    bool const of_one_object_;
    /// The watches in lazy_ report changes when they are applied, and those in with_saved_ when they are on disk.
    list<&object_watch::in_group> lazy_, with_saved_;
    /// Watches whose next() is waiting. notify() moves them from waiting_ to ready_, where notify_some() takes them.
    list<&object_watch::waits> waiting_, ready_;
    /// The number of watches in lazy_, and how many of them have read all of news_.
    std::size_t size_ = 0, up_to_date_ = 0;
    std::deque<change_record> news_; // changes that some watch in lazy_ has not read yet
    std::uint64_t first_ = 0;        // changes are numbered in order; this is the number of news_[0]
    bool posted_ = false, touched_ = false;

    std::uint64_t end() const { return first_ + news_.size(); }
    void post();
    void notify_some();

public:
    watch_group(boost::asio::any_io_executor executor, bool of_one_object)
        : executor_(std::move(executor)), of_one_object_(of_one_object) {}

    void add(object_watch& w);
    void remove(object_watch& w);
    bool empty() const { return lazy_.empty() && with_saved_.empty(); }
    void stop();
    /// Tells all watches that their object was created again at a new address, `to`.
    void moved(object& to);

    /// Records a change for all watches. Returns true if it is the first change since the last notify(). Then the
    /// caller must call notify() later.
    bool note(change_record const& c, bool saved);
    void notify();
    /// Gives the watch all stored changes that it has not read.
    void catch_up(object_watch& w);
    /// Call this when a handler begins to wait on the watch, or when the watch has a new change to report. The handler
    /// is called soon if there is something to report.
    void look_at(object_watch& w);
};

} // namespace dunlin
