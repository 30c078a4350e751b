// Shards place: the place (../place.hpp) of the objects of a sharded space. It carries each call to a holder, which
// answers with in_space/. Every node offers one function for all write requests. Each method has a function of its own,
// so that its calls go to the holders whose programs have it.
//
// Folder lib/service/in_shards/: calls across shards. Read next: write.cpp and reads.cpp.
#pragma once
#include "../../shards/offers.hpp"
#include "../place.hpp"

namespace dunlin::service {

namespace in_shards {
struct holders_snapshot {
    bool exists = false;
    std::string bytes{};
    std::int64_t now_ms = 0;

    /// An empty object unless it exists.
    pinned read(struct_ops const& type, std::string_view key) const;
};

// reads.cpp
storage& the_place();
awaitable<holders_snapshot> fetch(query_scope in, struct_ops const& type, std::string key);
// write.cpp
awaitable<write_result> write(query_scope in, write_request r);
awaitable<write_results> write_some(query_scope in, std::span<write_request> rows);
} // namespace in_shards

struct method_call {
    space here;
    pinned object;
    std::string arguments;
    std::shared_ptr<sharding::call_ticket> ticket;
    bool is_from_older = false; // the caller has release 0.4
};
/// Its result is the value or the exception of the method, as its language encodes them.
using method_code = std::function<awaitable<std::string>(method_call)>;

/// These two let other nodes make their calls in the shards of this node. Older releases send their changes as the
/// words of the tool, and `write` makes these.
using words_writer = awaitable<std::string> (*)(query_scope, std::vector<std::string>);
void offer_reads(sharding::offers& to, words_writer write);
void offer_writes(sharding::offers& to);
void offer_method(sharding::address const& in, std::string const& type, std::string const& name,
                  method_code const& code);

/// Sends the request in the form of an older release (translators.cpp).
awaitable<write_result> write_at_older_holder(sharding::address in, write_request const& r);

} // namespace dunlin::service
