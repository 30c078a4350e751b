// Ended pockets: releases the rights that closed runs of this node have left in their pockets, or reports them.
//
// When a run is closed, all nodes agree on its entries. But the run may have saved further spends that no peer
// received. If the node came back with the file that this run wrote, these spends are among the agreed entries, so the
// node releases the pocket. Otherwise the file was restored, replaced or damaged, and the spends may be lost. Then the
// pocket is withheld: an alarm and the status report it, and only an operator can release it.
//
// A release is an ordinary change of the counter (crdt/bounded_counter.hpp). After a closing has closed a run of this
// node, a scan reads all objects with bounded counters and releases their pockets. A spend does not wait for the scan,
// because rights.hpp releases the pockets of each counter that it handles. While rights are withheld, each start of the
// node repeats the scan, and so the alarm.
// Bounds   One scan runs at a time. It holds one page of objects. The report names at most 100 objects.
// Errors   A scan that fails is repeated a minute later. A node without links waits for the next closing or start.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/object_cache.hpp"
#include "../object/type_registry.hpp"
#include "file_runs.hpp"
#include "rights.hpp"

namespace dunlin {

/// What ended_pockets needs from its space.
class pocket_host {
public:
    using page_handler = std::function<void(boost::system::error_code, std::vector<std::shared_ptr<object>> const&,
                                            std::int64_t last, bool end)>;
    /// The reason why the space would refuse a change now, or no error.
    virtual boost::system::error_code refuses_changes() const = 0;
    virtual void each_object(object_type* type, std::int64_t after, std::size_t limit, page_handler done) = 0;
    virtual void open(object_type& type, std::string key, open_handler handler) = 0;
    virtual void unpin(object& o) = 0;
    /// See rights::pockets_of_closed_runs() and rights::release().
    virtual rights::closed_pockets pockets_in(object& o) const = 0;
    virtual wide_int release_pockets(object& o, bool withheld_too) = 0;
    virtual std::uint64_t seal() = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;
    /// Expires when the space is destroyed.
    virtual std::weak_ptr<void const> life() const = 0;
    /// Queues the record for the file, before all later entries. Calls `failed` if it is not written.
    virtual void save_file_runs(std::string record, std::function<void()> failed) = 0;
    virtual void rights_are_withheld(std::string const& alarm) = 0;

protected:
    ~pocket_host() = default;
};

class ended_pockets {
public:
    struct withheld_object {
        std::string type, key;
        std::int64_t rights;
    };
    struct report {
        std::int64_t rights = 0;
        std::size_t objects = 0;
        std::vector<withheld_object> first; // the first objects that the scan has found
    };
    using release_handler = std::function<void(boost::system::error_code, std::int64_t released)>;

    ended_pockets(pocket_host& host, type_registry& types, heads const& known, clock const& time)
        : host_(host), types_(types), known_(known), time_(time) {}

    /// Passes the record from the file, and the number of the last run that has opened it. `is_whole` is false if the
    /// file may have lost entries.
    void found(std::optional<std::string> const& record, std::uint32_t last_run, bool is_whole);
    /// Called when the entries of the file are replayed. A space without a file is never started.
    void start(writer_id const& self);
    /// Notes this run in the file.
    void uses_pockets();
    bool wrote_file(writer_id const& run) const { return runs_.has(run); }
    /// Begins a scan if one is due. O(nodes + runs of the latest closing).
    void look();
    /// Releases all pockets of this node's closed runs, also the withheld ones. After an error, some may be released.
    void release(release_handler done);
    /// What the last scan has withheld.
    report const& withheld() const { return withheld_; }
    void stop();

private:
    static constexpr std::size_t page_objects = 256, named_max = 100;
    struct scan {
        std::uint32_t up_to = 0;            // the last closed run of this node when the scan began
        std::vector<release_handler> asked; // if there are any, withheld pockets are released too
        std::vector<std::string> types;     // the last one is being read
        std::int64_t after = -1;
        bool is_last_page = false;
        std::vector<std::string> keys; // the objects of the page that have pockets to release
        wide_int released = 0;
        report withheld;
    };

    pocket_host& host_;
    type_registry& types_;
    heads const& known_;
    clock const& time_;
    std::optional<writer_id> self_;
    file_runs runs_;
    std::uint32_t last_run_ = 0; // the last run of a file without a record
    bool is_saved_ = false;      // runs_ is in the file, or queued for it
    bool is_noted_ = false;      // runs_ has this run
    std::uint32_t scanned_ = 0;  // `up_to` of the last complete scan
    std::chrono::nanoseconds retry_{};
    std::optional<scan> scan_;
    std::vector<release_handler> asked_; // these calls wait for the next scan
    report withheld_;

    void save();
    void begin();
    void go_on_later();
    void go_on();
    void note(object& o);
    boost::system::error_code release_in(object& o);
    void finish(boost::system::error_code ec);
};

} // namespace dunlin
