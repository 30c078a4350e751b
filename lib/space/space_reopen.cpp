// What a space does when its file has failed, and when the file is open again.
//
// While the file has failed, changes and gossip continue, up to the limit for unsaved data. saved() fails, and so do
// loads of cold objects.
//
// A failed commit may or may not have reached the disk. So when the file is open again, the space reads what it holds.
// Every entry that the file lacks is still in memory, and is written again with its old dot and the same bytes. So no
// entry is lost or made twice, and the writer never reuses a number.
//
// Objects in memory are up to date. For all other objects, the deltas in the log rows above the checkpoint row are read
// again and become pending (log_rereader.hpp).
//
// If saved entries were damaged on the disk, the file no longer matches the memory. Then nothing more is saved. The
// next start uses only the file, and gets the rest from peers.
#include "../../net/system/rare_path.hpp"
#include "../entries/entry_delta.hpp"
#include "space_body.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

/// Returns true, and calls file_lost(), if `ec` means that the whole file has failed and not only one write.
bool space_body::lost(boost::system::error_code ec) {
    if (ec == boost::system::errc::operation_canceled) return true; // the file had failed before this write
    bool is = ec == store_errc::unknown_outcome || ec == store_errc::reopen_needed || ec == store_errc::damaged_file;
    if (is) file_lost(ec);
    return is;
}

void space_body::file_lost(boost::system::error_code why) {
    if (stopped_) return;
    bool known = bool(store_error_);
    store_error_ = why;
    if (known) return;
    // A turn may be waiting for the next commit. That commit will not come, so end the turn without it.
    if (turn_.ends_at_commit() && turn_.plan_end()) post([this] { end_turn(); });
    waits_.fail_saving(unsaved());
    rows_.moved();
}

void space_body::reopened(stored_space const& held, store_summary const& file) {
    if (stopped_) return;
    std::vector<entry_log::file_row> rows;
    rows.reserve(held.rows.size());
    for (auto& r : held.rows) rows.push_back({r.row, spans_here(r.spans)});
    // The file still counts as failed, so this entry goes only to the log in memory. It is written later.
    seal();
    if (intake_.is_joining()) join_is_interrupted();
    intake_.file_was_lost();
    store_error_ = store_errc::reopen_needed;
    auto from = log_.saved_position();
    log_.reopened(rows);
    for (; from < log_.saved_position(); ++from) durable_.see(log_.at(from).at);
    // The write that ends a join of a peer's state was never answered, so find the log row at which the join ended. If
    // that write has reached the file, the file names the row. Otherwise use the last log row of the file.
    if (row_.reopened(file.checkpoint_row)) {
        auto& join = intake_.progress();
        auto end = join_progress::last_joined_row(held.joined, held.as_of);
        bool is_there = end == held.as_of && end > join.last_joined_row();
        join.set_last_joined_row(is_there ? end : log_.last_row());
    }
    cold_.clear_deltas();
    rows_.clear();
    rereader_.begin(file.checkpoint_row + 1, file.last_row, intake_.progress().last_joined_row());
}

void space_body::after_reopening(std::function<void()> then) {
    if (!rereader_.is_reading() || !store_error_) return then();
    after_joining_.push_back(std::move(then));
}

/// Called when saved entries are lost. The space continues as if the file were still closed.
void space_body::rows_are_lost() {
    needs_restart("the file has lost saved entries of space " + setup_.name +
                  ": nothing more of it is saved; restart this node");
    rereader_.end();
    join_has_ended();
}

/// Writes the entries that the file lacks, in their order, with their old dots and bytes.
void space_body::log_is_reread() {
    store_error_ = {};
    entry_body body;
    for (auto p = log_.saved_position(); p < log_.next_position(); ++p) {
        auto& i = log_.at(p);
        entry e{table_.id(i.at.slot()), i.at.number(), i.stamp, i.body};
        require(body.read(e.body), "an entry that was checked could not be read");
        write_entry(e.writer, i, p);
        rare_path<"reopen: an entry is written again">();
        each_object_delta(body.delta, [&](object_delta const& one) {
            auto& type = types_.named(one.type);
            // If a peer's state was joined after this entry, the rows of all objects include the entry already.
            bool joined = p < joined_position_;
            if (!find(type, one.key) && !joined)
                cold_.received.add(codec_.number_of(type), one.key, codec_.record_of(e, body, one.delta, 0), p);
            return true;
        });
    }
    // Changes from a peer's state are not in the log. So save the objects first, and then the heads, which count these
    // changes as applied.
    if (readable_space()) checkpointer_.save_all(1);
    row_.save();
    rereader_.end();
    bool is_joining = loaded_ && intake_.progress().is_under_way();
    is_joining ? intake_.join_again() : join_has_ended();
    intake_.erase_hidden_rows();
    post([this] { committed(); });
}

} // namespace dunlin
