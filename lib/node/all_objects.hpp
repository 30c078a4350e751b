// All objects: reads every object of one type, a page at a time.
#pragma once
#include "../space/space_body.hpp"

namespace dunlin {

using objects_read = std::function<void(boost::system::error_code, std::vector<std::shared_ptr<object>> const&)>;

/// Passes all objects of the type to `done`, also erased ones. If the space is destroyed first, `done` is not called.
inline void read_all(std::shared_ptr<space_body> const& from, object_type& type, objects_read done,
                     std::int64_t after = -1, std::vector<std::shared_ptr<object>> found = {}) {
    auto add = [weak = std::weak_ptr(from), &type, done = std::move(done), found = std::move(found)](
                   boost::system::error_code ec, auto const& page, std::int64_t last, bool end) mutable {
        found.insert(found.end(), page.begin(), page.end());
        if (ec || end) return done(ec, found);
        if (auto space = weak.lock()) read_all(space, type, std::move(done), last, std::move(found));
    };
    from->lister().list(&type, after, 1024, std::move(add));
}

} // namespace dunlin
