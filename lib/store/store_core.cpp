// Store core: the work of the storage thread. Each step reads, commits, checkpoints or closes the file.
#include "store_core.hpp"
#include "store_format.hpp"
#include <algorithm>

namespace dunlin {
namespace {

std::size_t entries_of(store_write const& write) {
    auto log = std::get_if<log_write>(&write);
    return log ? std::size_t(log->span.last - log->span.first + 1) : 1;
}

std::size_t rows_of(store_write const& write) {
    if (auto const* const w = std::get_if<state_write>(&write)) return 1 + w->terms.indexes;
    return std::holds_alternative<log_write>(write) ? 0 : 1;
}

} // namespace

store::core::nanoseconds store::core::step() {
    file_.takes_long = false;
    answer_refused();
    if (run_control()) return nanoseconds(0);
    if (!writes_next_) {
        bool const has_read_indexes = run_index_reads();
        writes_next_ = run_reads() || has_read_indexes;
        if (writes_next_) return nanoseconds(0);
    }
    writes_next_ = false;
    return run_writes();
}

boost::system::error_code store::core::why_closed() const {
    return state_ == store_state::stopped ? store_errc::stopped : store_errc::reopen_needed;
}

bool store::core::run_reads() {
    std::vector<read_job> jobs;
    {
        std::lock_guard lock(mutex_);
        auto count = std::min(reads_.size(), loads_max);
        jobs.assign(std::move_iterator(reads_.begin()), std::move_iterator(reads_.begin() + std::ptrdiff_t(count)));
        reads_.erase(reads_.begin(), reads_.begin() + std::ptrdiff_t(count));
    }
    if (jobs.empty()) return false;
    std::vector<completion> done;
    done.reserve(jobs.size());
    auto now = clock_.steady_now(), end = now + loads_time_max;
    // Before reading, check that no other file has replaced ours at the path.
    if (file_.is_open() && now >= read_until_) {
        read_until_ = now + std::chrono::milliseconds(50);
        keep_place();
    }
    std::size_t n = 0;
    for (; n < jobs.size() && (n == 0 || clock_.steady_now() < end); ++n) done.push_back(run_read(jobs[n]));
    if (n < jobs.size()) {
        std::lock_guard lock(mutex_);
        reads_.insert(reads_.begin(), std::move_iterator(jobs.begin() + std::ptrdiff_t(n)),
                      std::move_iterator(jobs.end()));
    }
    deliver_all(std::move(done));
    return true;
}

bool store::core::run_index_reads() {
    std::vector<read_job> jobs;
    {
        std::lock_guard const lock(mutex_);
        jobs.swap(index_reads_);
    }
    if (jobs.empty()) return false;
    std::vector<completion> done;
    done.reserve(jobs.size());
    for (auto& job : jobs) done.push_back(run_read(job));
    deliver_all(std::move(done));
    return true;
}

store::core::completion store::core::run_read(read_job& job) {
    bool open = file_.is_open() && !gives_up_; // the rows lack the writes that were given up
    auto why = open ? error_code() : file_.is_open() ? make_error_code(store_errc::disk_full) : why_closed();
    auto done = job(open ? &file_ : nullptr, why);
    if (file_.is_open() && file_.broken()) give_up(file_.broken_reason());
    return done;
}

void store::core::deliver_all(std::vector<completion> done) {
    runner->stay_awake();
    auto const answers = done.size();
    deliver(
        [done = std::move(done)] {
            for (auto& one : done) one();
        },
        answers);
}

/// How much longer the writes that have arrived may wait for further ones.
store::core::nanoseconds store::core::delay_left() {
    std::lock_guard lock(mutex_);
    if (!delayed_bytes_ || stopping_ || !file_.is_open()) return {};
    return std::max(delayed_until_ - clock_.steady_now(), nanoseconds(0));
}

void store::core::take_arrived() {
    if (!waiting_.empty()) return;
    std::lock_guard lock(mutex_);
    waiting_.swap(arrived_);
    delayed_bytes_ = 0;
}

/// Does one piece of work: a commit, a retry, a checkpoint, or the stop. Returns how long the runner may wait before
/// the next step.
store::core::nanoseconds store::core::run_writes() {
    auto const delay = delay_left();
    if (!delay.count()) take_arrived();
    if (!file_.is_open()) {
        answer_all_writes(why_closed());
        finish_stop();
        std::lock_guard lock(mutex_);
        return !has_reads() && arrived_.empty() && !opening_ ? store_runner::until_woken : nanoseconds(0);
    }
    if (gives_up_) answer_all_writes(store_errc::disk_full);
    auto now = clock_.steady_now();
    bool stopping;
    bool more;
    {
        std::lock_guard lock(mutex_);
        stopping = bool(stopping_);
        more = has_reads();
    }
    if (!is_stuck_ && now >= checkpoint_at_ && is_wal_due()) {
        checkpoint();
        return nanoseconds(0);
    }
    if (!waiting_.empty()) {
        if (is_stuck_ && !stopping) {
            if (now < retry_at_) return more ? nanoseconds(0) : retry_at_ - now;
            prepare_retry();
            if (!file_.is_open()) return nanoseconds(0);
        }
        // Go on filling the row filter between commits too. Otherwise a node that is never idle would not complete it.
        read_in_background();
        if (!file_.is_open()) return nanoseconds(0);
        bool full = !commit_some();
        gives_up_ = full && stopping;
        return nanoseconds(0);
    }
    // Before the stop, the name collector may read a few more pages. Otherwise a node that only runs for short times
    // would never erase a name.
    if (stopping) {
        collector_.is_reading() && last_pages_-- > 0 ? collect_names() : finish_stop();
        return nanoseconds(0);
    }
    if (more) return nanoseconds(0);
    if (read_in_background()) return nanoseconds(0);
    if (delay.count()) return delay;
    if (!file_.wal_frames() && !file_.has_more_to_cut()) return rest(now);
    if (is_held()) return idle_before_checkpoint;
    if (now < last_commit_ + idle_before_checkpoint) return last_commit_ + idle_before_checkpoint - now;
    if (file_.has_more_to_cut() && keep_place() && cut_log()) return nanoseconds(0);
    if (!file_.is_open()) return nanoseconds(0);
    checkpoint(true);
    // Restart the idle time, so that a failed checkpoint is not tried again at once.
    last_commit_ = now;
    return file_.is_open() && !file_.wal_frames() && !file_.has_more_to_cut() ? rest(now) : idle_before_checkpoint;
}

/// Commits one transaction from the head of the queue. Answers its writes only if the file is still at its path, where
/// the next start will look for it. Returns false if the disk is full.
bool store::core::commit_some() {
    bool fits = unanswered_ || commit_from_queue(is_stuck_ || is_near_reserve);
    if (!fits && !is_stuck_ &&
        file_.reserve().applies()) { // the disk is not full while the log or the WAL can give way
        make_room();
        fits = !file_.is_open() || commit_from_queue(true);
    }
    if (!fits) {
        get_stuck(store_errc::disk_full);
        return false;
    }
    if (!file_.is_open() || !keep_place()) return !file_.is_open();
    is_stuck_ = false;
    if (state_ == store_state::disk_full && unanswered_ == waiting_.size()) set_state(store_state::open, {});
    after_commit(committed_, std::exchange(unanswered_, 0));
    return true;
}

/// Makes sure that the file is at its path. Returns false if it is not; then the caller tries again later. If another
/// file has replaced ours, ours is closed.
bool store::core::keep_place() {
    bool wrote_anew = false;
    auto error = file_.keep_place(wrote_anew);
    if (!error && wrote_anew) set_state(store_state::open, store_errc::deleted_file);
    if (!error && (wrote_anew || clock_.steady_now() >= ring_seen_at_ + full_retry)) keep_ring_in_place();
    if (!error) return true;
    if (file_.broken() || !file_.is_open()) {
        give_up(error);
        return false;
    }
    get_stuck(error);
    return false;
}

/// Called when there is nothing to do. The idle storage thread still calls step() every few seconds, so that this
/// function can check whether the file was deleted.
store::core::nanoseconds store::core::rest(nanoseconds now) {
    if (!file_.has_place() || now < look_at_) return store_runner::until_woken;
    look_at_ = now + look_every;
    bool there = keep_place();
    if (there && state_ == store_state::disk_full) set_state(store_state::open, {});
    return file_.is_open() ? store_runner::until_woken : nanoseconds(0);
}

/// Returns true if the running transaction should be committed now. Reads, and callers that need room in the queue,
/// wait until it ends. So it ends after 20 ms. A waiting read ends it earlier, but not before 2 ms, nor before half the
/// time of the last commit. Otherwise a slow disk would spend all its time on syncs.
bool store::core::is_long_enough(nanoseconds transaction) const {
    using std::chrono::milliseconds;
    if (transaction > milliseconds(20)) return true;
    if (transaction < std::max<nanoseconds>(milliseconds(2), commit_took_ / 2)) return false;
    std::lock_guard lock(mutex_);
    return has_reads();
}

bool store::core::commit_from_queue(bool frugal) {
    run_index_reads();
    if (!file_.is_open()) return true;
    results_.clear();
    sync_ring_if_due();
    measure();
    std::size_t bytes = 0, entries = 0, rows = 0;
    auto const begun = clock_.steady_now();
    file_.begin(clock_.wall_now().count(), frugal);
    auto& reserve = file_.reserve();
    if (reserve.wants_record()) {
        encoder size;
        size.u(reserve.bytes());
        file_.add(meta_write{meta_reserve, size.take()});
    }
    for (auto& one : waiting_) {
        bytes += one.bytes;
        entries += entries_of(one.write);
        if (!results_.empty() && (bytes > batch_bytes_max || entries > batch_entries_max)) break;
        // Even a small row puts whole pages of the table and its indexes into the WAL.
        rows += rows_of(one.write);
        if (!results_.empty() && bytes + rows * 3 * store_file::page_bytes > reserve.wal_bytes_max() / 2) break;
        if (results_.size() % 16 == 15 && is_long_enough(clock_.steady_now() - begun)) break;
        results_.push_back(file_.add(one.write));
    }
    auto const filled = clock_.steady_now();
    auto result = file_.commit();
    last_commit_ = clock_.steady_now();
    commit_took_ = last_commit_ - filled;
    if (result.outcome == commit_outcome::unknown) {
        give_up(result.error);
        return true;
    }
    if (result.outcome == commit_outcome::disk_full) return false;
    if (reserve.wants_record()) reserve.recorded(reserve.bytes());
    committed_ = result;
    unanswered_ = results_.size();
    return true;
}

void store::core::after_commit(commit_result const& result, std::size_t count) {
    first_row_ = result.first_row;
    release_ring(count);
    note_pace();
    std::vector<std::pair<write_callback, write_result>> answers;
    answers.reserve(count);
    std::size_t bytes = 0;
    auto end = waiting_.begin() + std::ptrdiff_t(count);
    for (auto it = waiting_.begin(); it != end; ++it) {
        bytes += it->bytes;
        if (it->done)
            answers.emplace_back(std::move(it->done), std::move(results_[std::size_t(it - waiting_.begin())]));
    }
    waiting_.erase(waiting_.begin(), end);
    queued_bytes_ -= bytes;
    if (!queued_bytes_ || !is_near_reserve) erased_bytes = 0;
    // The size of the file costs two system calls. That is too much for each of many small commits.
    note_sizes(bytes >= store_file::page_bytes || last_commit_ >= sized_at_ + std::chrono::milliseconds(10));
    if (answers.empty()) return;
    auto n = answers.size();
    deliver(
        [all = std::make_shared<decltype(answers)>(std::move(answers))] {
            for (auto& [done, outcome] : *all) done.call(outcome);
        },
        n);
}

/// One slow commit counts at once, and is forgotten after a few quick ones.
void store::core::note_pace() {
    usual_commit_ += (std::min(commit_took_, 8 * quick_commit_) - usual_commit_) / 4;
    runner->is_quick = !runner->is_inline() && usual_commit_ < quick_commit_ && has_learnt_ && !is_wal_due();
}

void store::core::note_sizes(bool with_file_size) {
    measure();
    checkpoint_row_ = file_.checkpoint_row();
    if (with_file_size) {
        file_bytes_ = file_.bytes();
        sized_at_ = last_commit_;
    }
    log_bytes_ = file_.log_bytes();
    for (auto& [id, info] : file_.take_index_news()) {
        std::lock_guard const lock(mutex_);
        info ? void(indexes_[id] = std::move(*info)) : void(indexes_.erase(id));
    }
}

bool store::core::is_held() const {
    auto const held = snapshot_.lock();
    return held && held->version == file_.version();
}

store::snapshot_handle store::core::hold_file(error_code& error) {
    if (is_held()) return error = store_errc::busy, nullptr;
    auto whole = keep_place() ? file_.snapshot() : std::nullopt;
    if (!whole) return error = file_.broken() ? file_.broken_reason() : store_errc::disk_full, nullptr;
    whole->is_of_full_disk = state_ == store_state::disk_full;
    auto made = std::make_shared<store_snapshot const>(std::move(*whole));
    snapshot_ = made;
    return made;
}

boost::system::error_code store::core::scrub(std::uint64_t row) {
    if (is_held()) return store_errc::busy;
    if (!keep_place()) return store_errc::reopen_needed;
    auto error = scrub_ring();
    if (!error) error = file_.scrub(row);
    first_row_ = file_.first_row();
    note_sizes();
    return error;
}

bool store::core::is_wal_due() {
    if (is_held()) return file_.wal_frames() >= held_frames_max;
    auto const fitting = file_.reserve().wal_bytes_max() / store_file::page_bytes;
    return file_.wal_frames() >= int(std::clamp<std::uint64_t>(fitting, 2, wal_frames_max));
}

/// A disk with plenty of room is asked only once a second.
void store::core::measure() {
    auto const& reserve = file_.reserve();
    auto const now = clock_.steady_now();
    if (!reserve.applies() && now < measure_at_) return;
    measure_at_ = now + std::chrono::seconds(1);
    file_.measure(queued_bytes_);
    // The limit must not shrink between a handler's look at full() and its change.
    if (auto const room = reserve.queue_bytes_max(); std::exchange(delivered_room_, room) != room)
        deliver([this, room] { queue_room = room; }, 0);
    is_near_reserve = reserve.is_near();
    wants_checkpoint =
        file_.log_bytes() > reserve.log_bytes_max(file_.log_bytes()) && file_.first_row() > file_.checkpoint_row();
}

void store::core::get_stuck(error_code why) {
    retry_at_ = clock_.steady_now() + full_retry;
    is_stuck_ = true;
    if (state_ != store_state::disk_full) set_state(store_state::disk_full, why);
}

/// The disk counts as full until all that is queued now is saved.
void store::core::prepare_retry() {
    make_room();
    if (!file_.is_open()) return;
    auto const erased = erased_bytes.exchange(0);
    file_.reserve().lend(erased, queued_bytes_);
    std::lock_guard const lock(mutex_);
    std::ranges::move(arrived_, std::back_inserter(waiting_));
    arrived_.clear();
    delayed_bytes_ = 0;
}

/// Each commit cuts some rows, also one without writes. Returns false if the disk is full.
bool store::core::cut_log() {
    file_.begin(clock_.wall_now().count());
    auto const outcome = file_.commit().outcome;
    if (outcome == commit_outcome::unknown) {
        give_up(file_.broken_reason());
        return true;
    }
    first_row_ = file_.first_row();
    note_sizes();
    return outcome == commit_outcome::ok;
}

/// Tries to free room on a full disk. A checkpoint lets SQLite overwrite the WAL, and cutting the log frees pages.
void store::core::make_room() {
    if (auto const held = snapshot_.lock(); held && held->is_of_full_disk && is_held()) return;
    checkpoint();
    for (bool has_more = true; has_more && file_.is_open();) {
        auto const first = file_.first_row();
        if (file_.cut_to_checkpoint(store_file::cut_rows_max).outcome == commit_outcome::unknown)
            return give_up(file_.broken_reason());
        first_row_ = file_.first_row();
        checkpoint();
        has_more = file_.reserve().is_near() && file_.first_row() > first;
    }
}

void store::core::checkpoint(bool resting) {
    // If another file has replaced ours at the path, nothing may be written. So check the path first.
    bool ours = keep_place();
    if (ours && file_.wal_frames() > 16 * wal_frames_max) file_.takes_long = true; // a backup has held the file
    measure();
    if (ours && file_.reserve().wants_wal_truncated()) ours = file_.empty_wal();
    if (ours && (resting ? file_.check_in() : file_.checkpoint())) return note_sizes();
    checkpoint_at_ = clock_.steady_now() + full_retry;
    if (file_.is_open() && file_.broken()) give_up(file_.broken_reason());
}

/// Closes the file, without writing to it, and answers all queued writes with the error.
void store::core::give_up(error_code error) {
    {
        std::lock_guard const lock(mutex_);
        freeze_ring();
        if (ring_ && error == store_errc::replaced_file) ring_->set_aside();
    }
    file_.close();
    opener_.failed(error);
    set_state(store_state::broken, error);
    answer_all_writes(error);
    take_arrived();
    answer_all_writes(error);
}

void store::core::finish_stop() {
    std::function<void()> done;
    {
        std::lock_guard lock(mutex_);
        if (!arrived_.empty() && file_.is_open()) return;
        done = std::exchange(stopping_, nullptr);
    }
    if (!done) return;
    bool wrote_anew = false;
    // If keep_place() fails, it is not tried again, because stop() does not wait for free disk space.
    if (file_.is_open()) file_.keep_place(wrote_anew);
    if (file_.is_open() && !file_.broken() && !gives_up_ && !is_stuck_) file_.prepare_stop();
    if (file_.is_open() && !file_.broken()) file_.checkpoint();
    if (std::lock_guard const lock(mutex_); ring_ && file_.is_open() && !file_.broken()) ring_->remove_if_empty();
    file_.close();
    set_state(store_state::stopped, store_errc::stopped);
    deliver([done = std::move(done)] { done(); }, 1);
}

} // namespace dunlin
