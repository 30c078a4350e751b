// Expiry sweeper: erases objects, and elements of maps, after their deadline (crdt/expiry.hpp) has passed.
//
// At its deadline an object expires: no node shows it any more, and watches are notified. 65 seconds later, the node
// that set the deadline removes it with an ordinary erase.
//
// If that node does not erase the object, another node does. The other nodes wait ten seconds, plus a delay that
// differs from node to node (up to a second for each member). So usually only one of them erases the object. They wait
// ten minutes more if they are linked to the node that set the deadline.
//
// A member that cannot be reached may have extended the deadline. While there is such a member, a node erases the
// object only after an hour of unbroken contact with at least one peer. No node erases anything in the first five
// seconds after one of its links has changed.
//
// The erase of an element is not a change of the program: it repeats no deadline, and keeps no list element alive.
//
// Concurrent   If a member extends a deadline and is cut off for longer than that hour, the others erase what they have
//              seen. The changes that the member made meanwhile survive.
// In memory    Objects with a deadline are sorted by the time of their next check. The elements of a map are checked
//              one by one, at most once a second. For a large map, the pause between checks is 20 µs per element.
// In the file  Each row contains the first deadline of its object. Expired objects are loaded, 64 at a time. If deltas
//              wait in memory for a cold object, the object is loaded and checked an hour after they came.
// Watches      While a type is watched, its cold objects are loaded at their deadlines, and each load reports what has
//              expired since the last pass over the file. Rows do not show leases, or the deadlines in undecoded
//              deltas. So when a watch begins, and when a run gets or loses its lease, a pass looks ahead: it loads all
//              objects of the type whose rows are due within the hour.
// Bounds       An entry erases at most 256 objects, and 1,024 elements of one object.
// Size         Each object with a deadline takes about 120 bytes.
// Source       Random delays that keep nodes from repeating each other's work are from Floyd et al. 1997 (SRM). The
//              rest follows from the lattice in crdt/expiry.hpp.
//
// Folder lib/expiry/: deadlines of objects, and nodes that are present. Read next: leases.hpp: what disappears with a
// node.
#pragma once
#include "../../crdt/causal/stamp.hpp"
#include "../../net/system/seams.hpp"
#include "../object/object.hpp"
#include "../store/store_rows.hpp"
#include "../tuning/thresholds.hpp"
#include <boost/unordered/unordered_flat_map.hpp>
#include <map>
#include <set>
#include <tuple>

namespace dunlin {

/// Tells the sweeper which members this node is in contact with. A member without contact may have extended a deadline,
/// and this node would not know of it.
class member_contact {
public:
    /// The greatest number of nodes that may erase expired objects, this one included.
    virtual std::size_t members() const = 0;
    /// True if there are other members with a file, or if the roster is not known yet.
    virtual bool has_members() const = 0;
    /// True if this node is linked to all members, and has all their entries.
    virtual bool reaches_members() const = 0;
    /// True if this node is linked to at least one peer and has all entries of its linked peers. Also true if there are
    /// no other members.
    virtual bool hears_somebody() const = 0;
    virtual bool is_linked(node_id const& node) const = 0;

protected:
    ~member_contact() = default;
};

/// What the sweeper needs from its space.
class expiry_host {
public:
    /// True if the space would accept a change now.
    virtual bool may_change() const = 0;
    virtual void end_running_turn() = 0;
    /// Seals the erases that the sweeper has just made into one entry, and notifies watches.
    virtual void end_step() = 0;
    virtual void erase(object& o) = 0;
    /// Notes for the watches that the object, or something in it, has expired. end_step() notifies them.
    virtual void notify_expired(object& o) = 0;
    /// Tells watches and indexes that expired objects may exist again.
    virtual void clock_went_back() = 0;
    /// Checks whether this process was suspended. If so, its links may have missed data, and the space reconnects them.
    /// The sweeper erases nothing until they are connected again.
    virtual void look_whether_awake() = 0;
    /// True if `o` is the object that holds the leases of runs.
    virtual bool is_runs(object const& o) const = 0;

