// Holder: carries a write request to a node that holds its shard. Every node offers one function for all requests. Each
// method has a function of its own, so that its calls go to the holders whose programs have it.
#pragma once
#include "../shards/offers.hpp"
#include "request.hpp"

namespace dunlin::service {

struct method_call {
    space here;
    pinned object;
    std::string arguments;
    std::shared_ptr<sharding::call_ticket> ticket;
    bool is_from_older = false; // the caller has release 0.4
};
/// Its result is the value or the exception of the method, as its language encodes them.
using method_code = std::function<awaitable<std::string>(method_call)>;

void offer_writes(sharding::offers& to);
void offer_method(sharding::address const& in, std::string const& type, std::string const& name,
                  method_code const& code);

/// Sends the request in the form of an older release (older/translators.cpp).
awaitable<write_result> write_at_older_holder(sharding::address in, write_request const& r);

} // namespace dunlin::service
