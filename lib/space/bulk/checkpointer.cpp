#include "checkpointer.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

bool checkpointer::is_possible() const {
    return context_.state.allows(activity::checkpoint) && !objects_.is_unknown(*types_.schema.get());
}

bool checkpointer::is_due() const {
    auto& setup = context_.setup;
    auto wanted = std::min(setup.log_above_checkpoint(),
                           std::max<std::size_t>(setup.thresholds.log_bytes_least, 4 * objects_.cache().bytes()));
    return stage_ == stage::unfinished || log_.written_bytes() - log_bytes_before_ > wanted ||
           objects_.saver().has_many_new() || objects_.saver().has_many_indexed() || has_erased_much() ||
           (log_.written_bytes() > log_bytes_before_ && file_->wants_checkpoint());
}

/// A checkpoint writes at most the objects in memory, so its cost is spread over the erased bytes.
bool checkpointer::has_erased_much() const {
    return erased_bytes_ > std::max(context_.setup.thresholds.log_bytes_least, objects_.cache().bytes() / 2);
}

void checkpointer::note_erased(std::size_t bytes) {
    erased_bytes_ += bytes;
    if (!has_erased_much()) return;
    begin();
    begin_in_all_spaces();
}

void checkpointer::begin() {
    if (stage_ == stage::running || !is_possible()) return;
    stage_ = stage::running;
    log_bytes_before_ = log_.written_bytes();
    erased_bytes_ = 0;
    objects_.saver().checkpoint_begins();
    context_.post([this, until = log_.position()] { step(until); });
}

void checkpointer::begin_in_all_spaces() { context_.setup.on_long_log ? context_.setup.on_long_log() : begin(); }

void checkpointer::log_is_long() {
    if (log_.entries().last_row() > log_.checkpoint_row()) begin();
}

object* checkpointer::next_to_save(std::uint64_t until, bool oldest_first) {
    auto& unsaved = objects_.saver().unsaved();
    auto* const o = oldest_first ? unsaved.oldest() : unsaved.next(until);
    return o && o->saving().since() < until ? o : nullptr;
}

/// Writes some objects that were changed before the log position `until`.
void checkpointer::step(std::uint64_t until) {
    if (!is_possible()) return void(stage_ = stage::idle);
    // End the turn first, because a stored state must not hold changes of a running turn.
    turns_.seal();
    auto& saver = objects_.saver();
    auto const chunk = context_.setup.thresholds.checkpoint_step_objects;
    std::size_t n = 0;
    bool const is_short = file_->is_short_of_room();
    for (object* o = nullptr; n < chunk && (o = next_to_save(until, is_short));) {
        saver.save(*o);
        n = is_short && file_->half_full() ? chunk : n + 1;
    }
    while (n < chunk && objects_.deltas().save_older(until)) ++n;
    rare_path<"checkpoint: it takes several steps">(n == chunk);
    bool const awaits_loads = objects_.cache().loads() && objects_.deltas().oldest().value_or(until) < until;
    bool const has_more = objects_.deltas().load_replayed() || n == chunk || awaits_loads;
    // A checkpoint may fill only half of the store's queue. The other half is reserved for changes of users.
    if (has_more && !file_->half_full()) {
        auto go_on = [this, until] { step(until); };
        return n == chunk && !objects_.rows().is_writing_much() ? context_.post(go_on) : objects_.rows().wait(go_on);
    }
    stage_ = has_more ? stage::unfinished : stage::idle;
    raise_checkpoint_row();
}

/// Raises the checkpoint row to just below the oldest entry that the row of some object still lacks.
void checkpointer::raise_checkpoint_row() {
    auto oldest = objects_.saver().unsaved().oldest();
    auto position = oldest ? oldest->saving().since() : log_.position();
    log_.checkpoint_at(std::min(position, objects_.deltas().oldest().value_or(position)));
}

bool checkpointer::has_written_all() const {
    return is_possible() && stage_ != stage::running && log_.all_saved() && !objects_.saver().unsaved().oldest() &&
           !objects_.deltas().oldest() && !objects_.rows().is_writing();
}

void checkpointer::finish() {
    constexpr std::size_t bytes_max = 4 << 20;
    if (!is_possible() || turns_.in_atomic()) return;
    is_left_to_steps_ = file_->half_full() || !objects_.deltas().are_few();
    if (is_left_to_steps_) return;
    // A checkpoint does not cover the entries that still waited for their commit when it ended.
    bool is_covered = log_.all_saved() && log_.entries().last_row() <= log_.checkpoint_row();
    if (stage_ == stage::idle && log_.written_bytes() == log_bytes_before_ && is_covered) return;
    auto& saver = objects_.saver();
    bool are_few = saver.unsaved().are_at_most(context_.setup.thresholds.checkpoint_at_stop_objects, bytes_max);
    is_left_to_steps_ = true;
    if (rare_path<"checkpoint: too much has changed for one at a stop">(!are_few)) return;
    saver.save_all(~std::uint64_t(0));
    is_left_to_steps_ = !objects_.deltas().save_all();
    if (!is_left_to_steps_) log_.checkpoint_at_end();
}

bool checkpointer::finish_in_steps() {
    if (!is_left_to_steps_ || !is_possible() || file_->state() != store_state::open) return true;
    if (!has_written_all()) {
        begin();
        return false;
    }
    log_.checkpoint_at_end();
    is_left_to_steps_ = false;
    return true;
}

} // namespace dunlin
