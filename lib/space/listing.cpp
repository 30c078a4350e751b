#include "listing.hpp"
#include "../../net/explain.hpp"

namespace dunlin {

namespace {
using digest_handler = std::function<void(boost::system::error_code, std::string)>;

void digest_after(std::shared_ptr<space_body> const& from, std::int64_t after, std::shared_ptr<digest_sum> const& sum,
                  digest_handler const& done) {
    auto add = [weak = std::weak_ptr(from), sum, done](auto ec, auto const& objects, std::int64_t last, bool end) {
        auto space = weak.lock();
        if (!space) return;
        if (ec) return done(ec, {});
        for (auto& o : objects) {
            space->objects().fold(*o);
            sum->add(digest_object(*o, space->table()));
        }
        end ? done({}, to_hex(view_of(sum->finish()))) : digest_after(space, last, sum, done);
    };
    from->lister().list(nullptr, after, 1024, add);
}
} // namespace

object_type* known_type(space_body& in, std::string const& name, boost::system::error_code& ec) {
    auto& types = in.types().registry;
    if (types.find(name) || types.kinds().knows(name)) return &types.named(name);
    ec = explained(node_errc::unknown_type, "'" + printable(name) + "'");
    return nullptr;
}

// If the space has a file, list_keys() and digest_objects() post their handlers instead of calling them. The reason:
// copies of cold objects still exist while the lister calls back. A handler might be the first code to use their
// type with a struct of the program. That replaces object_type::ops, while the copies still use the old ops.

void list_keys(space_body& from, object_type& type, std::int64_t after, std::size_t limit, keys_page done) {
    if (from.file().exists()) done = posted_to(from.executor(), std::move(done));
    auto const keys_of = [done](auto ec, auto const& objects, std::int64_t last, bool end) {
        listed_keys page({}, {last, end});
        for (auto& o : objects)
            if (o->shows()) page.first.push_back(o->key);
        done(ec, std::move(page));
    };
    from.lister().list(&type, after, std::max<std::size_t>(limit, 1), keys_of);
}

void digest_objects(std::shared_ptr<space_body> const& from, digest_handler done) {
    if (from->file().exists()) done = posted_to(from->executor(), std::move(done));
    digest_after(from, -1, std::make_shared<digest_sum>(), done);
}

} // namespace dunlin
