#include "checkpointer.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin {

void checkpointer::add(object& o, std::uint64_t position) {
    o.dirty = true;
    o.since = position;
    if (!o.was_changed) new_bytes_ += o.counted_bytes;
    o.was_changed = true;
    unsaved_.add(o);
}

void checkpointer::save_all(std::uint64_t before) {
    while (auto o = unsaved_.next(before)) host_.save_state(*o);
}

bool checkpointer::has_many_new() const { return new_bytes_ > std::max(log_bytes_max_, thresholds_.log_bytes_least); }

std::size_t checkpointer::log_bytes_wanted() const {
    return std::min(log_bytes_max_, std::max<std::size_t>(thresholds_.log_bytes_least, 4 * host_.resident_bytes()));
}

void checkpointer::begin(std::uint64_t until) {
    if (running_ || !host_.may_checkpoint()) return;
    running_ = true;
    log_bytes_ = new_bytes_ = 0;
    host_.later([this, until] { step(until); });
}

void checkpointer::step(std::uint64_t until) {
    if (!host_.may_checkpoint()) return void(running_ = false);
    // End the turn first, because a stored state must not hold changes of a running turn.
    host_.end_running_turn();
    auto const chunk = thresholds_.checkpoint_step_objects;
    std::size_t n = 0;
    for (object* o = nullptr; n < chunk && (o = unsaved_.next(until)); ++n) host_.save_state(*o);
    while (n < chunk && host_.save_waiting_deltas(until)) ++n;
    rare_path<"checkpoint: it takes several steps">(n == chunk);
    bool replaying = host_.load_replayed();
    // A checkpoint may fill only half of the store's queue. The other half is reserved for changes of users.
    bool may = host_.has_queue_room();
    auto go_on = [this, until] { step(until); };
    if (n == chunk && may && !host_.is_writing_much()) return host_.later(go_on);
    if ((n == chunk || replaying) && may) return host_.when_rows_have_moved(go_on);
    running_ = false;
    // Objects are left, but the queue has no room. Make a checkpoint due, so that one begins after the next commit.
    if (n == chunk || replaying) log_bytes_ = log_bytes_wanted() + 1;
    host_.raise_checkpoint_row();
}

bool checkpointer::finish() {
    constexpr std::size_t bytes_max = 4 << 20;
    if (!log_bytes_ && !running_) return false;
    bool are_few = unsaved_.are_at_most(thresholds_.checkpoint_at_stop_objects, bytes_max);
    if (rare_path<"checkpoint: too much has changed for one at a stop">(!are_few)) return false;
    save_all(~std::uint64_t(0));
    return true;
}

} // namespace dunlin
