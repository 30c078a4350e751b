// Store core: the queue behind lib/store/store.hpp, and the steps that empty it. Private to lib/store/store*.cpp.
//
// The mutex protects the members that several threads use. Only the steps use the other members, and only one step runs
// at a time.
#pragma once
#include "name_collector.hpp"
#include "ring.hpp"
#include "row_filter.hpp"
#include "store.hpp"
#include "store_opener.hpp"
#include <atomic>
#include <boost/container/deque.hpp>
#include <deque>
#include <mutex>
#include <optional>

namespace dunlin {

class store::core : public std::enable_shared_from_this<store::core> {
public:
    using nanoseconds = std::chrono::nanoseconds;
    using completion = std::function<void()>;
    /// A queued read, which step() runs. `file` is null if no file is open; then `error` says why.
    using read_job = std::function<completion(store_file* file, error_code error)>;
    struct queued {
        store_write write;
        write_callback done;
        std::size_t bytes = 0;
        std::shared_ptr<void> until_final; // the storage thread drops it when the outcome is final
        ring::mark in_ring;
        std::uint64_t thaws = 0; // its commit thaws the ring, if freezes_ still has this value

        queued(store_write&& w, write_callback&& then, std::size_t size, std::shared_ptr<void> kept = {})
            : write(std::move(w)), done(std::move(then)), bytes(size), until_final(std::move(kept)) {}
    };

    core(any_io_executor executor, clock& clock) : executor_(std::move(executor)), clock_(clock) {}

    // ---- any thread (store_queue.cpp)
    enum class in_ring : std::uint8_t { no, yes, held };
    /// Returns false for an entry that should be in the ring, and that a start would not find there.
    bool submit(store_write&& write, write_callback&& done, std::shared_ptr<void> until_final = {},
                in_ring kept = in_ring::no);
    void submit(read_job job);
    /// Unlike other reads, this one runs before all writes that are submitted later.
    void submit_before_writes(read_job job);
    std::vector<index_info> indexes(std::uint32_t space) const;
    std::optional<index_info> index(index_id const& id) const;
    void hurry();
    std::uint32_t intern(name_kind kind, bytes_view bytes);
    void rename_space(std::uint32_t number, bytes_view name);
    void reuse_space_number(std::uint32_t number);
    std::uint32_t find(name_kind kind, bytes_view bytes) const;
    /// True if the file certainly has no row for the object. Does not read the file.
    bool is_absent(object_name const& object) const;
    void answer(completion what);
    std::string name(name_kind kind, std::uint32_t number) const;
    void open(store_options options, std::shared_ptr<store_sink> sink,
              std::function<void(error_code, store_summary)> done);
    void stop(std::function<void()> done);
    /// Releases the work guard of the executor, even if some answers have not been delivered yet.
    void let_go() {
        std::lock_guard lock(mutex_);
        work_.reset();
    }
    store_state state() const { return state_; }
    bool takes_long() const { return file_.takes_long; }
    void keep_log(std::uint64_t bytes) { file_.log_bytes_wanted = bytes; }
    std::size_t queued_bytes() const { return queued_bytes_; }
    std::uint64_t first_row() const { return first_row_; }
    std::uint64_t checkpoint_row() const { return checkpoint_row_; }
    std::uint64_t file_bytes() const { return file_bytes_; }
    std::uint64_t log_bytes() const { return log_bytes_; }

    // ---- any thread (store_core_ring.cpp)
    bool keep(log_write const& entry, bool is_held);
    void thaw_ring();
    bool is_ring_frozen() const;
    void note_run(std::uint32_t run, bool is_saved);

    /// Does one piece of work. Returns how long the runner may wait before the next step.
    nanoseconds step();
    /// A part of a step: runs the reads of submit_before_writes(). Returns false if there were none.
    bool run_index_reads();
    /// For read jobs that have got the file.
    snapshot_handle hold_file(error_code& error);
    error_code scrub(std::uint64_t row);

    store_runner* runner = nullptr;
    std::function<void(store_state, error_code)> on_state;
    std::atomic<bool> alive = true; // false after the store was destroyed: no more callbacks are called
    /// What the last measurement of the disk has found.
    std::atomic<std::uint64_t> queue_room = disk_reserve::no_limit;
    std::atomic<bool> is_near_reserve = false, wants_checkpoint = false;
    std::atomic<std::uint64_t> erased_bytes = 0; // by the writes that are queued
    std::atomic<bool> is_ring_short = false, lacks_ring = false;
    std::atomic<bool> is_late = false; // a thread has waited for a commit in vain, and none has come since

private:
    struct opening {
        store_options options;
        std::shared_ptr<store_sink> sink;
        std::function<void(error_code, store_summary)> done;
    };
    class naming_sink;
    /// A std::deque would allocate for every second write, and another thread would have to free that memory.
    using write_queue =
        boost::container::deque<queued, void, boost::container::deque_options_t<boost::container::block_size<32>>>;

