#include "state_receiver.hpp"
#include "../core/state/state_sender.hpp"

namespace dunlin {

void state_receiver::take(std::string piece) {
    bool has_no_row = file_.exists() && first_.is_fresh() && !objects_.cold().has_unknown() &&
                      context_.state.progress.is(join_progress::stage::fitting);
    bool begins = !state_ || (!piece.empty() && piece[0] == char(piece_kind::heads));
    if (begins) begin(first_.hides_rows() || has_no_row);
    auto go_on = [this, to = state_, piece = std::move(piece)](bool is_cleared) {
        if (to != state_) return;
        is_cleared ? write(piece) : piece_is_written(false);
    };
    context_.post([this, begins, to = state_, go_on = std::move(go_on)] {
        if (begins && to == state_) return objects_.rows().erase_all(file_.number_for_state(to->in_place), go_on);
        go_on(true);
    });
}

void state_receiver::begin(bool in_place) {
    state_ = std::make_shared<incoming_state>(context_.table, codec_, checks_, in_place);
    if (in_place) first_.hide();
}

/// Writes the rows of a piece. Tells the replication when all of them are on disk, unless the transfer was given up.
void state_receiver::write(bytes_view piece) {
    struct writes {
        std::shared_ptr<incoming_state> to;
        std::size_t left = 1;
        bool ok = true;
    };
    auto all = std::make_shared<writes>(writes{state_});
    auto answered = [this, all](bool ok) {
        all->ok = all->ok && ok;
        if (!--all->left && all->to == state_) piece_is_written(all->ok);
    };
    incoming_state::rows rows;
    if (!state_->read(piece, file_.number_for_state(state_->in_place), context_.now_ms(), rows)) return answered(false);
    if (state_->in_place && !first_.reaches(rows.reach)) {
        first_.reach(rows.reach);
        log_.save_heads(); // the file must know what the rows may include before it has them
    }
    for (auto& row : rows.list) {
        ++all->left;
        objects_.rows().write_other(std::move(row), [answered](write_result const& r) { answered(!r.error); });
    }
    answered(true);
}

void state_receiver::piece_is_written(bool ok) {
    if (auto const tell = on_written) return tell(ok);
    gossip_.run([&](auto& m, auto& out) { m.state_staged(ok, context_.now(), out); });
}

void state_receiver::give_up() {
    bool has_hidden = state_ && state_->in_place;
    state_.reset();
    if (has_hidden) erase_hidden_rows();
}

void state_receiver::erase_hidden_rows() {
    // While the file has failed, nothing can be deleted. This function is called again when the file is open.
    if (file_.error()) return;
    objects_.rows().erase_all(file_.number_for_state(true), [this](bool is_cleared) {
        if (!is_cleared || state_ || !first_.hides_rows()) return;
        first_.end(false);
        log_.save_heads();
        objects_.rows().moved();
        objects_.make_room();
        objects_.pull_refused();
    });
}

} // namespace dunlin
