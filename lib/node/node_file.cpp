// Node file: opens the node's file and passes its contents to the spaces. Opens the file again after a failure.
//
// At the start, the contents pass through three stages:
//   1. The thread of the store scans the file, and fills a file_content.
//   2. On the node's executor, opened() creates the spaces, and posts to each space its part of the contents.
//   3. On its own executor, each space loads its heads, replays the log above the checkpoint row, and starts.
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "../entries/log_row.hpp"
#include "node_body.hpp"
#include <boost/asio/post.hpp>
#include <fcntl.h>
#include <unistd.h>

namespace dunlin {

namespace {
/// Returns the number for a new run; `run` is the latest number in the file. Runs are closed in the order of their
/// numbers (closing.hpp), so a new run needs the greatest number so far. But a file that is new, or an old copy, lacks
/// the latest numbers. So the result is normally the current time in seconds.
std::uint32_t number_after(std::uint32_t run, std::chrono::milliseconds wall_now) {
    auto seconds = wall_now.count() / 1000;
    // If the clock shows `most` seconds or more, it is ignored, so that greater numbers are left for later runs.
    constexpr std::int64_t most = 0xFFFF'0000;
    return seconds > run && seconds < most ? std::uint32_t(seconds) : run + 1;
}

/// Writes the file if it does not exist. The file appears atomically, and only its owner can read it. Returns false if
/// the file is missing and cannot be written.
bool write_if_gone(std::string const& file, std::string const& text) {
    if (::access(file.c_str(), F_OK) == 0) return true;
    auto fresh = file + ".new";
    ::unlink(fresh.c_str());
    int fd = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return false;
    bool written = ::write(fd, text.data(), text.size()) == ssize_t(text.size()) && ::fsync(fd) == 0;
    written = ::close(fd) == 0 && written && ::rename(fresh.c_str(), file.c_str()) == 0;
    if (!written) ::unlink(fresh.c_str());
    return written;
}

/// Replays one row and posts the next one: there may be many rows, and the executor has other work too.
void replay_log(std::shared_ptr<space_body> const& s, std::shared_ptr<stored_space> const& held,
                std::function<void()> const& then) {
    if (s->stopped()) return; // a stopped space may no longer have its store
    if (held->replay.empty()) return then();
    auto row = std::move(held->replay.front());
    held->replay.pop_front();
    each_series(row.spans, row.bytes, [&](std::uint32_t, series const& one) { s->recovery().replay(row.row, one); });
    boost::asio::post(s->executor(), [s, held, then] { replay_log(s, held, then); });
}
} // namespace

store_options node_body::file_options() const {
    store_options o;
    o.path = data_path_;
    o.vfs = outside_ ? outside_->vfs : "";
    if (outside_) o.thresholds = outside_->thresholds;
    o.log_budget_bytes = options_.log_budget();
    o.commit_delay = options_.save_delay();
    // Keep the cache small: it is not counted in options.memory, and the kernel caches the same pages.
    o.cache_bytes =
        std::min(options_.memory() / 4, std::clamp<std::size_t>(options_.memory() / 16, 16 << 20, 64 << 20));
    // Replace a damaged file with an empty one only if the node expects peers that can refill it.
    o.moves_damaged = !alone();
    return o;
}

void node_body::open_file() {
    // A space on another executor may keep the store longer than the node lives.
    store_->on_state(while_alive(weak_from_this(), [this](store_state s, boost::system::error_code ec) {
        if (s == store_state::disk_full || s == store_state::broken)
            alarm({"the file: " + about_data(ec).message(), severity::error, "the file failed"});
        if (s == store_state::open) alarm(end_of_alarm(alarm_kind::file, "the file failed"));
        if (s == store_state::open && ec) file_was_deleted(ec);
        if (s == store_state::broken) file_moved_ |= ec == store_errc::replaced_file;
        if (s == store_state::broken) needs_restart_ |= ec == store_errc::replaced_file;
        if (s == store_state::broken) file_failed(ec);
        // If the disk is full, the store retries later, but stop() must not wait for that. So fail its last save.
        if (s == store_state::disk_full) saved(ec);
        if (s == store_state::disk_full)
            for (auto& [name, full] : spaces_)
                boost::asio::post(full->executor(), [full = full] { full->objects().disk_is_full(); });
    }));
    if (!repair_.read_order(file_options())) return finish_start(about_data(store_errc::unwritable));
    read_file();
}

/// Called when the data file was deleted. The identity file is in the same folder, so it was probably deleted too. This
/// function writes it again, because otherwise the node would have a new id at its next start.
void node_body::file_was_deleted(boost::system::error_code ec) {
    alarm({"the file: " + about_data(ec).message()});
    bool in_files = !outside_ || !outside_->identity;
    auto file = identity_file(data_path_);
    if (in_files && !write_if_gone(file, identity_->text() + "\n"))
        alarm(
            {"the file " + file + " is gone and cannot be written: the next start of this node will be as another node",
             severity::error});
}

void node_body::read_file() {
    auto found = std::make_shared<file_content>(true);
    auto o = file_options();
    // A node with links moves a file aside if it is marked as removed or outdated, or is to be repaired. A node without
    // links opens such a file, because a person may want to read data that no other node has.
    if (!options_.listen().empty() || !options_.join().empty())
        o.moves_as = [found = found.get(), order = repair_.order()]() -> char const* {
            if (found->is_removed || found->is_outdated) return found->is_removed ? "removed" : "outdated";
            return order && order->replaces(found->run) ? "before-repair" : nullptr;
        };
    store_->open(o, found,
                 while_alive(weak_from_this(), [this, found](boost::system::error_code ec, store_summary const& s) {
                     found->checkpoint_row = s.checkpoint_row;
                     opened(found, ec, s.moved_to);
                 }));
}

void node_body::opened(std::shared_ptr<file_content> const& found, boost::system::error_code ec,
                       std::string const& moved_to) {
    if (stopped_) return; // drop() completes the pending start() calls
    if (ec == store_errc::reopen_needed && !moved_to.empty()) {
        if (!found->is_removed && !found->is_outdated) {
            alarm({"this node is being repaired: its old file was moved to " + moved_to});
            return read_file();
        }
        if (!found->is_removed) return begin_empty(found->run, moved_to);
        try {
            begin_anew(moved_to);
        } catch (boost::system::system_error const& e) { return finish_start(e.code()); }
        return read_file();
    }
    if (ec && !moved_to.empty() && !std::exchange(file_moved_, true)) { // begin with an empty file
        alarm(
            {"the file is damaged: it was moved to " + moved_to + ", this node begins empty and its peers refill it"});
        return read_file();
    }
    if (ec) return finish_start(about_data(ec));
    file_moved_ = false;
    for (auto& d : found->damage)
        alarm({"a row of the file " + options_.data() + " is damaged: place " + std::to_string(int(d.where)) +
                   ", number " + std::to_string(d.number) + "; what it held comes back from peers",
               severity::warning, "a row is damaged"});
    if (!repair_.file_is_open(found->run)) return finish_start(about_data(store_errc::unwritable));
    if (auto& order = repair_.order()) {
        run_before_ = std::max(run_before_, order->run);
        for (auto& name : order->spaces) make_space(name, executor_);
    }
    make_stored_spaces(*found);
    began_empty_ = !found->run;
    if (found->cluster) cluster_id_ = found->cluster;
    auto run_number = outside_ && outside_->run
                          ? outside_->run
                          : number_after(std::max(found->run, run_before_), seams_->clock.wall_now());
    writer_ = {id_, run_number, std::uint32_t(seams_->chance.next())};
    encoder run;
    run.u(writer_.run);
    store_->write(meta_write{meta_run, run.take()});
    start_spaces(found);
}

/// Makes the next run get a number above `run`. The spaces may know different runs, so the number only rises.
void node_body::note_run(std::uint32_t run) {
    if (!store_ || run <= highest_run() || repair_.is_ordered()) return;
    run_noted_ = run;
    encoder number;
    number.u(run);
    store_->write(meta_write{meta_run, number.take()});
}

/// Called after this node's file was moved aside because it was outdated. The node keeps its id, so its next run needs
/// a greater number than the runs that the other nodes have closed. Therefore it remembers `run`, the latest run number
/// in the old file.
void node_body::begin_empty(std::uint32_t run, std::string const& moved_to) {
    run_before_ = run;
    alarm(
        {"this node's copy was older than what the other nodes remember: it begins empty, and they refill it; its old "
         "file was moved to " +
         moved_to});
    read_file();
}

/// Passes the stored data of the space to it, if there is any, and starts the space.
void node_body::start_space(std::shared_ptr<space_body> const& s, stored_space stored, std::function<void()> done) {
    auto held = std::make_shared<stored_space>(std::move(stored));
    if (held->objects_hold)
        alarm({"the file " + options_.data() + " lacks the newest heads of space " + s->name() +
               ", which an earlier release could not save: they are made from its log"});
    auto then = [s, me = writer_for(s->name()), waits = !alone(), source = repair_.source_of(s->name()),
                 done = std::move(done)] {
        if (waits) s->context().setup.alone = false;
        s->own(me);
        if (source) s->machine().refill_from(*source);
        s->recovery().start(done);
    };
    boost::asio::post(s->executor(), [s, held, then = std::move(then)] {
        if (s->stopped()) return;
        s->recovery().found(*held);
        replay_log(s, held, then);
    });
}

// ---- after the file has failed

void node_body::when_written(std::function<void(boost::system::error_code)> then) {
    if (!store_) return then({});
    store_->write(checkpoint_write{0},
                  while_alive(weak_from_this(), [then = std::move(then)](write_result const& r) { then(r.error); }));
}

/// Called when the store has closed the file after an error. Tries to open the file again, and waits longer after each
/// failed attempt.
void node_body::file_failed(boost::system::error_code ec) {
    if (!writer_.run) return;
    file_is_doubtful_ = true;
    for (auto& [name, s] : spaces_) boost::asio::post(s->executor(), [s = s, ec] { s->file().fail(ec); });
    if (stopped_) return; // while the node stops, mend_file() reopens the file
    if (!starting_.empty() || cannot_start_) return give_up_start(ec);
    if (!reopen_timer_) reopen_timer_ = seams_->clock.make_timer(executor_);
    reopen_timer_->expires_after(reopen_delay_, [this] { reopen(); });
    reopen_delay_ = std::min(reopen_delay_ * 2, std::chrono::seconds(60));
}

/// Called if the file fails before its contents were read to the end. This node cannot go on: the program has to create
/// a new one. The file is opened once more, so that it is moved aside if it is damaged: otherwise every start would
/// fail in the same way.
void node_body::give_up_start(boost::system::error_code ec) {
    if (cannot_start_) return;
    cannot_start_ = about_data(ec);
    for (auto& [name, s] : spaces_) boost::asio::post(s->executor(), [s = s] { s->stop(); });
    if (file_moved_) return finish_start(cannot_start_); // another file is now at this path
    auto opened_again = [this](boost::system::error_code, store_summary const& s) {
        if (!s.moved_to.empty()) {
            auto text = "pages of " + data_text() + " are damaged: it was moved to " + s.moved_to +
                        "; start this node again, it begins empty and its peers refill it";
            alarm({text, severity::error});
            cannot_start_ = reworded(store_errc::damaged_file, text, explained_by_others);
        }
        // Stop the store, so that a new node can open the file.
        store_->stop(while_alive(weak_from_this(), [this] { finish_start(cannot_start_); }));
    };
    store_->open(file_options(), nullptr, while_alive(weak_from_this(), opened_again));
}

void node_body::reopen() {
    if (reopening_ || file_moved_ || !store_ || store_->state() != store_state::broken) return;
    reopening_ = true;
    auto found = std::make_shared<file_content>(false);
    store_->open(file_options(), found,
                 while_alive(weak_from_this(), [this, found](boost::system::error_code ec, store_summary const& s) {
                     if (!store_) return;
                     reopening_ = false;
                     reopened(*found, ec, s);
                     if (auto then = std::exchange(after_reopening_, nullptr)) then();
                 }));
}

void node_body::reopened(file_content& found, boost::system::error_code ec, store_summary const& summary) {
    // The store has moved the damaged file aside. All cold objects are lost with it, so this run cannot go on with a
    // new file.
    if (!summary.moved_to.empty()) {
        file_moved_ = true;
        return needs_restart({"pages of the file are damaged: it was moved to " + summary.moved_to +
                              ", nothing more is saved; restart this node, it begins empty and its peers refill it"});
    }
    if (!ec && summary.fresh) {
        file_moved_ = true;
        return needs_restart(
            {"the file " + options_.data() +
             " is gone: nothing more is saved; restart this node, it begins empty and its peers refill it"});
    }
    if (ec) {
        alarm({"the file could not be opened again: " + about_data(ec).message(), severity::error, "the file failed"});
        return file_failed(ec);
    }
    if (summary.is_short)
        return needs_restart(
            {"the file " + options_.data() +
             " has lost what was saved: nothing more is saved; restart this node, and peers refill it"});
    // A later run number in the file shows that another process has used it. This node does not know the entries of
    // that process, so it must not write to the file any more.
    if (found.run > highest_run())
        return needs_restart({"another process has used the file " + options_.data() +
                              " meanwhile: nothing more is saved; restart this node"});
    if (found.run < highest_run()) {
        encoder run;
        run.u(highest_run());
        store_->write(meta_write{meta_run, run.take()});
    }
    if (cluster_id_.value_or(0) != found.cluster) join_cluster(cluster_id_.value_or(0));
    reopen_delay_ = std::chrono::seconds(1);
    file_is_doubtful_ = false;
    resume_ended();
    for (auto& [name, space] : spaces_) {
        auto held = std::make_shared<stored_space>(found.take(store_->find(name_kind::space, name)));
        boost::asio::post(space->executor(),
                          [space = space, held, summary] { space->recovery().reopened(*held, summary); });
    }
    alarm({"the file is open again: what it lacked is being written", severity::note});
}

/// Called when the node stops. If the file has failed, the changes since the failure are only in memory. So this
/// function makes one attempt to open the file again.
void node_body::mend_file(std::function<void()> then) {
    // Only a node that has started can have unsaved changes.
    if (store_ && writer_.run && starting_.empty() && !cannot_start_) reopen();
    if (!reopening_) return then();
    after_reopening_ = std::move(then);
}

} // namespace dunlin
