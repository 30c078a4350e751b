// Local spaces: the open spaces of this node. The mesh calls each space through this class. The calls run on the
// executor of that space, in the order in which the mesh has made them.
// Threads Used only on the executor of the mesh.
#pragma once
#include "mesh.hpp"
#include <boost/asio/post.hpp>
#include <map>

namespace dunlin {

class local_spaces {
public:
    class space {
        space_access access_;
        any_io_executor executor_;
        std::shared_ptr<space_side> side_;
        std::shared_ptr<std::size_t> posted_; // counts pending posted calls; null if the mesh has another executor

    public:
        space(any_io_executor executor, std::shared_ptr<space_side> side, bool here,
              space_access access = space_access::everybody)
            : access_(access), executor_(std::move(executor)), side_(std::move(side)),
              posted_(here ? std::make_shared<std::size_t>(0) : nullptr) {}

        space_access access() const { return access_; }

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
    /// Calls f(name) for each open space with this access.
    template <class F> void each_name(space_access which, F f) const {
        for (auto& [name, s] : open_)
            if (s.access() == which) f(name);
    }
    /// True if the space is open and a peer may use it. `registered` says whether mesh::register_nodes() named the
    /// peer.
    bool may_use(std::string_view name, bool registered) const {
        auto it = open_.find(name);
        return it != open_.end() && (registered || it->second.access() == space_access::everybody);
    }

    /// Like space::call(), for the space with this name. Returns false if the space is not open.
    template <class F> bool call(std::string_view name, F&& f, bool later = false) {
        auto it = open_.find(name);
        if (it == open_.end()) return false;
        it->second.call(std::forward<F>(f), later);
        return true;
    }

private:
    std::map<std::string, space, std::less<>> open_;
};

} // namespace dunlin
