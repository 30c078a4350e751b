// Comparison runner: runs the two machines that compare a space with its peers (lib/verify/comparison.hpp). It reads
// their pages, sends their messages and raises their alarms.
//
// It has no timer. The space calls look() ten times a second while there are links.
// Threads  Used only on the executor of the space.
#pragma once
#include "../index/indexes.hpp"
#include "../verify/page_copy.hpp"
#include "figure_sender.hpp"
#include "space_setup.hpp"

namespace dunlin {

/// What the runner needs from its space.
class comparison_host {
public:
    virtual void each_object(object_type* type, std::int64_t after, std::size_t limit, object_page done) = 0;
    /// False while the objects may not match the heads, for example during a join.
    virtual bool can_read_objects() const = 0;
    virtual bool has_unknown_objects() const = 0;
    /// An error if the space has stopped, or takes no part in the cluster any more.
    virtual boost::system::error_code ended() const = 0;
    virtual void fold(object& o) = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;
    virtual std::weak_ptr<void const> life() const = 0;

protected:
    ~comparison_host() = default;
};

class comparison_runner {
public:
    comparison_runner(comparison_host& host, space_setup const& setup, heads& known, object_codec const& codec,
                      type_registry& types, figure_sender& figures);

    void peer_up(peer_number p, node_id const& node) { asking_.peer_up(p, node, now()); }
    void peer_down(peer_number p);
    /// Returns false, and leaves the message as it is, if it does not belong to a comparison.
    bool receive(peer_number from, space_message& content);
    /// Called with each entry that the space applies, its own included.
    void applied(entry const& e) {
        if (!followed_.expired() || serving_.awaits_entries()) follow(e);
    }
    void look();
    /// Compares with all linked peers at once. machine().hurried() has the results.
    void hurry();
    comparison const& machine() const { return asking_; }

private:
    comparison_host& host_;
    space_setup const& setup_;
    figure_sender& figures_;
    page_copy::source source_;
    comparison asking_;
    comparison_server serving_;
    std::weak_ptr<page_copy> followed_; // the page of asking_
    bool look_is_posted_ = false;

    instant now() const { return setup_.clock->steady_now(); }
    bool can_read() const { return !host_.ended() && host_.can_read_objects() && !host_.has_unknown_objects(); }
    void follow(entry const& e);
    template <class Machine, class F> void run(Machine& machine, F step);
    template <class Machine> void read(Machine& machine, std::uint64_t from);
};

} // namespace dunlin
