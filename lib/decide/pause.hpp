// Pause: an object of the space `main` that keeps all queues and all periodic work from running. `dunlin restore
// --new-cluster` writes it before any node runs, and `dunlin jobs start` erases it. So it can only go, never come.
#pragma once
#include "../../crdt/flag.hpp"
#include "../../crdt/object.hpp"

namespace dunlin::deciding {

struct pause_entry {
    flag paused;
};
DUNLIN_OBJECT_AS("dunlin.pause", pause_entry, paused)

constexpr char const* pause_key = "jobs";

} // namespace dunlin::deciding
