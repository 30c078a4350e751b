// Local spaces: the open spaces of this node. The mesh calls each space through this class. The calls run on the
// executor of that space, in the order in which the mesh has made them.
// Threads Used only on the executor of the mesh.
#pragma once
#include "mesh.hpp"
#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

namespace dunlin {

/// What decides whether the node at the other end of a link may use a space.
struct link_rights {
    node_id node{};
    bool registered = false; // mesh::register_nodes() has named it
};

class local_spaces {
public:
    class space {
        space_access access_;
        boost::container::small_vector<node_id, 3> holders_; // sorted
        any_io_executor executor_;
        std::shared_ptr<space_side> side_;
        std::shared_ptr<std::size_t> posted_; // counts pending posted calls; null if the mesh has another executor

    public:
        space(any_io_executor executor, std::shared_ptr<space_side> side, bool here,
              space_access access = space_access::everybody)
            : access_(access), executor_(std::move(executor)), side_(std::move(side)),
              posted_(here ? std::make_shared<std::size_t>(0) : nullptr) {}

        space_access access() const { return access_; }
        bool admits(link_rights const& peer) const {
            if (access_ == space_access::everybody) return true;
            return peer.registered &&
                   (access_ == space_access::registered || std::ranges::binary_search(holders_, peer.node));
        }
        void set_holders(std::set<node_id> const& all) { holders_.assign(all.begin(), all.end()); }

        /// Calls f(space_side&). The call is posted if `later` is true, if the space has another executor than the
        /// mesh, or if an earlier call is still waiting. Otherwise f runs at once.
        template <class F> void call(F&& f, bool later = false) {
            if (posted_ && !later && !*posted_) return f(*side_);
            if (posted_) ++*posted_;
            boost::asio::post(executor_, [s = side_, f = std::forward<F>(f), posted = posted_]() mutable {
                if (posted) --*posted;
                f(*s);
            });
        }
    };

    void open(std::string name, space s) { open_.insert_or_assign(std::move(name), std::move(s)); }
    /// Returns false if the space was not open.
    bool close(std::string const& name) { return open_.erase(name); }
    void close_all() { open_.clear(); }
    bool contains(std::string_view name) const { return open_.contains(name); }
    space* find(std::string_view name) {
        auto it = open_.find(name);
        return it == open_.end() ? nullptr : &it->second;
    }
    /// Calls f(name, access) for each open space that the peer may use, in the order of their names.
    template <class F> void each_for(link_rights const& peer, F f) const {
        std::vector<std::pair<std::string, space_access>> usable;
        for (auto& [name, s] : open_)
            if (s.admits(peer)) usable.emplace_back(name, s.access());
        std::ranges::sort(usable);
        for (auto& [name, access] : usable) f(name, access);
    }
    /// True if the space is open and the peer may use it.
    bool may_use(std::string_view name, link_rights const& peer) const {
        auto it = open_.find(name);
        return it != open_.end() && it->second.admits(peer);
    }

    /// Like space::call(), for the space with this name. Returns false if the space is not open.
    template <class F> bool call(std::string_view name, F&& f, bool later = false) {
        auto it = open_.find(name);
        if (it == open_.end()) return false;
        it->second.call(std::forward<F>(f), later);
        return true;
    }

private:
    boost::unordered_flat_map<std::string, space, name_hash, std::equal_to<>> open_;
};

} // namespace dunlin
