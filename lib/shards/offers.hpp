// Offers: the code that a node runs for calls to its shards, by name. A function has one result. A stream sends results
// until it is cancelled, or its shard leaves the node.
// Threads  The code runs on the executor of the shard.
#pragma once
#include "../sharded.hpp"
#include <map>

namespace dunlin::sharding {

/// Sends one result, and waits until the caller wants the next.
using sink = std::function<awaitable<void>(std::string result)>;
using stream_code = std::function<awaitable<void>(space here, std::string arguments, sink send)>;

struct offers {
    std::map<std::string, shard_code, std::less<>> functions;
    std::map<std::string, stream_code, std::less<>> streams;
};

} // namespace dunlin::sharding
