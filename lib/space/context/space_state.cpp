#include "space_state.hpp"

namespace dunlin {

void space_state::enter(run_stage next) {
    bool const stays = run_ == run_stage::leaving && next == run_stage::serving;
    require(next > run_ || stays, "the run of a space went back to an earlier stage");
    run_ = next;
}

void space_state::enter(start_stage next) {
    require(next > start_, "a space was started twice");
    start_ = next;
}

/// `rereading` may follow any stage: a file can be opened again before the space has heard of its failure, or twice.
void space_state::enter(file_stage next) {
    require(file_ != file_stage::none && next != file_stage::none, "a space has got or lost its file while it runs");
    require(next != file_stage::open || file_ == file_stage::rereading, "a failed file was used before it was reread");
    require(next != file_stage::failed || file_ != file_stage::failed, "the failure of a file was handled twice");
    file_ = next;
}

void space_state::begin_join() {
    require(!is_rebuilding(), "a state was joined while the rows were being rewritten");
    is_joining_ = true;
}

void space_state::end_join() {
    require(is_joining_, "a join has ended that had not begun");
    is_joining_ = false;
}

} // namespace dunlin
