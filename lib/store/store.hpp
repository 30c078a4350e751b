// Store: reads and writes the file of a node in the background. Any thread may use the store without waiting for the
// disk, because each answer is passed to a callback.
//
// Requests wait in queues, and the storage thread handles them in steps:
//
//   writes ──▶ queue ──▶ one transaction ──▶ one sync ──▶ one post with all answers
//   loads  ──▶ queue ──▶ run between two transactions
//
// A transaction takes all writes that arrived while the previous one ran, up to 4 MiB or 10,000 entries. Between two
// transactions, the thread runs at most 64 loads, for at most 1 ms.
//
// A commit costs far more than a write. So a queue that has only log writes waits for store_options::commit_delay. Any
// other write ends the wait, and so do hurry() and 256 KiB of entries.
//
// Rules
//   - Writes keep their order. A state reaches the disk after the entries that were queued before it, and before the
//     entries that were queued after it (store_rows.hpp).
//   - A load overtakes queued writes. So an object whose state is queued stays in memory until that write is answered.
//   - Every write is answered exactly once, when its outcome is final. A full disk is not final: on_state reports
//     disk_full, and the queue waits. Every second the store tries to make room, and commits again. To make room, it
//     checkpoints, cuts the log up to the checkpoint row, and checkpoints again. Loads go on meanwhile.
//     The state is `open` again when all that has waited is saved. disk_reserve.hpp says when a disk counts as full.
//   - The error unknown_outcome is final. All queued writes are answered with it, the file is closed, and on_state
//     reports broken. Until open() is called again, every request fails with reopen_needed. After open(), the owner
//     compares the file with its memory, and repeats the writes that the file lacks.
//   - log() also puts an entry into the ring (ring.hpp), where it outlasts the process until it is committed.
//   - The numbers assigned to names stay valid after such a failure: open() first writes the names that the file lacks.
// States   The store goes from `closed` to `open`. From `open` it can go to `disk_full` or `broken`, and back. It can
//          go to `stopped` from every state.
// Bounds   full() is true once queue_bytes_max bytes are queued, or fewer if the disk has little room. The caller must
//          then accept no new changes until it is false. The store itself never refuses a write because it is full:
//          that would leave a gap among the writes.
// Threads  Call open(), stop() and the destructor on the executor, and all other functions on any thread. Answers come
//          on the executor, in order. The storage thread calls clock.steady_now() and wall_now().
// Ending   If the store is destroyed without stop(), the queued requests are lost and get no answer. After fork(), the
//          child process may only destroy the store. The owner must prevent all other calls there.
// Errors   All errors are values of store_errc.
//
// Folder lib/store/: the file of a node, with its tables and the queue in front of SQLite. Read next: store_rows.hpp
// (requests and answers), store_file.hpp (the tables) and store_format.hpp (the bytes in them).
#pragma once
#include "name_numbers.hpp"
#include "store_error.hpp"
#include "store_names.hpp"
#include "store_rows.hpp"
#include "store_runner.hpp"
#include "write_callback.hpp"

namespace dunlin {

class store_file;

enum class store_state : std::uint8_t { closed, open, disk_full, broken, stopped };

class store final : public name_numbers {
public:
    using error_code = boost::system::error_code;
    static constexpr std::size_t batch_bytes_max = 4 << 20;
    static constexpr std::size_t batch_entries_max = 10'000;
    static constexpr std::size_t delayed_bytes_max = 256 << 10;
    static constexpr std::size_t loads_max = 64;
    static constexpr std::chrono::nanoseconds loads_time_max = std::chrono::milliseconds(1);
    static constexpr int wal_frames_max = 1000, held_frames_max = 1 << 18; // 4 MiB and 1 GiB
    static constexpr std::size_t snapshot_piece_bytes = 512 << 10;
    static constexpr std::chrono::nanoseconds idle_before_checkpoint = std::chrono::seconds(1);
    static constexpr std::chrono::nanoseconds full_retry = std::chrono::seconds(1);
    static constexpr std::chrono::nanoseconds look_every = std::chrono::seconds(5); // between checks for a deleted file

    /// Starts a storage thread. The other constructor runs the work on `runner`.
    store(any_io_executor executor, clock& clock, std::size_t queue_bytes_max = std::size_t(64) << 20);
    store(any_io_executor executor, clock& clock, std::unique_ptr<store_runner> runner,
          std::size_t queue_bytes_max = std::size_t(64) << 20);
    ~store();
    store(store const&) = delete;
    store& operator=(store const&) = delete;

    /// Sets the handler that is called with the new store_state and the reason for the change. Call it before open().
    void on_state(std::function<void(store_state, error_code)> handler);
    /// Opens and checks the file, and passes its contents to `sink`. Also call it when the state is `broken`. If it
    /// fails, call it again after a while.
    void open(store_options options, std::shared_ptr<store_sink> sink,
              std::function<void(error_code, store_summary)> done);
    /// Writes all that is queued, checkpoints the WAL and closes the file. Writes that do not fit on a full disk fail
    /// with disk_full.
    void stop(std::function<void()> done);

