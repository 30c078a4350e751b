// Erasures: tells from the bytes of a delta whether it may erase its object, so that a cold object need not be loaded.
#pragma once
#include "../../../../crdt/erase_wins.hpp"
#include "../../../../crdt/type/kind_registry.hpp"
#include "object.hpp"

namespace dunlin {

/// True if the delta has the mark of an erase (crdt/type/struct.hpp). Texts, lists and counters alone cause no mark.
inline bool is_marked_as_erase(bytes_view delta) { return !delta.empty() && ((delta.front() & 1) || ends_life(delta)); }

/// Also true for a delta that only removes from a text or a list.
bool may_erase_object(object_type const& type, kind_registry const& kinds, bytes_view delta);

} // namespace dunlin
