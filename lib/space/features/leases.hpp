// Leases: tracks which runs of nodes are still present. A run can announce data that should last only as long as the
// run does (crdt/presence.hpp). When the lease of the run ends, these announcements disappear.
//
// Each space has one object of type dunlin.runs, which maps each writer to its lease. A run writes only its own lease.
//
// A run gets a lease when it first announces something. The lease lasts 90 seconds and is renewed every 20 seconds, so
// it is valid on every node whose clock differs by less than a minute. The run ends its lease when its node stops. The
// lease of an ended run is erased after a day. A lease that ends more than 150 seconds ahead is treated as ending
// after 150 seconds.
//
// If a run has no lease yet, its announcements last 90 seconds from their own stamp. A run treats its own announcements
// as valid until it stops.
// Bounds   A node makes one change of about 60 bytes every 20 seconds in each space, however much it announces.
// Cost     of() takes O(1). A change of the object takes O(runs that have announced something within a day).
// Errors   An overloaded node cannot write, and so loses its lease. Other nodes hide its announcements until it can
//          write again.
#pragma once
#include "../../../crdt/expiry.hpp"
#include "../../../crdt/map.hpp"
#include "../../../crdt/object.hpp"
#include "space_parts.hpp"
#include <map>
#include <set>

namespace dunlin {

struct runs_object {
    map<std::string, expiry> leases;
};
DUNLIN_OBJECT_AS("dunlin.runs", runs_object, leases)

class leases final : public space_observer {
public:
    static constexpr char const* type_name = "dunlin.runs";
    static constexpr char const* key = "runs";
    static constexpr std::chrono::milliseconds length{90'000}, renewed{20'000};

    explicit leases(space_parts const& parts);
    ~leases();

    /// Called when this run announces a value in the running turn. Creates or renews the run's lease if necessary.
    void announced();
    struct news {
        std::int64_t ended_ms = never_ms; // a lease ended early, at this time; never_ms: no lease did
        bool came_back = false;           // a run whose lease had ended has a lease again
    };
    /// Called when the object with the leases has changed. Reports leases that ended early or came back.
    news changed();
    /// The slots of the other runs that have got or lost their lease since the last call.
    std::set<std::uint32_t> take_changed_runs();
    /// The slots of the other runs whose written leases have not ended.
    std::vector<std::uint32_t> leased_runs() const;
    /// On this node, the leases of these slots end at these times (silent_runs.hpp). changed() must follow.
    void end_here(std::map<std::uint32_t, std::int64_t> ends_ms) { ends_here_ms_ = std::move(ends_ms); }
    /// The end of the lease as the run has written it, whatever end_here() says; 0: it has none.
    std::int64_t written(std::uint32_t slot) const { return slot < written_ms_.size() ? written_ms_[slot] : 0; }
    object& holder() const { return *runs_; }
    /// The time at which an announcement expires, given the slot of its writer and its stamp.
    std::int64_t of(std::uint32_t slot, std::uint64_t stamp) const;
    /// True if `o` is the object that holds the leases.
    bool is(object const& o) const { return &o == runs_; }

    // ---- events
    /// Ends the lease of this run, while the links are still open. Everything that it has announced disappears.
    void draining() override;
    void stopped() override { timer_->cancel(); }

private:
    space_context const& context_;
    space_objects const& objects_;
    space_turns& turns_;
    clock& time_;
    writers const& table_;
    std::uint32_t const& self_;
    object* runs_ = nullptr;
    std::vector<std::int64_t> until_ms_;   // when the lease of each slot ends; 0: it has none
    std::vector<std::int64_t> written_ms_; // the same, without end_here()
    std::map<std::uint32_t, std::int64_t> ends_here_ms_;
    std::set<std::uint32_t> present_; // the other runs that had a lease at the last take_changed_runs()
    std::unique_ptr<timer> timer_;
    bool wanted_ = false, ended_ = false, is_waking_ = false;

    runs_object& lines() const { return *static_cast<runs_object*>(runs_->value()); }
    std::int64_t line(std::uint32_t slot) const { return slot < until_ms_.size() ? until_ms_[slot] : 0; }
    void start(object& runs);
    void renew();
    void wake_in(std::chrono::milliseconds in);
};

} // namespace dunlin
