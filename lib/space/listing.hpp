// Listing: functions that read all objects of a space or of a type, a page at a time.
// Threads  the executor of the space.
#pragma once
#include "space_body.hpp"

namespace dunlin {

using keys_page =
    std::function<void(boost::system::error_code, std::vector<std::string> keys, std::int64_t last, bool end)>;
/// The keys of the objects of a type that exist, in the order of their hashes. `after`: the last hash that is known.
void list_keys(space_body& from, object_type& type, std::int64_t after, std::size_t limit, keys_page done);

/// 64 hex digits over all live objects. Calls nothing if the space is destroyed first.
void digest_objects(std::shared_ptr<space_body> const& from,
                    std::function<void(boost::system::error_code, std::string)> done);

} // namespace dunlin
