// Remote spaces: the spaces that the node at the other end of a link has open. If this node has such a space open too,
// the space is told about the link and gets the messages that arrive over it.
//
// The other node is "registered" once it was passed to mesh::register_nodes(), which lib/ does for the nodes in the
// roster. Until then, it may use only spaces with space_access::everybody.
// Threads Used only on the executor of the mesh.
#pragma once
#include "local_spaces.hpp"
#include <algorithm>
#include <set>

namespace dunlin {

class remote_spaces {
    local_spaces& local_;
    peer_number peer_;
    node_id node_;
    bool registered_; // if false, only spaces with space_access::everybody are told about this link
    std::set<std::string, std::less<>> names_;
    std::vector<std::string> wait_for_idle_; // names of the waiting spaces, in the order in which they asked
    bool one_goes_on_ = false;               // true from a call of a waiting space's idle() until went_on()

public:
    remote_spaces(local_spaces& local, peer_number peer, node_id const& node, bool registered)
        : local_(local), peer_(peer), node_(node), registered_(registered) {}

    bool contains(std::string_view name) const { return names_.contains(name); }
    bool registered() const { return registered_; }
    /// Call it when mesh::register_nodes() has named the other node. Reports the link to the spaces that only such
    /// nodes may use (space_access::registered).
    void be_registered() {
        registered_ = true;
        local_.each_name(space_access::registered, [&](auto& name) {
            if (contains(name)) link_up(name);
        });
    }
    void add(std::string const& name) {
        if (names_.size() >= wire_bounds::spaces_max || !names_.insert(name).second) return;
        if (may_use(name)) link_up(name);
    }
    void remove(std::string const& name) {
        if (names_.erase(name) && may_use(name)) link_down(name);
    }
    /// Passes a message to the local space. The message is ignored if either node has closed the space meanwhile.
    void receive(std::string_view name, space_message&& content) {
        if (!names_.contains(name) || !may_use(name)) return;
        local_.call(name, [p = peer_, s = std::move(content)](space_side& x) mutable { x.receive(p, std::move(s)); });
    }
    void link_down() {
        for (auto& name : names_)
            if (may_use(name)) link_down(name);
    }
    /// Tells the local spaces whether the link is congested. The calls are posted, because a space may be inside send()
    /// right now and must not be re-entered.
    void congested(bool is) {
        for (auto& name : names_)
            if (may_use(name)) local_.call(name, [p = peer_, is](space_side& x) { x.congested(p, is); }, true);
    }

    /// Notes that the space wants to send something as soon as the link is idle.
    void wait_for_idle(std::string const& name) {
        if (std::find(wait_for_idle_.begin(), wait_for_idle_.end(), name) == wait_for_idle_.end())
            wait_for_idle_.push_back(name);
    }
    bool one_may_go_on() const { return !one_goes_on_ && !wait_for_idle_.empty(); }
    /// Call this when the link is idle. It lets the next waiting space send: on that space's executor, it calls idle()
    /// of the space and then `done`. The other spaces keep waiting until the mesh calls went_on(). So only one space
    /// sends at a time, and even many busy spaces do not fill the link's queue.
    template <class F> void let_one_go_on(F const& done) {
        while (one_may_go_on()) {
            auto name = std::move(wait_for_idle_.front());
            wait_for_idle_.erase(wait_for_idle_.begin());
            auto idle = [p = peer_, done](space_side& x) {
                x.idle(p);
                done();
            };
            if (!local_.call(name, idle, true)) continue;
            one_goes_on_ = true;
        }
    }
    void went_on() { one_goes_on_ = false; }

private:
    bool may_use(std::string_view name) const { return local_.may_use(name, registered_); }
    void link_up(std::string const& name) {
        local_.call(name, [p = peer_, n = node_](space_side& x) { x.peer_up(p, n); });
    }
    void link_down(std::string const& name) {
        local_.call(name, [p = peer_](space_side& x) { x.peer_down(p); });
    }
};

} // namespace dunlin
