// Stuck join: the join of a whole state cannot end while the disk is full. So calls fail then, instead of waiting for
// it.
#pragma once
#include "space_file.hpp"

namespace dunlin {

inline bool is_joining_in_file(space_state const& state) {
    return state.is(rows_stage::joining) && state.is(start_stage::done) && state.is(file_stage::open);
}

inline bool is_join_stuck(space_state const& state, space_file const& file) {
    return is_joining_in_file(state) && file->state() == store_state::disk_full;
}

} // namespace dunlin
