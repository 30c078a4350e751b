// Checkpoints of a space: tracks which objects have unsaved changes, when they are written, and how far the checkpoint
// row then rises. checkpointer.hpp runs the steps. object_saver.hpp and delta_saver.hpp write the rows.
#include "space_body.hpp"
#include "space_texts.hpp"

namespace dunlin {

// ---- objects that have changed

/// Notes that the row of the object lacks the entries from this log position on. Its whole state will be written.
void space_body::mark_dirty(object& o, std::uint64_t position) {
    o.records.reset();
    closer_.changed(o);
    if (o.type->may_end) deadlines_changed(o);
    if (!o.dirty && may_save(o)) checkpointer_.add(o, position);
}

/// The same, for a caller that has the delta. Only this function sets `records`, and every other way to mark a change
/// drops them. So they never lack a delta.
void space_body::mark_dirty(object& o, std::uint64_t position, entry const& e, entry_body const& body,
                            bytes_view delta) {
    auto records = saver_.records_with(o, e, body, delta);
    mark_dirty(o, position);
    if (o.dirty) o.records = std::move(records);
}

void space_body::mark_unsaved(object& o, std::uint64_t position) {
    if (o.unsaved.is_linked()) o.unsaved.unlink();
    if (o.dirty) position = std::min(position, o.since);
    o.dirty = false;
    // Drop the deltas that were kept for a large object. They are not enough now: its whole state must be written.
    o.records.reset();
    if (may_save(o)) checkpointer_.add(o, position);
}

// ---- writes of rows

bool space_body::may_append_to_row(type_and_key const& name) const {
    return !rows_.must_wait(name) && !rebuilding() && !objects_.is_loading(name);
}

void space_body::row_is_queued(std::int64_t ends_ms) {
    intake_.first().row_written();
    expiry_sweeper_.row_ends(ends_ms);
}

void space_body::state_not_saved(type_and_key const& name, write_result const& r) {
    bool alone = row_.is_refused(r) || !lost(r.error);
    // If the whole file has failed, the node reports that once. Then there is no alarm for each object.
    if (alone && !changes_ended_)
        setup_.alarm("the state of " + object_text(*name.type, name.key) + " could not be saved: " + r.error.message());
}

void space_body::row_not_written(type_and_key const& name, write_result const& r) {
    bool refused = row_.is_refused(r);
    if (!refused && lost(r.error)) return;
    if (refused || !changes_ended_)
        setup_.alarm("the row of " + object_text(*name.type, name.key) + ": " + r.error.message());
    gossip_->want_state();
}

// ---- checkpoints

void space_body::log_is_long() {
    if (!stopped_ && loaded_ && log_.last_row() > row_.checkpoint_row()) checkpoint();
}

/// No object can be loaded while the rows do not match the version vector, or while the schema is unknown. So there is
/// no checkpoint then, and the replayed deltas keep waiting.
bool space_body::may_checkpoint() const {
    return store_ && !store_error_ && !rebuilding() && !rows_mislead() && !intake_.first().hides_rows() &&
           !(schema_.get() && is_unknown(*schema_.get()));
}

/// Raises the checkpoint row to just below the oldest entry that the row of some object still lacks.
void space_body::raise_checkpoint_row() {
    auto oldest = checkpointer_.oldest();
    auto position = oldest ? oldest->since : log_.next_position();
    position = std::min(position, deltas_.oldest().value_or(position));
    log_.forget_rows_before(std::min(position, log_.saved_position()));
    auto row = position == 0 ? 0 : position < log_.saved_position() ? log_.row_of(position) : log_.last_row() + 1;
    bool known = row_.save();
    if (known && row > 1 && row - 1 > row_.checkpoint_row()) row_.raise_checkpoint_row(row - 1);
}

/// Writes the changed objects if they are few, so that the next start replays nothing.
void space_body::checkpoint_at_stop() {
    if (!loaded_ || stopped_ || turn_.is_atomic() || !may_checkpoint() || !has_queue_room()) return;
    if (deltas_.are_few() && checkpointer_.finish() && deltas_.save_all() && row_.save())
        row_.raise_checkpoint_row(checkpoint_write::all_queued);
}

} // namespace dunlin
