// Remote spaces: the spaces that the node at the other end of a link has open. If this node has such a space open too,
// the space is told about the link and gets the messages that arrive over it.
//
// The other node is "registered" once it was passed to mesh::register_nodes(), which lib/ does for the nodes in the
// roster. Until then, it may use only spaces with space_access::everybody.
// Threads Used only on the executor of the mesh.
#pragma once
#include "local_spaces.hpp"
#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>

namespace dunlin {

class remote_spaces {
    local_spaces& local_;
    peer_number peer_;
    link_rights rights_;
    boost::unordered_flat_set<std::string, name_hash, std::equal_to<>> names_;
    std::vector<std::string> wait_for_idle_; // names of the waiting spaces, in the order in which they asked
    bool one_goes_on_ = false;               // true from a call of a waiting space's idle() until went_on()

public:
    remote_spaces(local_spaces& local, peer_number peer, node_id const& node, bool registered)
        : local_(local), peer_(peer), rights_{node, registered} {}

    bool contains(std::string_view name) const { return names_.contains(name); }
    link_rights const& rights() const { return rights_; }
    /// Call it when mesh::register_nodes() has named the other node. Calls offer(name) for each space that it may use
    /// from now on, and reports the link to these spaces.
    template <class F> void be_registered(F const& offer) {
        rights_.registered = true;
        local_.each_for(rights_, [&](auto& name, space_access access) {
            if (access == space_access::everybody) return;
            offer(name);
            if (contains(name)) link_up(name);
        });
    }
    /// Call it when the other node has got or lost the right to use the space. The space is told later.
    void admitted(std::string const& name, bool is) {
        if (contains(name)) is ? link_up(name, true) : link_down(name, true);
    }
    /// Returns false if the other node has too many spaces.
    bool add(std::string const& name) {
        if (names_.size() >= wire_bounds::held_spaces_max) return contains(name);
        if (names_.insert(name).second && may_use(name)) link_up(name);
        return true;
    }
    void remove(std::string const& name) {
        if (names_.erase(name) && may_use(name)) link_down(name);
    }
    /// Passes a message to the local space. The message is ignored if either node has closed the space meanwhile.
    void receive(std::string_view name, space_message&& content) {
        auto* const space = local_.find(name);
        if (!space || !space->admits(rights_) || !contains(name)) return;
        space->call([p = peer_, s = std::move(content)](space_side& x) mutable { x.receive(p, std::move(s)); });
    }
    void link_down() {
        each_shared([this](auto& name) { link_down(name); });
    }
    /// Tells the local spaces whether the link is congested. The calls are posted, because a space may be inside send()
    /// right now and must not be re-entered.
    void congested(bool is) {
        each_shared([&](auto& name) {
            local_.call(
                name, [p = peer_, is](space_side& x) { x.congested(p, is); }, true);
        });
    }
    void suspected(bool is) {
        each_shared([&](auto& name) {
            local_.call(
                name, [p = peer_, is](space_side& x) { x.suspected(p, is); }, true);
        });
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
    bool may_use(std::string_view name) const { return local_.may_use(name, rights_); }
    /// Calls f(name) for the spaces that both nodes use, in the order of their names. f may close spaces.
    template <class F> void each_shared(F const& f) {
        std::vector<std::string> names(names_.begin(), names_.end());
        std::erase_if(names, [this](auto& name) { return !may_use(name); });
        std::ranges::sort(names);
        for (auto& name : names) f(name);
    }
    void link_up(std::string const& name, bool later = false) {
        local_.call(
            name, [p = peer_, n = rights_.node](space_side& x) { x.peer_up(p, n); }, later);
    }
    void link_down(std::string const& name, bool later = false) {
        local_.call(
            name, [p = peer_](space_side& x) { x.peer_down(p); }, later);
    }
};

} // namespace dunlin
