// Shards place: the place (../place.hpp) of the objects of a sharded space. It carries each call to a holder, which
// answers with in_space/. Every node offers one function for all write requests. Each method has a function of its own,
// and so have the gateway's edits of texts, so that these calls go to the holders whose programs can make them.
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
};
/// Its result is the value or the exception of the method, as its language encodes them.
using method_code = std::function<awaitable<std::string>(method_call)>;

/// Makes the functions of an edit from the `arguments` in the request.
using edit_code = std::function<own_edit(space const& here, write_request const& r)>;

/// These let other nodes make their calls in the shards of this node.
void offer_reads(sharding::offers& to);
void offer_writes(sharding::offers& to);
void offer_edits(sharding::offers& to, edit_code const& code);
void offer_method(sharding::address const& in, std::string const& type, std::string const& name,
                  method_code const& code);

} // namespace dunlin::service
