// Space context: what all parts of a space share. These are its settings, its state, its writers, its observer, and the
// way to do something later.
// Threads  Used only on the executor of the space.
//
// Folder lib/space/context/: the base of all parts of a space. Read next: space_state.hpp (what is allowed when) and
// space_observer.hpp (how features follow the space).
#pragma once
#include "../../../net/owned_error.hpp"
#include "../../call/while_alive.hpp"
#include "../../error.hpp"
#include "daily_total.hpp"
#include "figure_sender.hpp"
#include "running_loops.hpp"
#include "space_observer.hpp"
#include "space_setup.hpp"
#include "space_state.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

/// The base of the class that has the parts as its members. It must be owned by a shared_ptr.
struct parts_owner : std::enable_shared_from_this<parts_owner> {};

class space_context {
public:
    /// `send_figures` sends the statistics to the node. It is empty if the node reads them itself.
    space_context(space_setup settings, parts_owner const& owner, std::function<void()> send_figures = {});

    space_setup setup;
    space_state state;
    writers table;
    std::uint32_t self = writers::none; // the slot of this run in `table`, once own() was called
    cluster_view cluster;               // the nodes that hold the space; set by the run_closer
    space_counts counts;
    figure_sender figures;
    daily_total kept_replies; // their bytes (lib/service/in_space/kept_reply.hpp)
    running_loops loops;

    void own(writer_id const& w);
    writer_id const& writer() const { return table.id(self); }
    space_observer& observer() const { return *observer_; }
    void observe_with(space_observer& o) { observer_ = &o; }

    instant now() const { return setup.clock->steady_now(); }
    std::int64_t now_ms() const { return setup.clock->wall_now().count(); }
    std::unique_ptr<timer> make_timer() const { return setup.clock->make_timer(setup.executor); }
    thread_check& threads() const { return *setup.threads; }

    // ---- deferred calls
    bool is_stopped() const { return state.is(run_stage::stopped); }
    /// Expires when the space is destroyed (while_alive.hpp).
    std::weak_ptr<void const> life() const { return owner_.weak_from_this(); }
    /// Wraps `f`, so that it is not called after the space has stopped.
    template <class F> auto while_running(F f) const {
        return while_alive(owner_.weak_from_this(), [this, f = std::move(f)](auto&&... arguments) mutable {
            if (!is_stopped()) f(std::forward<decltype(arguments)>(arguments)...);
        });
    }
    /// Calls `f` soon, unless the space has stopped by then.
    template <class F> void post(F f) const { boost::asio::post(setup.executor, while_running(std::move(f))); }

    // ---- errors
    /// Why the space cannot be used any more: it has stopped, is shut out, or is in a forked child. Or no error.
    boost::system::error_code ended() const;
    /// The error for calls that come too late: `stopped`, or `closed` if only this space ends.
    owned_error stop_reason = node_errc::stopped;
    /// Enters run_stage::shut_out. ended() returns `why` from now on.
    void shut_out(boost::system::error_code why);
    boost::system::error_code memory_full() const;
    /// True in a forked child. Only the parent has the storage thread and the links, and only it may act as the writer.
    bool is_forked() const { return (setup.store || has_links) && forks() != forks_; }
    bool has_links = false; // set by the gossip
    /// Raises an alarm about a state that only a restart of the node can end.
    void needs_restart(node_alarm why) const;

private:
    parts_owner const& owner_;
    space_observer* observer_;
    owned_error shut_out_;
    unsigned const forks_; // forks() when the space was made
};

} // namespace dunlin
