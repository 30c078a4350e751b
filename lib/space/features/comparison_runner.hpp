// Comparison runner: runs the two machines that compare a space with its peers (lib/space/core/verify/comparison.hpp).
// It reads their pages, sends their messages and raises their alarms.
//
// It has no timer, and uses the ticks of the space.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/verify/page_copy.hpp"
#include "space_parts.hpp"

namespace dunlin {

class comparison_runner final : public space_observer {
public:
    explicit comparison_runner(space_parts const& parts);

    /// Compares with all linked peers at once. machine().hurried() has the results.
    void hurry();
    comparison const& machine() const { return asking_; }

    // ---- events
    void peer_up(peer_number p, node_id const& node) override { asking_.peer_up(p, node, now()); }
    void peer_down(peer_number p) override;
    bool receive(peer_number from, space_message& content) override;
    void entry_logged(entry const& e, bool) override {
        if (followed_.expired()) followed_.reset(); // then the next look reads no other memory
        if (!followed_.expired() || serving_.awaits_entries()) follow(e);
    }
    void tick() override;
    instant tick_due() override { return serving_.has_questions() ? instant() : asking_.tick_due(); }

private:
    space_context& context_;
    space_objects const& objects_;
    object_lister& lister_;
    gossip_runner& gossip_;
    page_copy::source source_;
    comparison asking_;
    comparison_server serving_;
    std::weak_ptr<page_copy> followed_; // the page of asking_
    bool look_is_posted_ = false;

    instant now() const { return context_.now(); }
    bool can_read() const {
        return !context_.ended() && context_.state.allows(activity::read_rows) && !objects_.cold().has_unknown();
    }
    void follow(entry const& e);
    template <class Machine, class F> void run(Machine& machine, F step);
    template <class Machine> void read(Machine& machine, std::uint64_t from);
};

} // namespace dunlin
