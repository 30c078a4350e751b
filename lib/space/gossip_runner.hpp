// Gossip runner: runs the replication machine of a space (net/gossip/replication.hpp). The machine has no timer and no
// links of its own. So the runner calls it when a tick is due, and carries out the actions that it asks for.
//
// The space passes out() to each call of the machine, which adds its actions to that list. Then the space calls act(),
// which sends the messages, raises the alarms, and reports the events to the space.
//
// While there are links, the machine gets a tick when it wants one, but at least ten ticks a second.
//
// Threads  Used only on the executor of the space.
#pragma once
#include "../../net/gossip/replication.hpp"
#include "cluster_contact.hpp"
#include "figure_sender.hpp"
#include "space_setup.hpp"

namespace dunlin {

class gossip_runner {
public:
    /// The callbacks by which the runner informs the space.
    struct events {
        std::function<bool()> tick;           // called before each tick of the machine. False: skip that tick
        std::function<void()> copies_changed; // more disks may have copies of some entries
        std::function<void()> synced;         // the space has caught up with the cluster
    };
    gossip_runner(space_setup const& setup, cluster_contact const& contact, figure_sender& figures, events events);

    /// Creates the replication machine. It does not exist before this call.
    void own(replica& space, writer_id const& w) { machine_.emplace(space, w); }
    explicit operator bool() const { return machine_.has_value(); }
    replication& operator*() { return *machine_; }
    replication* operator->() { return &*machine_; }
    replication const* operator->() const { return &*machine_; }

    /// The list to which the machine adds its actions.
    actions& out() { return actions_; }
    /// Carries out the actions in out().
    void act();
    /// Plans the next tick, if none is planned.
    void schedule();
    /// Stops the ticks.
    void stop();

private:
    space_setup const& setup_;
    cluster_contact const& contact_;
    figure_sender& figures_;
    events events_;
    std::optional<replication> machine_;
    actions actions_;
    std::unique_ptr<timer> timer_;
    bool ticking_ = false, stopped_ = false;

    instant now() const { return setup_.clock->steady_now(); }
    void tick();
};

} // namespace dunlin
