// Written: lists the writes that a field holds, and their writers. This helps to find out why a field has its value.
//
// For example, a field `title` may hold these two writes:
//   "Start"  by writer 3, stamp ...   the write that is shown
//   "Home"   by writer 1, stamp ...   a concurrent write that lost
//
// The field keeps a write that lost until a later write replaces it. Only registers keep their writes, also inside
// maps. For counters, sets and flags, only the writers are known.
#pragma once
#include "type/kind_registry.hpp"
#include <string>
#include <vector>

namespace dunlin {

struct written_value {
    std::vector<std::string> path; // the map keys and member names that lead from the field to this value
    dot at;
    std::uint64_t stamp = 0; // 0 if this kind of field has no stamps
    char kind = 0;           // the kind of `value` (crdt/bytes/value.hpp)
    std::string value;
    bool is_shown = false;
};

/// Returns the writes that the field holds, at most `most` of them. Call it between two turns.
std::vector<written_value> written_in(type_ops const& type, void const* field, kind_registry const& kinds,
                                      std::size_t most);

} // namespace dunlin
