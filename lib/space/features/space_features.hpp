// Space features: the list of all features of a space. It is the observer of the space, and passes each event to each
// feature (space_observer.hpp).
//
// To add a feature:
//
//   1. Write a final class that derives from space_observer, and overrides the events that it needs. If it uses parts
//      of the space, its constructor takes the space_parts. watch_notifier.hpp is a short example.
//   2. In space_features.cpp, add it to all_features, and name it in each(). Without that line, it gets no events.
//   3. If other code calls it, add a reference below. That code includes the header of the feature, and reaches it as
//      body()->features().NAME. Do not include a feature here: most of the tree would be compiled after each edit.
//
// A feature may use the features that are declared before it.
// Cost     The calls are not virtual, so an event that a feature does not override costs nothing.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/features/: what a space does beyond keeping and replicating objects. Read next: watch_notifier.hpp.
#pragma once
#include "space_parts.hpp"

namespace dunlin {

class cleanups;
class comparison_runner;
class ended_pockets;
class ephemeral_exchange;
class indexes;
class leases;
class past_states;
class rights;
class run_closer;
class space_waits;
class tombstone_collector;
class watch_notifier;

class space_features final : public space_observer {
    struct all_features;
    std::unique_ptr<all_features> const all_;
    std::vector<std::weak_ptr<space_observer>> attached_;

public:
    /// `declare` declares a type of dunlin's own. `offer` gets the program's struct for a stored type.
    space_features(space_parts const& parts, std::function<object_type&(struct_ops const&)> const& declare,
                   std::function<void(struct_ops const&)> const& offer);
    ~space_features();

    space_waits& waits;
    run_closer& closer;
    dunlin::leases& leases;
    dunlin::indexes& indexes;
    ephemeral_exchange& ephemerals;
    dunlin::rights& rights;
    ended_pockets& pockets;
    tombstone_collector& tombstones;
    comparison_runner& comparisons;
    dunlin::cleanups& cleanups;
    watch_notifier& watches;
    past_states& past;

    /// Has the processor fetch all features.
    void prefetch() const;

    /// Adds an observer from outside of the space, such as the node or a test. It comes after all features, and gets
    /// events for as long as it lives. Do not call this inside of an event.
    void attach(std::weak_ptr<space_observer> observer);

    void object_changed(object& o, object_change const& change) override;
    void cold_object_changed(object_type& type, std::string_view key, object_change const& change) override;
    void object_erased(object& o, std::size_t bytes) override;
    void type_changed(object_type& type, bool erased) override;
    void state_joined(std::map<std::string, changes_by_key> const& changed) override;
    void rows_replaced() override;
    void changes_ended() override;
    void entry_coming(entry const& e, entry_body const& body) override;
    void entry_logged(entry const& e, bool remote) override;
    void delta_arrived(object_type& type, std::string_view key, bytes_view delta, entry const& e) override;
    void object_flushed(object& o, std::vector<ephemeral_update>& values, bool erased, std::uint64_t stamp) override;
    void turn_ended() override;
    void entries_saved() override;
    void copies_changed() override;
    void runs_closed() override;
    void type_declared(object_type& type) override;
    void type_moving(object_type& type) override;
    void object_made(object& o) override;
    void object_loaded(object& o) override;
    void object_unknown(object_type& type) override;
    bool keeps(object& o) override;
    void object_evicted(object& o) override;
    void add_terms(object const& o, row_terms& to) override;
    void row_queued(std::int64_t ends_ms) override;
    void row_saved() override;
    void peer_up(peer_number p, node_id const& node) override;
    void peer_down(peer_number p) override;
    void peer_suspected(peer_number p, bool is) override;
    void contact_changed() override;
    bool receive(peer_number from, space_message& content) override;
    void tick() override;
    instant tick_due() override;
    void synced() override;
    void file_found(stored_space const& held) override;
    void run_began() override;
    void started() override;
    void file_failed() override;
    void draining() override;
    void shut_out() override;
    void stopped() override;

private:
    template <class F> void each(F f);
};

} // namespace dunlin
