// Twin watch: notices that two nodes use one identity, and reports where they run. twins.hpp explains how they are
// detected. This class adds the addresses where nodes listen, and a timer that waits for the other end of a handshake.
// Threads Used only on the executor of the mesh.
#pragma once
#include "../system/seams.hpp"
#include "../wire/message.hpp"
#include "twins.hpp"

namespace dunlin {

class twin_watch {
    dunlin::clock& clock_;
    std::unique_ptr<timer> other_end_;
    bool waits_ = false; // the timer other_end_ is running
    twins twins_;
    std::function<void(std::string const&)> on_own_twin_;

    void wait_for_other_end();

public:
    /// `on_own_twin` is called with the address of a node that has the same identity as this node.
    twin_watch(dunlin::clock& clock, any_io_executor executor, std::function<void(std::string const&)> on_own_twin)
        : clock_(clock), other_end_(clock.make_timer(std::move(executor))), on_own_twin_(std::move(on_own_twin)) {}
    void stop() { other_end_->cancel(); }

    /// Call this when a handshake has failed because the other end has our identity. `own` is our hello.
    void met_own(met_itself const& e, std::string const& reached_at, hello const& own);
    /// Call this when `node` has connected to us. If `node` has a twin, returns the twin's address and the address of
    /// `node`, in this order. Do not call it for links that we have dialled: a node may have several addresses, so the
    /// dialled address does not show where the node runs.
    std::optional<std::pair<std::string, std::string>> came(node_id const& node, hello const& remote,
                                                            std::string const& reached_at);
};

} // namespace dunlin
