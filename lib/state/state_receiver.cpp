#include "state_receiver.hpp"
#include "state_sender.hpp"

namespace dunlin {

void state_receiver::take(std::string piece, bool may_stay) {
    bool begins = !state_ || (!piece.empty() && piece[0] == char(piece_kind::heads));
    if (begins) begin(first_.hides_rows() || may_stay);
    auto go_on = [this, to = state_, piece = std::move(piece)](bool is_cleared) {
        if (to != state_) return;
        is_cleared ? write(piece) : host_.piece_is_written(false);
    };
    host_.later([this, begins, to = state_, go_on = std::move(go_on)] {
        if (begins && to == state_) return rows_.erase_all(host_.place_of_state(to->in_place), go_on);
        go_on(true);
    });
}

void state_receiver::begin(bool in_place) {
    state_ = std::make_shared<incoming_state>(table_, codec_, checks_, in_place);
    if (in_place) first_.hide();
}

/// Writes the rows of a piece. Notifies the space when all of them are on disk, unless the transfer was given up.
void state_receiver::write(bytes_view piece) {
    struct writes {
        std::shared_ptr<incoming_state> to;
        std::size_t left = 1;
        bool ok = true;
    };
    auto all = std::make_shared<writes>(writes{state_});
    auto answered = [this, all](bool ok) {
        all->ok = all->ok && ok;
        if (!--all->left && all->to == state_) host_.piece_is_written(all->ok);
    };
    incoming_state::rows rows;
    if (!state_->read(piece, host_.place_of_state(state_->in_place), host_.now_ms(), rows)) return answered(false);
    if (state_->in_place && !first_.reaches(rows.reach)) {
        first_.reach(rows.reach);
        host_.save_progress();
    }
    for (auto& row : rows.list) {
        ++all->left;
        rows_.write_other(std::move(row), [answered](write_result const& r) { answered(!r.error); });
    }
    answered(true);
}

void state_receiver::give_up() {
    bool has_hidden = state_ && state_->in_place;
    state_.reset();
    if (has_hidden) erase_hidden_rows();
}

void state_receiver::erase_hidden_rows() {
    // While the file has failed, nothing can be deleted. This function is called again when the file is open.
    if (host_.has_lost_file()) return;
    rows_.erase_all(host_.place_of_state(true), [this](bool is_cleared) {
        if (!is_cleared || state_ || !first_.hides_rows()) return;
        first_.end(false);
        host_.hidden_rows_are_gone();
    });
}

} // namespace dunlin
