// How a space writes entries to its file, learns what is on disk, and answers the callers that wait for a save.
// space_checkpoints.cpp writes the objects, and space_row.hpp writes the heads.
#include "space_body.hpp"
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
    checkpointer_.log_has_grown(bytes.size());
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
    copies_changed();
    if (stopped_) return;
    waits_.check_room();
    if (stopped_) return;
    if (checkpointer_.is_due()) {
        checkpoint();
        if (setup_.on_long_log) setup_.on_long_log();
    }
    make_room();
    take_in_again();
    closer_.look();
    tombstones_.look();
}

void space_body::entries_are_saved(version_vector const& entries) {
    durable_.join(entries);
    committed();
}

void space_body::heads_are_too_large() {
    setup_.alarm("the heads of space " + setup_.name +
                 " are too large to be saved: its log grows, and starts take longer");
}

} // namespace dunlin
