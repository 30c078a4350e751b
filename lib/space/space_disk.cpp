// The space and its file: writes entries, learns what is on disk, and answers those who wait for that. object_saver.hpp
// writes the objects, and space_row.hpp the heads.
#include "space_body.hpp"
#include "space_texts.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

void space_body::write_entry(writer_id const& w, entry_log::item const& i, std::uint64_t position) {
    series one;
    one.writer = w;
    one.first = i.at.number();
    one.first_stamp = i.stamp;
    one.prior = i.prior;
    one.add(i.body);
    encoder bytes;
    bytes.buffer().reserve(i.body.size() + 64);
    one.write(bytes);
    auto writer = codec_.number_of(w);
    saver_.log_has_grown(bytes.size());
    store_->write(log_write{entry_span{store_space_, writer, one.first, one.first}, bytes.take()},
                  answers_.to([this, position](write_result const& r) { entry_saved(position, r); }));
}

void space_body::entry_saved(std::uint64_t position, write_result const& r) {
    if (row_.is_refused(r) || r.error) return file_lost(r.error);
    durable_.see(log_.saved(position, r.row).at);
    if (!std::exchange(commit_posted_, true)) post([this] { committed(); });
}

/// Called once for each commit, after entry_saved() was called for all of its entries.
void space_body::committed() {
    thread_check::scope inside(threads());
    commit_posted_ = false;
    if (stopped_) return;
    if (turn_.ends_at_commit()) {
        turn_.end_has_come(false);
        seal();
    }
    log_.rows_were_cut(store_->first_row());
    gossip_->committed(gossip_.out());
    counts_.saves.saved(log_.saved_position(), now());
    gossip_.act();
    while (auto handler = waits_.next_saved(durable_)) {
        std::move(handler)(boost::system::error_code());
        if (stopped_) return; // the handler may have stopped the node and closed its file
    }
    watches_.saved(durable_);
    waits_.check_copies();
    rights_.look_again();
    if (stopped_) return;
    waits_.check_room();
    if (stopped_) return;
    if (saver_.is_checkpoint_due()) {
        saver_.checkpoint();
        if (setup_.on_long_log) setup_.on_long_log();
    }
    make_room();
    take_in_again();
    closer_.look();
    tombstones_.look();
}

void space_body::mark_dirty(object& o, std::uint64_t position) {
    closer_.changed(o);
    if (o.type->may_end) deadlines_changed(o);
    saver_.changed(o, position);
}

void space_body::row_is_queued(std::int64_t ends_ms) {
    intake_.first().row_written();
    expiry_sweeper_.row_ends(ends_ms);
}

void space_body::state_not_saved(type_and_key const& name, write_result const& r) {
    bool alone = row_.is_refused(r) || !lost(r.error);
    if (alone && !changes_ended_) // else the node raises one alarm for all
        setup_.alarm("the state of " + object_text(*name.type, name.key) + " could not be saved: " + r.error.message());
}

void space_body::row_not_written(type_and_key const& name, write_result const& r) {
    bool refused = row_.is_refused(r);
    if (!refused && lost(r.error)) return;
    if (refused || !changes_ended_)
        setup_.alarm("the row of " + object_text(*name.type, name.key) + ": " + r.error.message());
    gossip_->want_state();
}

void space_body::log_is_long() {
    if (!stopped_ && loaded_ && log_.last_row() > row_.checkpoint_row()) saver_.checkpoint();
}

/// While the rows do not fit the version vector, or the schema is unknown, no object can be loaded. Then the replayed
/// deltas wait.
bool space_body::may_checkpoint() const {
    return store_ && !store_error_ && !rebuilding() && !rows_mislead() && !intake_.first().hides_rows() &&
           !(schema_.get() && is_unknown(*schema_.get()));
}

void space_body::raise_checkpoint_row(std::uint64_t position) {
    log_.forget_rows_before(std::min(position, log_.saved_position()));
    auto row = position == 0 ? 0 : position < log_.saved_position() ? log_.row_of(position) : log_.last_row() + 1;
    bool known = row_.save();
    if (known && row > 1 && row - 1 > row_.checkpoint_row()) row_.raise_checkpoint_row(row - 1);
}

} // namespace dunlin
