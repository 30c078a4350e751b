// Usage: adds up the objects of a space and their sizes, for `dunlin du` and the inspector. Each call reads one step,
// so that the caller can show its progress, or give up. The result is JSON, and the caller adds up the steps:
//
//   {"types":{"player":{"objects":2,"bytes":90}},"largest":[{"type":"player","key":"ada","bytes":50}],
//    "done":0.25,"next":549755813888}
//
// The size of an object is that of its key and its encoded state. `next` is null after the last step.
// Threads  Used only on the executor of the space.
#pragma once
#include "space_body.hpp"

namespace dunlin {

using usage_handler = std::function<void(boost::system::error_code, std::string json)>;

/// Begins after the hash `after`. If `type` is null, it reads all types. `done` is posted.
void read_usage(std::shared_ptr<space_body> const& of, object_type* type, std::int64_t after, usage_handler done);

} // namespace dunlin