    bool run_control();
    bool run_reads();
    completion run_read(read_job& job);
    void deliver_all(std::vector<completion> done);
    bool has_reads() const { return !reads_.empty() || !index_reads_.empty(); } // under mutex_
    nanoseconds run_writes();
    nanoseconds delay_left();
    void take_arrived();
    bool commit_some();
    bool is_long_enough(nanoseconds transaction) const;
    bool commit_from_queue(bool frugal);
    bool keep_place();
    nanoseconds rest(nanoseconds now);
    void after_commit(commit_result const& result, std::size_t count);
    bool is_held() const;
    bool is_wal_due();
    void measure();
    void get_stuck(error_code why);
    void prepare_retry();
    bool cut_log();
    void make_room();
    void checkpoint(bool resting = false);
    bool read_in_background();
    void learn_rows();
    void collect_names();
    void note_sizes(bool with_file_size = true);
    void give_up(error_code error);
    void finish_stop();
    void answer_refused();
    void answer_all_writes(error_code error);
    error_code why_closed() const;
    void set_state(store_state state, error_code reason);
    void deliver(completion what, std::size_t answers);
    void expect_answer();

    // ---- store_core_ring.cpp. The first three need mutex_
    bool enter_ring(store_write const& write, in_ring kept);
    bool put_in_ring(log_write const& entry, bool is_held);
    void freeze_ring();
    void open_ring(store_options const& options, store_sink& sink);
    void keep_ring_in_place();
    void release_ring(std::size_t committed_writes);
    void sync_ring_if_due();
    error_code scrub_ring();
    void note_pace();

    any_io_executor executor_;
    clock& clock_;

    mutable std::mutex mutex_;
    write_queue arrived_;               // under mutex_: queued writes that no step has taken yet
    nanoseconds commit_delay_{};        // under mutex_
    std::size_t delayed_bytes_ = 0;     // under mutex_: the size of arrived_ if all of it may wait, and else 0
    nanoseconds delayed_until_{};       // under mutex_: when delayed_bytes_ are committed
    std::vector<queued> refused_;       // under mutex_: writes queued before open(); they will fail with reopen_needed
    std::deque<read_job> reads_;        // under mutex_: queued reads
    std::vector<read_job> index_reads_; // under mutex_
    std::map<index_id, index_info> indexes_; // under mutex_: as of the last commit
    std::optional<opening> opening_;         // under mutex_: the arguments of open(), until a step takes them
    std::function<void()> stopping_;         // under mutex_: the callback of a pending stop()
    store_names names_;                      // under mutex_
    bool named_ = false;                     // under mutex_: the file was opened once, so its names are known
    bool scanning_ = false;                  // under mutex_: open() is running, and has read all names of the file
    std::optional<ring> ring_;               // under mutex_; only steps replace it or its file
    std::uint64_t freezes_ = 1;              // under mutex_: counts the reasons to freeze the ring
    std::atomic<bool> ring_needs_sync_ = false;
    row_filter rows_;                     // under mutex_
    bool has_learnt_ = false;             // used by steps: nothing more is to be added to rows_
    std::size_t answers_due_ = 0;         // under mutex_: how many callbacks have not been called yet
    std::optional<any_io_executor> work_; // under mutex_: keeps the executor running while answers_due_ > 0
    std::atomic<store_state> state_ = store_state::closed; // written by steps
    std::atomic<std::size_t> queued_bytes_ = 0;
    std::atomic<std::uint64_t> first_row_ = 0, checkpoint_row_ = 0;
    std::atomic<std::uint64_t> file_bytes_ = 0, log_bytes_ = 0;

    /// Only step() uses file_ and the members below it, so they need no lock.
    store_file file_;
    store_opener opener_{file_};
    name_collector collector_;
    std::weak_ptr<store_snapshot const> snapshot_;
    int last_pages_ = 64; // how many more pages the name collector may read while the store stops
    write_queue waiting_;
    std::vector<write_result> results_;
    commit_result committed_;    // the result of committing the first `unanswered_` writes in waiting_
    std::size_t unanswered_ = 0; // committed writes whose answers wait until the file is known to be at its path
    bool writes_next_ = false;   // the last step ran reads, so the next step runs writes
    /// Set if a write hit a full disk during stop(). All later writes then fail too, because they may depend on it.
    bool gives_up_ = false;
    bool is_stuck_ = false; // the state is disk_full, and no commit has worked since the last that failed
    std::uint64_t delivered_room_ = disk_reserve::no_limit; // the executor sets queue_room to it
    nanoseconds last_commit_{}, commit_took_{}, retry_at_{}, checkpoint_at_{}, look_at_{}, read_until_{}, measure_at_{};
    nanoseconds usual_commit_ = std::chrono::milliseconds(1), quick_commit_{}, ring_seen_at_{};
    nanoseconds sized_at_{}; // when file_bytes_ was read
};

} // namespace dunlin