    // ---- objects that are not in memory
    virtual bool has_file() const = 0;
    /// Reads a page of the stored objects that have deadlines, earliest first. Passes null to `done` if the file cannot
    /// be read at the moment.
    virtual void find_due(due_query query, std::function<void(std::vector<due_item> const*)> done) = 0;
    /// Null if the row is damaged.
    virtual object_type* type_of_row(due_item const& item) = 0;
    /// Loads an object and calls look_at() for it. `ok` is false if the load has failed and should be repeated.
    virtual void load_due(due_item const& item, std::function<void(bool ok)> done) = 0;
    virtual void load_cold(type_and_key const& name, std::function<void(bool ok)> done) = 0;
    /// The objects that are not in memory, have pending deltas, and may have deadlines.
    virtual std::vector<type_and_key> cold_that_ends() = 0;

protected:
    ~expiry_host() = default;
};

class expiry_sweeper {
public:
    /// A delta for a cold object is not decoded, so the sweeper cannot see whether it sets a deadline. The sweeper
    /// therefore loads and checks the object this many milliseconds after the delta came.
    static constexpr std::int64_t blind_ms = 3'600'000;

    /// The earliest deadline in the object, to be stored in its row; 0: none.
    static std::int64_t first_deadline_ms(object const& o);
    /// The deadline to store when deltas are added to the row of an object without being decoded. The real deadline is
    /// unknown then, so this is the time at which the object must be loaded and checked. 0: the type has no deadlines.
    static std::int64_t look_at_row_ms(object_type const& type, std::int64_t now_ms) {
        return type.may_end ? now_ms + blind_ms : 0;
    }
    /// The earliest time at which the object, or something in it, may expire.
    static std::int64_t next_end_ms(object const& o);
    /// True if the object holds a write of one of the runs with these slots.
    static bool has_writes_of(object const& o, std::set<std::uint32_t> const& runs);

    expiry_sweeper(expiry_host& host, member_contact const& contact, clock& time, any_io_executor const& executor,
                   writers const& table, thresholds const& t = usual_thresholds);
    ~expiry_sweeper();
    /// Sets the writer slot of this run.
    void own(std::uint32_t self) { self_ = self; }

    /// The deadlines of an object may have changed.
    void changed(object& o);
    /// The object has come into memory, or is about to leave it. Both report to the watches of its type what has
    /// expired unnoticed.
    void loaded(object& o);
    void forget(object& o);
    /// The object was loaded because its row says that it has expired: checks it now.
    void look_at(object& o);
    /// Checks all elements that depend on leases. Called when a lease has ended early, at `ended_ms`, or when a run
    /// whose lease had ended came back.
    void leases_changed(std::int64_t ended_ms);
    /// These runs have got or lost their lease. Reports the cold objects that they have written, if watched.
    void runs_changed(object_type& type, std::set<std::uint32_t> const& runs);
    /// Called when a type gets its first watch, and when it loses its last one.
    void watch_begins(object_type& type);
    void watch_ends(object_type& type) { watched_.erase(&type); }
    /// Called when cold objects may have got deadlines that the sweeper has not seen, as by the join of a state.
    void rows_changed();
    /// Called when a link is made or broken. Erasing pauses, because the peer may have extended a deadline.
    void contact_changed();
    /// Called when an object's row is queued for the file. Schedules a check after `ends_ms`, its earliest deadline.
    void row_ends(std::int64_t ends_ms);
    /// Called when a delta arrives for an object that is not in memory. Schedules a check, because the delta may change
    /// the object's deadline.
    void cold_waits();
    /// Starts the sweeper. `waits` is true if the log had deltas for objects that have not been loaded yet.
    void start(bool waits);
    /// Called when the program first uses a type with deadlines. Its cold objects may have expired long ago.
    void type_known();
    void stop();
    std::size_t size() const { return all_.size(); }

private:
    struct one {
        std::int64_t due_ms = never_ms;  // when the object is checked next; its sort key in due_
        std::int64_t scan_ms = never_ms; // when the elements of the object's maps are scanned next
        std::int64_t scanned_ms = 0, pause_ms = 0;
        bool expired = false; // watches were notified that the object has expired
    };
    struct watched_type {
        std::int64_t since_ms = 0;    // all that has expired in cold objects until this time was reported
        std::set<std::uint32_t> runs; // the runs whose leases have changed, until a pass has reported their objects
        bool is_blind = true;         // the next pass must look ahead
        bool looks_ahead = false;     // the running pass does
    };
    /// How long after its deadline an object may be erased. Clocks may differ by up to ahead_max. Five seconds are
    /// added, so that a change that another node made just before the deadline can arrive here.
    static constexpr std::int64_t grace_ms = hybrid_clock::ahead_max.count() + 5'000;
    /// (time of the next check, hash of the object, object). The hash makes the order deterministic if times are equal.
    using place = std::tuple<std::int64_t, std::uint64_t, object*>;

