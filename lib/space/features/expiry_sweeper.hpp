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
// seconds after one of its links has changed, or after the space has slept.
//
// The erase of an element is not a change of the program: it repeats no deadline, and keeps no list element alive.
//
// Concurrent   If a member extends a deadline and is cut off for longer than that hour, the others erase what they have
//              seen. The changes that the member made meanwhile survive.
// In memory    Objects with a deadline are sorted by the time of their next check. The elements of a map are checked
//              one by one, at most once a second. For a large map, the pause between checks is 20 µs per element.
// In the file  Each row contains the first deadline of its object. Expired objects are loaded, 64 at a time. If deltas
//              wait in memory for a cold object, the object is loaded and checked an hour after they came.
// Watches      While a type is watched, its cold objects are loaded at their deadlines, and a load reports what has
//              expired since the last pass over the file, unless an earlier load has. Rows do not show leases, or the
//              deadlines in undecoded deltas. So when a watch begins, and when a run gets or loses its lease, a pass
//              looks ahead: it loads all objects of the type whose rows are due within the hour.
// Bounds       An entry erases at most 256 objects, and 1,024 elements of one object.
// Size         Each object with a deadline takes about 120 bytes.
// Source       Random delays that keep nodes from repeating each other's work are from Floyd et al. 1997 (SRM). The
//              rest follows from the lattice in crdt/expiry.hpp.
#pragma once
#include "../../../crdt/causal/stamp.hpp"
#include "../core/object/deadlines.hpp"
#include "indexes.hpp"
#include "leases.hpp"
#include <boost/unordered/unordered_flat_map.hpp>
#include <map>
#include <set>
#include <tuple>

namespace dunlin {

class expiry_sweeper final : public space_observer {
public:
    expiry_sweeper(space_parts const& parts, leases& leases, indexes& indexes);
    ~expiry_sweeper();

    /// Called when a type gets its first watch, and when it loses its last one.
    void watch_begins(object_type& type);
    void watch_ends(object_type& type) { watched_.erase(&type); }
    /// Call it after leases::end_here(). Reports what has disappeared or come back.
    void review_leases();
    /// The number of objects in memory that have a deadline.
    std::size_t size() const { return all_.size(); }

    // ---- events
    void object_changed(object& o, object_change const& change) override {
        if (o.type()->may_end && (change.cause == change_cause::entry || change.cause == change_cause::state))
            deadlines_changed(o);
    }
    /// Schedules a check, because the delta may change the object's deadline.
    void cold_object_changed(object_type& type, std::string_view, object_change const& change) override {
        if (type.may_end && change.cause == change_cause::entry) cold_waits();
    }
    /// Both report to the watches of the type what has expired unnoticed.
    void object_loaded(object& o) override;
    void object_leaving(object& o);
    /// Its cold objects may have expired long ago.
    void type_declared(object_type& type) override;
    /// Schedules a check after the row's first deadline.
    void row_queued(std::int64_t ends_ms) override;
    /// Cold objects may have got deadlines that the sweeper has not seen.
    void rows_replaced() override;
    /// Erasing pauses, because a peer may have extended a deadline.
    void contact_changed() override;
    void started() override;
    void stopped() override;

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
        /// The keys that a load has reported since the last pass, and when.
        std::map<std::string, std::int64_t> reported_ms;
    };
    struct finding {
        bool is_reported = false;
        std::int64_t next_ms = never_ms; // the next deadline of the object, or of something in it
    };
    /// How long after its deadline an object may be erased. Clocks may differ by up to ahead_max. Five seconds are
    /// added, so that a change that another node made just before the deadline can arrive here.
    static constexpr std::int64_t grace_ms = hybrid_clock::ahead_max.count() + 5'000;
    /// (time of the next check, hash of the object, object). The hash makes the order deterministic if times are equal.
    using place = std::tuple<std::int64_t, std::uint64_t, object*>;

    space_context& context_;
    space_file& file_;
    type_registry& types_;
    gossip_runner& gossip_;
    space_objects& objects_;
    space_turns& turns_;
    leases& leases_;
    indexes& indexes_;
    cluster_contact const& contacts_;
    clock& time_;
    writers const& table_;
    thresholds const& thresholds_;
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
    void deadlines_changed(object& o);
    void changed(object& o);
    void look_at(object& o);
    void report(object& o);
    void report_leases();
    void leases_changed(std::int64_t ended_ms);
    void end_step();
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
    static bool has_writes_of(object const& o, std::set<std::uint32_t> const& runs);
    void runs_changed(object_type& type, std::set<std::uint32_t> const& runs);
    void cold_waits();
    std::vector<type_and_key> pending_with_deadlines() const;
    void find_due(std::function<void(std::vector<due_item> const*)> done);
    object_type* type_of_row(due_item const& item);
    void load_due(due_item const& item);
    finding report_since(object& o, std::int64_t since_ms, bool anyway);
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
