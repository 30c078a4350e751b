// Gossip runner: runs the replication machine of a space (net/gossip/replication.hpp). The machine has no timer and no
// links of its own. So the runner tells it of links, messages and ticks, and carries out the actions that it asks for.
//
// While there are links, the machine and the features get a tick when one of them asks for it. That is at least once
// for each digest: about once a second, or once a minute in a space that sleeps.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/peers/: the links of a space. Read next: cluster_contact.hpp (who can be reached).
#pragma once
#include "../../../net/system/prefetch.hpp"
#include "../context/space_context.hpp"
#include "cluster_contact.hpp"

namespace dunlin {

class gossip_runner {
public:
    /// The usual pause between the digests of a space that sleeps.
    static constexpr std::chrono::seconds sleep_time{60};

    gossip_runner(space_context& context, heads const& known);

    /// Creates the machine, once this run has its writer. The machine reads and fills `space`.
    void own(replica& space);
    bool has_machine() const { return machine_.has_value(); }
    replication& machine() { return *machine_; }
    replication const& machine() const { return *machine_; }
    cluster_contact const& contact() const { return contact_; }
    /// True if this node has received everything that its peers had when it asked them.
    bool synced() const { return machine_ && machine_->synced(); }
    /// Call it before own(), if the file says that this copy has never been synced.
    void set_new_copy() { is_new_copy_ = true; }
    bool has_never_synced() const { return is_new_copy_ && machine_ && !synced(); }
    /// True if this copy has never been synced, and knows of a node that has the data. It must not answer then.
    bool lacks_first_state() const;
    /// True if this node has all entries that the linked nodes have.
    bool is_level() const { return machine_ && machine_->is_level(); }

    /// Calls step(machine, actions), and carries out the actions: sends messages, raises alarms, tells the observer.
    template <class F> void run(F step) {
        step(*machine_, actions_);
        act();
    }
    /// Has the processor fetch the memory for the actions of publish().
    void prefetch() const {
        prefetch_bytes(actions_.data(), std::min<std::size_t>(actions_.capacity(), 2) * sizeof actions_[0]);
    }
    /// Passes a new entry of this node to the peers, see replication::publish().
    void publish(series const& s, bool hold);
    /// Tells the peers which of their entries are on disk now.
    void committed();
    /// Makes the machine ask a peer for its state, because something cannot be read here.
    void want_state() {
        machine_->want_state();
        schedule();
    }
    /// Tells the peers of a new closing, with the next actions.
    void announce_closing() { machine_->closed(actions_); }
    /// If entries of peers were refused for lack of room, and there is room now, pulls them again.
    void pull_refused();

    // ---- from the node
    void peer_up(peer_number p, node_id const& node, bool counted);
    void peer_down(peer_number p);
    void congested(peer_number p, bool is);
    void suspected(peer_number p, bool is);
    void count(node_id const& node, bool counted);
    void relay_between(std::set<node_id> const& nodes);
    /// No other nodes hold the space. So it is synced as soon as it has all entries of these, even if there are none.
    void await_only(std::set<node_id> const& holders);
    /// What the roster says: the number of other members that have a file, and of other nodes without one.
    void members_are(std::size_t with_file, std::size_t guests);
    void receive(peer_number from, space_message&& content);
    /// Entries from the ring of another worker. They count as pushed.
    void offered(series const& s);

    // ---- time
    /// Plans the tick that the machine and the features ask for, unless an earlier one is planned.
    void schedule();
    /// Cancels the tick. None is planned after the space has stopped or was shut out.
    void stop() { timer_->cancel(); }
    /// If this process was suspended, its links may have missed data. This has the node reconnect them then. A
    /// space that has slept cannot tell, so it stays awake for a few seconds, in which it reads what it has missed.
    void check_suspension();
    /// Since when the space has looked at the time without a pause.
    instant awake_since() const { return awake_since_; }

private:
    space_context& context_;
    cluster_contact contact_;
    replica const* space_ = nullptr;
    bool is_new_copy_ = false;
    std::optional<replication> machine_;
    actions actions_;
    std::unique_ptr<timer> timer_;
    instant tick_at_ = instant::max(); // max: no tick is planned
    instant ticked_at_{};
    instant slept_{}; // the longest pause that was planned since the last check for a suspension
    instant awake_since_ = instant::min() / 2, awake_until_{};
    std::optional<std::set<node_id>> holders_; // see await_only()
    bool was_full_ = false;                    // entries of peers were refused for lack of room

    bool is_running() const { return machine_ && !context_.is_stopped(); }
    bool has_ended() const { return context_.is_stopped() || context_.state.is(run_stage::shut_out); }
    bool shares_disk(node_id const& member) const;
    void update_first_sources();
    void act();
    void tick();
    bool has_ticks() const { return contact_.links() && machine_ && !has_ended(); }
    void tick_by(instant due);
    instant features_due(instant last_tick) const;
    bool notice_pause();
};

} // namespace dunlin