    expiry_host& host_;
    member_contact const& contacts_;
    clock& time_;
    writers const& table_;
    thresholds const& thresholds_;
    std::uint32_t self_ = writers::none;
    boost::unordered_flat_map<object*, one> all_;
    std::set<place> due_;
    std::unique_ptr<timer> timer_;
    /// timer_at_: when timer_ fires. contact_: when a link was last made or broken. deaf_: when hears_somebody() was
    /// last found to be false.
    std::chrono::nanoseconds timer_at_ = std::chrono::nanoseconds::max(), contact_{}, deaf_{};
    std::int64_t sweep_ms_ = never_ms, cold_ms_ = never_ms;
    std::vector<type_and_key> cold_names_; // objects that this pass has to load
    due_place swept_;                      // the last row that this pass has loaded
    std::map<object_type const*, watched_type> watched_;
    /// pass_began_, pass_ms_: when the last pass began. rested_: the next one does not begin before this time.
    std::chrono::nanoseconds pass_began_{}, rested_{};
    std::int64_t pass_ms_ = 0;
    std::int64_t clock_offset_ms_ = 0; // the wall clock minus the steady clock, at the last step
    std::size_t loads_ = 0;            // the loads for which the pass waits
    std::int64_t pass_reads_ = 0;      // the loads and pages of the last pass
    bool sweeping_ = false, pass_has_loaded_ = false, pass_has_failed_ = false, pass_is_at_end_ = false;
    bool has_notes_ = false; // watches have to be notified
    bool started_ = false, stopped_ = false;

    static std::int64_t later(std::int64_t at, std::int64_t by) { return at > never_ms - by ? never_ms : at + by; }
    std::int64_t now_ms() const;
    std::int64_t clock_offset_ms() const;
    void look_at_clock();
    void set_due(object& o, one& x, std::int64_t at_ms);
    void wake_at(std::int64_t at_ms);
    void step();
    void visit(object& o, std::int64_t now);
    void scan(object& o, one& x, std::int64_t now);
    bool take_away(object& o);
    writer_id const& whose(deadline_setters const& set_by) const;
    std::int64_t free_at(object const& o, std::int64_t deadline, bool by_lease, std::int64_t now) const;
    std::int64_t goes_at(object const& o, std::int64_t deadline, deadline_setters const& set_by, bool by_lease,
                         std::int64_t now) const;
    void note_contact();

    // ---- expiry_sweeper_cold.cpp
    std::int64_t report_since(object& o, std::int64_t since_ms, bool anyway);
    void plan_sweep(std::int64_t at_ms);
    void look_ahead(object_type const& type, watched_type& w);
    void begin_pass();
    void sweep();
    std::function<void(bool)> count_load();
    void swept(std::vector<due_item> const& page);
    bool is_wanted_by_watch(due_item const& item);
    void end_pass();
};

} // namespace dunlin