    void write(store_write write, write_callback done = {});
    /// Commits what is queued without delay, because somebody waits for it.
    void hurry();
    /// True if commits are so quick that an event loop should make one itself, with a commit_leader.
    bool is_quick() const { return runner_->is_quick; }
    /// Keeps so many bytes of the log, within its budget, even if no peer needs them.
    void keep_log(std::uint64_t bytes);
    /// If the store knows that the object has no row, it answers without reading the file. `look` forces the read.
    void load(object_name object, std::function<void(error_code, object_state)> done, bool look = false);
    /// True if the store knows that the object has no row.
    bool is_absent(object_name const& object) const;
    /// Like load(), but it blocks. With `after_writes`, it first waits for the writes that are queued. Returns nothing
    /// after an error, or if the disk takes more than two seconds for one of the two.
    std::optional<object_state> load_now(object_name object, bool after_writes);
    void list(list_query query, std::function<void(error_code, list_page)> done);
    /// Lists the objects that have a deadline, the earliest first.
    void due(due_query query, std::function<void(error_code, std::vector<due_item>)> done);
    /// Reads log rows, beginning at `row`. Returns at least one row if any exists, even if it exceeds `bytes_max`.
    void read_rows(std::uint64_t row, std::size_t bytes_max,
                   std::function<void(error_code, std::vector<log_row>)> done);

    // ---- entries that outlast the process (ring.hpp)
    /// Like write(). Returns false if only a commit can keep the entry. See ring_record for `is_held`.
    bool log(log_write entry, bool is_held, write_callback done);
    /// The same for an entry that is written later, because the file has failed. It freezes the ring.
    bool keep(log_write const& entry, bool is_held);
    /// Blocks until all that is queued is committed. Returns false at once if the disk is full or has failed, and after
    /// two seconds if it hangs.
    bool commit_now();
    /// Call it when all entries of a frozen ring are queued again.
    void thaw_ring();
    bool is_ring_frozen() const;
    /// Call it before the run is written to the file, and again when it is saved.
    void note_run(std::uint32_t run, bool is_saved);
    /// True if a further entry might need a commit before it is kept.
    bool is_ring_short() const;
    /// False if the disk is full or has failed, or if commit_now() has waited in vain since the last commit.
    bool commits() const;
    /// True if the store should have a ring, and could not make it.
    bool lacks_ring() const;

    // ---- indexes (store_indexes.hpp)
    /// The indexes of a space, or with 0 of all spaces, as of the last commit.
    std::vector<index_info> indexes(std::uint32_t space) const;
    std::optional<index_info> index(index_id const& id) const;
    void read_index(index_read request, std::function<void(error_code, index_answer)> done);
    /// Blocks until it has the answer. Returns nothing after an error, or if the disk takes more than two seconds.
    std::optional<index_answer> read_index_now(index_read request);

    // ---- the file as a whole
    using snapshot_handle = std::shared_ptr<store_snapshot const>;
    /// Holds the database file as it is after all writes that were answered. Fails with busy if it is held already.
    void snapshot(std::function<void(error_code, snapshot_handle)> done);
    /// Reads the next bytes of it. Fails with busy if the store had to give it up, because the WAL has reached
    /// held_frames_max or has filled the disk.
    void read_snapshot(snapshot_handle of, std::uint64_t offset, std::function<void(error_code, std::string)> done);
    /// See store_file::scrub(). Nothing is read or written meanwhile. Fails with busy while a snapshot exists.
    void scrub(std::uint64_t row, std::function<void(error_code)> done);

    /// See store_file::room_lacking_for_scrub().
    void room_lacking_for_scrub(std::function<void(std::string)> done);

    // ---- a disk with little room
    /// True if the disk is full or nearly so, or if wants_checkpoint().
    bool is_short_of_room() const;
    /// True if the log takes too much of the room, and cannot be cut before the checkpoint row rises.
    bool wants_checkpoint() const;
    /// The writes that are queued erase so many objects, of about this size together.
    void note_erased(std::size_t objects, std::size_t bytes);
    /// True if an erase may be queued even though the store is full().
    bool favours_erases() const { return is_short_of_room() && queued_bytes() < 2 * queue_bytes_max_; }

    std::uint32_t intern(name_kind kind, bytes_view bytes) override;
    std::string name(name_kind kind, std::uint32_t number) const override;
    /// The number of a name, or 0 if it has none.
    std::uint32_t find(name_kind kind, bytes_view bytes) const;
    /// Gives a dropped space another name. The old name gets a new number when it is interned again.
    void rename_space(std::uint32_t number, bytes_view name);
    /// Lets intern() give this number to another space. No row of the file may refer to it any more.
    void reuse_space_number(std::uint32_t number);

    store_state state() const;
    /// For how long the present commit, checkpoint or read has been running. It is zero when the store is idle, and
    /// during work that takes long on a sound disk too, such as open() and scrub(). Call it on the executor.
    std::chrono::nanoseconds stalled_for() const;
    bool full() const;
    bool half_full(std::size_t with_more = 0) const;
    /// With little room, entries of peers are taken for longer than own changes, because they may be erases.
    bool full_for_peers() const;
    std::size_t queued_bytes() const;
    /// The first row that is left in the log, as of the last commit.
    std::uint64_t first_row() const;
    /// The checkpoint row of the file. The next start replays only the log rows above it.
    std::uint64_t checkpoint_row() const;
    /// The size of the file with its WAL, and of the log in it, as of the last commit or checkpoint.
    std::uint64_t file_bytes() const;
    std::uint64_t log_bytes() const;

private:
    class core;
    std::size_t queue_bytes_max_;
    unsigned forks_; // the count of fork() calls at construction; it differs in a child process
    std::shared_ptr<core> core_;
    std::unique_ptr<store_runner> runner_;

    template <class Answer, class Read> std::optional<Answer> read_now(Read read);
};

} // namespace dunlin
