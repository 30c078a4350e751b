// Rehearsal: a C++ function cannot travel to a holder. So it runs on a copy of the object, and its changes travel
// as operations. These are tried on a second copy, and must give the same result there.
// Errors  What the function throws, or bad_call for a change that operations cannot repeat.
#pragma once
#include "../write_request.hpp"

namespace dunlin::service {

/// `snapshot` is empty for a new object.
std::vector<operation> rehearse(write_request const& r, bytes_view snapshot, std::int64_t now_ms,
                                peer_rules const* peers = nullptr);

} // namespace dunlin::service
