// Listing: functions that read all objects of a space or of a type, a page at a time.
// Threads  Used only on the executor of the space.
#pragma once
#include "../call/awaited.hpp"
#include "../space.hpp"
#include "space_body.hpp"

namespace dunlin {

/// Returns the type, even if only the schema knows it. If the type is unknown, returns null and sets `ec`.
object_type* known_type(space_body& in, std::string const& name, boost::system::error_code& ec);

/// Calls f on the executor of the space when the space is synced or the deadline has passed. If the node cannot start,
/// f receives the error.
template <class F> void when_ready(space const& s, F f) { s.when_synced(posted_to(s.executor(), std::move(f))); }

using keys_page = std::function<void(boost::system::error_code, listed_keys)>;
/// Lists the keys of the existing objects of a type, in the order of their hashes. Starts after the hash `after`.
void list_keys(space_body& from, object_type& type, std::int64_t after, std::size_t limit, keys_page done);

/// Computes a digest of all live objects, as 64 hex digits. `done` is not called if the space is destroyed first.
void digest_objects(std::shared_ptr<space_body> const& from,
                    std::function<void(boost::system::error_code, std::string)> done);

} // namespace dunlin
