// All objects: reads every object of one type, a page at a time.
#pragma once
#include "../space/space_body.hpp"

namespace dunlin {

/// Passes `done` a map from the key of each live object to copy(its struct). The objects themselves cannot be kept,
/// because they may be evicted after their page. If the space is destroyed first, `done` is not called. A damaged row
/// ends with the error object_unknown, but all others are read.
template <class Struct, class Copy, class Done, class Value = std::invoke_result_t<Copy, Struct const&>>
void read_all(std::shared_ptr<space_body> const& from, Copy copy, Done done, std::int64_t after = -1,
              std::map<std::string, Value> found = {}, boost::system::error_code damage = {}) {
    constexpr std::size_t page_objects = 1024;
    auto add = [weak = std::weak_ptr(from), copy, done = std::move(done), found = std::move(found), after,
                damage](boost::system::error_code ec, auto const& page, std::int64_t last, bool end) mutable {
        for (auto& o : page)
            if (o->live()) found.emplace(o->key, copy(*static_cast<Struct const*>(std::as_const(*o).value())));
        if (ec == node_errc::object_unknown && last > after) damage = std::exchange(ec, {});
        if (ec || end) return done(ec ? ec : damage, std::move(found));
        if (auto space = weak.lock()) read_all<Struct>(space, copy, std::move(done), last, std::move(found), damage);
    };
    from->lister().list(&from->type_of(struct_of<Struct>(), true), after, page_objects, std::move(add));
}

} // namespace dunlin
