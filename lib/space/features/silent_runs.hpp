// Silent runs: hides what a run has announced once this node has not heard from it for options.presence_timeout.
//
// A run is heard while its node is linked, is not suspected by the failure detector, and has said that this is its
// present run. A silent run loses its lease on this node only. Nothing is written, so the lease is back as soon as the
// run is heard again. The failure detector runs only while other runs have a lease.
// Threads  Used only on the executor of the space.
#pragma once
#include "expiry_sweeper.hpp"

namespace dunlin {

class silent_runs final : public space_observer {
public:
    silent_runs(space_parts const& parts, leases& leases, expiry_sweeper& sweeper);

    // ---- events
    void object_changed(object& o, object_change const&) override {
        if (leases_.is(o)) look_soon();
    }
    void peer_up(peer_number p, node_id const& node) override;
    void peer_down(peer_number p) override;
    void peer_suspected(peer_number p, bool is) override;
    /// Reads the peer's run from its progress, and leaves the message to others.
    bool receive(peer_number from, space_message& content) override;
    void started() override { look_soon(); }
    void stopped() override;

private:
    struct peer {
        node_id node{};
        std::optional<writer_id> run{};
        std::optional<instant> silent_since{};
    };
    space_context& context_;
    heads const& known_;
    leases& leases_;
    expiry_sweeper& sweeper_;
    std::map<peer_number, peer> peers_;
    std::map<std::uint32_t, instant> silent_;     // since when each run with a lease is silent, by its slot
    std::map<std::uint32_t, std::int64_t> ended_; // the wall time at which each of them was given up
    std::unique_ptr<timer> timer_;
    bool is_posted_ = false, needs_detector_ = false;

    bool is_on() const { return context_.setup.presence_timeout < leases::length; }
    void look_soon();
    void look();
    std::optional<instant> silent_since(std::uint32_t slot, instant now) const;
    bool ask_for_runs(std::vector<std::uint32_t> const& slots);
    void use_detector(bool is_needed);
};

} // namespace dunlin
