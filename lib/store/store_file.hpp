// Store file: the file of a node. It is one SQLite database with the log of entries, the states of objects, and all
// other stored data. These are its tables (docs/internals/disk.md explains each column):
//
//   table        columns                                              a row holds
//   log          id, at, heads, sum, bytes                            the entries of a commit; at most 256 KiB, unless
//                                                                     one write is larger
//   object       h, type, key, upto, sum, parts, tail, state, ends    one object
//   part         id, h, sum, bytes                                    a piece (up to 1 MiB) of a state above 16 KiB, or
//                                                                     deltas of a large object
//   space        n, at, sum, vector, heads                            the heads of a space as of log row `at`
//   name         k, sum, bytes                                        the name of a space, a type or a writer
//   meta         k, sum, v                                            one value; key 1 holds the checkpoint row
//   quarantine   id, h, at, type, key, bytes                          a row that failed its checksum
//
// The indexes of queries have further tables (store_indexes.hpp), and so have the places of rows (row_places.hpp).
//
// The key `k` of a name is kind << 32 | number. The id `h` of a hashed row consists of the number of its space, its
// hash, and two more bits, called the slot. So four ids have the same space and hash. These four ids are called a
// window. A new row among many hashed ones would cost a page of its own. So from a few thousand rows on, new rows are
// appended (store_format.hpp). A row never moves.
//
// Rules, each with its reason:
//   - `upto` of a state is the last log row that was queued before the state. A log row never mixes entries that were
//     queued before a state with entries that were queued after it, so `upto` is exact.
//   - Log ids go on from max(last id, checkpoint row) + 1. If they started again after the whole log was cut, `upto`
//     would be wrong.
//   - The log is never cut above the checkpoint row.
//   - A failed COMMIT closes the connection without writing (no checkpoint), because its outcome is unknown. After a
//     full disk the transaction is rolled back, and the file stays open.
//   - A damaged row does not affect other rows. Object rows go to quarantine. Log rows at or below the checkpoint row
//     are dropped, and log rows above it are reported.
//   - There is one connection, with locking_mode=EXCLUSIVE. SQLite 3.40.1 has a WAL-reset bug that occurs only with two
//     connections. Also, no second process may open the file.
//   - Listings of hashed rows by type use an index on `type` alone, and are in the order of the hashes. SQLite appends
//     the rowid h to the index, so finding (type, h > x) takes one B-tree search. The index costs about 12 bytes and
//     one more leaf for each *created* object, and nothing for later writes.
//   - An index on the keys costs more. So a type gets one only when it is first listed in the order of its keys.
//
// Use      Call begin(), then add() for each write, then commit(). Do not read between begin() and commit(). If
//          broken() is true, you may only close or destroy the store_file.
// Threads  Only one thread at a time may use it.
// Size     It uses cache_bytes of memory, plus 256 KiB.
// Errors   All errors are values of store_errc.
// Source   The design uses group commit (DeWitt et al. 1984), and fuzzy checkpoints with log sequence numbers (ARIES).
#pragma once
#include "disk_reserve.hpp"
#include "row_census.hpp"
#include "store_error.hpp"
#include "store_rows.hpp"
#include <atomic>
#include <boost/container/small_vector.hpp>
#include <map>
#include <memory>
#include <span>

namespace dunlin {

struct store_connection;
struct object_row;
struct object_copy;
struct part_directory;
class row_places;
class store_indexes;

class store_file {
public:
    static constexpr std::size_t cut_rows_max = 100;
    /// The log keeps the entries of only this many recent writers, because a start reads the name of each writer in it.
    static constexpr std::size_t log_writers_max = 1024;
    static constexpr std::size_t page_bytes = 4096;
    static constexpr std::size_t quarantine_rows_max = 1024;
    static constexpr std::size_t quarantine_bytes_max = 1 << 20;

    /// Set before work whose time grows with the size of the file. The owner resets it. Any thread may read it.
    std::atomic<bool> takes_long = false;
    /// See store::keep_log(). Any thread may set it.
    std::atomic<std::uint64_t> log_bytes_wanted = 0;

    store_file();
    ~store_file();
    store_file(store_file const&) = delete;
    store_file& operator=(store_file const&) = delete;

    /// Opens the file, or creates it. After an error the file is closed. A file of another program stays unchanged.
    /// A file of an older format is migrated in memory, and the first commit saves that (store_file_migrate.cpp).
    boost::system::error_code open(store_options const& options);
    /// Checkpoints the WAL and closes the file. If broken(), it writes nothing.
    void close();
    bool is_open() const { return connection_ != nullptr; }
    /// True after a read, a checkpoint or a commit has failed in such a way that the file must be opened again.
    bool broken() const { return bool(broken_); }
    boost::system::error_code broken_reason() const { return broken_; }
    /// The last error message of SQLite, for a log line.
    std::string const& last_message() const { return message_; }

    /// Passes everything but the objects to the sink. Call it once after open(). After an error the file is broken().
    boost::system::error_code scan(store_sink& sink, store_summary& summary);

    // ---- writing
    /// A batch that is `frugal` leaves out the writes that make or build indexes.
    void begin(std::int64_t now_ms, bool frugal = false);
    /// Does not keep references to `write`. The result is valid once commit() has returned ok.
    write_result add(store_write const& write);
    /// Commits. If the log is above its budget, it first cuts at most 100 rows.
    commit_result commit();
    /// Frees room in a full file: cuts the log up to the checkpoint row, but at most `rows_max` rows.
    commit_result cut_to_checkpoint(std::size_t rows_max);
    /// True if the last commit would have deleted more rows, of the log or of dropped indexes, than one commit may.
    bool has_more_to_cut() const;
    /// Makes a commit that lets the next start read less, if there is a need for that.
    void prepare_stop();
    /// Writes all of `writes` in one transaction: calls begin(), add() for each write, and commit().
    commit_result write_batch(std::int64_t now_ms, std::span<store_write const> writes,
                              std::vector<write_result>* results = nullptr);

    /// WAL frames that a checkpoint still has to copy into the database, as of the last commit; 0 after check_in().
    int wal_frames() const;
    /// Copies the WAL into the database (SQLite's PASSIVE checkpoint). Returns false if the file is broken(), or if the
    /// disk is full. A full disk loses nothing: try again later.
    bool checkpoint();
    /// Like checkpoint(), but also restarts the WAL, so that the next opening does not replay old frames. Use it when
    /// the file will not be written for a while.
    bool check_in();
    /// Like checkpoint(), but also truncates the WAL. Use it when the file was opened again after a failure. Unlike
    /// check_in(), it makes no commit, because a commit could fail again.
    bool empty_wal();

    // ---- reading
    object_state load(std::uint32_t space, std::uint32_t type, std::uint64_t hash, bytes_view key);
    list_page list(list_query const& query);
    std::vector<due_item> due(due_query const& query);
    index_answer read_index(index_read request);
    /// See store_indexes::take_news().
    std::map<index_id, std::optional<index_info>> take_index_news();
    /// Reads one log row. If there is no such row, the result has row == 0.
    log_row read_row(std::uint64_t row);
    /// Returns the log rows from `row` on: at least one, if there is one. Together they have at most bytes_max, unless
    /// the first row alone is larger.
    std::vector<log_row> read_rows(std::uint64_t row, std::size_t bytes_max);
    /// `unsure`: the ids cannot be trusted, so it is unknown which objects are absent.
    enum class learning : std::uint8_t { more, whole, unsure };
    /// Adds the windows of the next objects that have a row. It begins anew when the file is opened.
    learning next_windows(std::vector<std::int64_t>& windows);

    std::uint64_t checkpoint_row() const { return now_.checkpoint_row; }
    std::uint64_t last_row() const { return now_.next_row - 1; }
    std::uint64_t first_row() const { return now_.first_row; }
    std::uint64_t log_bytes() const { return now_.log_bytes; }
    /// The size of the database and its WAL.
    std::uint64_t bytes() const;
    /// Runs SQLite's integrity_check, for tools and tests. Reads the whole file. Returns "ok", or the problems found.
    std::string integrity_check();

    // ---- the file as a whole (store_file_whole.cpp)
    /// Changes whenever the database file may have changed. Commits do not change it, because they go to the WAL.
    std::uint64_t version() const { return version_; }
    /// Moves all commits into the database file, if there is room. Returns nothing if the file cannot be read.
    std::optional<store_snapshot> snapshot();
    /// Returns false if these bytes of the snapshot cannot be read.
    bool read_bytes(store_snapshot const& of, std::uint64_t offset, std::string& into) const;
    /// Cuts the log up to `row`, which must not be above the checkpoint row. Then writes the whole file anew, so that
    /// no deleted byte is left in it or in its WAL.
    boost::system::error_code scrub(std::uint64_t row);

    // ---- the room on the disk (store_file_room.cpp)
    /// By how much an open file may still grow.
    std::uint64_t room() const;
    /// Tells reserve() how full the disk is. A commit that it does not allow has the outcome disk_full.
    void measure(std::uint64_t queued_bytes);
    disk_reserve& reserve() { return reserve_; }
    /// A sentence that says how much room scrub() would need, and where. It is empty if there is enough.
    std::string room_lacking_for_scrub();

    // ---- the path of the file (store_place.cpp)
    /// Checks that the path still leads to this file. Call it before a commit is reported as saved. If the file was
    /// deleted, everything is written to a new file at the path, and `wrote_anew` is set. If another file is at the
    /// path, the result is replaced_file, and this file is broken(). After other errors nothing is lost: try again
    /// later.
    boost::system::error_code keep_place(bool& wrote_anew);
    bool has_place() const { return !name_.empty(); }

    // ---- damaged pages; call these while the file is closed (store_aside.cpp)
    /// Opens the file and checks all of it, because a damaged page may only have been read wrongly. Returns no error if
    /// the file is sound, or only its indexes or places were damaged: these are removed or made anew. Close the file
    /// afterwards.
    boost::system::error_code look_again(store_options const& options);
    /// True if the last look_again() has done that.
    bool has_lost_indexes() const { return has_lost_indexes_; }
    /// Renames the file, its WAL and its ring to PATH.WHY-N, for example game.db.damaged-1.
    static boost::system::error_code move_aside(store_options const& options, std::string& moved_to,
                                                char const* why = "damaged");
    /// Repairs a move_aside() that was interrupted. open() calls it first.
    static boost::system::error_code put_back(store_options const& options);

private:
    friend class index_objects;
    friend class row_places;
    friend class sorted_table;
    friend class store_indexes;
    struct space_checkpoint {
        std::uint32_t space;
        std::uint64_t checkpoint_row; // from the last checkpoint_write of this space
        std::uint64_t last;           // last log row with entries of this space, if above the file's checkpoint row
        std::uint32_t refused = 0;    // writes of this space that were refused since the file was opened
    };
    struct position { // the values that a rollback restores
        std::uint64_t next_row = 1;
        std::uint64_t next_part = 1;
        std::uint64_t checkpoint_row = 0;
        std::vector<space_checkpoint> spaces; // only those that may hold the checkpoint row back
        std::uint64_t first_row = 1;
        std::int64_t first_at_ms = 0;
        std::uint64_t log_bytes = 0;
        bool has_places = false;
        row_census census;
        std::string next_place; // of next_windows()
    };

    struct file_status {                     // what the last stat() has said about one of our files
        std::uint64_t device = 0, inode = 0; // 0: not known
        std::int64_t changed_ns = 0, size = 0;
    };
    enum class place { here, nowhere, elsewhere };
    static place find_place(std::string const& path, file_status& known);
    void note_place();
    boost::system::error_code copy_to_name();
    boost::system::error_code connect_again();
    std::string name_; // absolute path of the file; empty: keep_place() checks nothing
    file_status file_status_, wal_status_;
    struct content { // describes the database file (not the WAL) after our last write to it
        std::int64_t changed_ns = 0, size = 0;
        std::uint64_t first_page = 0;
    } content_;
    std::uint64_t version_ = 0;
    std::uint64_t first_page() const;
    void note_content();
    bool was_written_to();

    boost::system::error_code connect(store_options const& options);
    boost::system::error_code check_file();
    boost::system::error_code set_up();
    boost::system::error_code prepare();
    boost::system::error_code give_up_opening(boost::system::error_code error);
    boost::system::error_code read_positions();
    bool scan_small_tables(store_sink& sink, store_summary& summary);
    template <class F> bool each_log_row(char const* sql, F f);
    bool scan_old_log(store_sink& sink, store_summary& summary, std::vector<std::uint64_t>& dropped);
    bool scan_new_log(store_sink& sink, store_summary& summary);
    bool is_newer_than_its_heads(std::uint64_t row, std::vector<entry_span> const& spans) const;

    int begin_migration();
    bool take_migration();
    void migration_committed();
    /// For work that SQLite refuses inside a transaction. Returns its code, unless the file has become broken().
    int outside_migration(std::function<int()> const& work);
    int checkpoint_wal(int mode, int* frames, int* copied);

    write_result apply(log_write const& w);
    write_result apply(state_write const& w);
    write_result apply(delta_write const& w);
    write_result apply(erase_write const& w);
    write_result apply(space_write const& w);
    write_result apply(name_write const& w);
    write_result apply(meta_write const& w);
    write_result apply(checkpoint_write const& w);
    write_result apply(clear_write const& w);
    write_result apply(index_write const& w);
    write_result apply(terms_write const& w);
    space_checkpoint& checkpoint_of(std::uint32_t space);
    void put_checkpoint_row();
    void put_meta(std::uint64_t key, bytes_view value);
    void put_census();
    bool count_in_index(std::vector<std::int64_t>& windows);
    bool count_in_table();
    void end_row();
    bool find_slot(object_name const& object, std::int64_t& h, bool& exists);
    bool find_appended(object_name const& object, std::int64_t& h);
    std::int64_t new_row(object_name const& object, std::int64_t slot);
    void erase_row(std::int64_t h, std::uint32_t type, std::uint64_t hash);
    bool clear_appended(std::uint32_t space, std::size_t rows_max);
    /// The ids of the appended rows with this hash.
    boost::container::small_vector<std::int64_t, 2> appended_with(std::uint32_t space, std::uint32_t type,
                                                                  std::uint64_t hash);
    bool has_row(object_name const& object);
    /// See object_state::sum; 0 if there is no such row.
    std::uint64_t sum_of_row(std::int64_t h);
    void erase_parts(std::int64_t h, bytes_view directory);
    std::uint64_t insert_part(std::int64_t h, bytes_view bytes);
    void put_object(object_row const& row, bool exists, std::int64_t ends_ms);
    void must_have_changed();
    void make_sure_of_none(object_name const& object);
    void find_unsound(std::int64_t window, std::uint32_t type, std::vector<object_copy>& damaged);
    bool append_deltas(object_row& row, part_directory& directory, bytes_view deltas, std::string& tail);
    std::uint64_t free_bytes() const;
    std::optional<disk_usage> usage_with(std::uint64_t free);
    void spare_reserve();
    std::uint64_t room_of_log() const;
    std::uint64_t log_bytes_kept();
    void cut(std::uint64_t budget_bytes, std::int64_t oldest_ms, std::size_t rows_max);

    bool forget_pages();
    std::vector<log_row> read_log(std::uint64_t id, std::size_t bytes_max, std::vector<std::uint64_t>& damaged);
    object_state read_object(std::int64_t window, std::uint32_t type, bytes_view key,
                             std::vector<object_copy>& damaged);
    list_page list_keys(list_query const& query);
    bool has_key_index(list_query const& query);
    bool is_placed(std::uint32_t type, object_row& row, bool is_sound);
    list_page read_keys(list_query const& query, bool is_indexed, std::vector<object_copy>& damaged);
    void mark_or_quarantine(std::vector<object_copy> const& damaged);
    list_page list_hashes(list_query query, std::vector<object_copy>& damaged);
    bool list_appended(list_query const& query, std::int64_t h, std::uint32_t type, std::uint64_t hash, list_page& page,
                       std::vector<object_copy>& damaged);
    list_page list_type(list_query const& query, std::vector<object_copy>& damaged);
    list_page list_index(list_query const& query, std::vector<object_copy>& damaged, bool& is_sure);
    list_page list_all(list_query const& query, std::vector<object_copy>& damaged);
    list_page list_table(list_query const& query, std::vector<object_copy>& damaged, std::vector<std::uint32_t>& types,
                         bool& alike);
    list_page list_both(list_query query, std::vector<std::uint32_t> const& types, list_page all,
                        std::vector<object_copy>& damaged);
    bool count_index(std::int64_t first, std::int64_t last, std::vector<std::uint32_t>& types, std::int64_t& rows);
    bool list_row(list_query const& query, object_row const& row, bool sound, list_page& page,
                  std::vector<object_copy>& damaged);
    void find_lost(std::int64_t window, std::uint32_t type, unsigned seen, std::vector<object_copy>& damaged,
                   bytes_view key);
    bool read_parts(object_row const& row, object_state& into);
    bool checks_in_whole();
    bool is_astray(object_copy const& row);
    bool quarantine(std::vector<object_copy> const& rows);
    void lift_quarantine(object_name const& object, bool existed);
    int read_quarantine();
    bool has_quarantined(std::uint32_t space, std::uint32_t type) const;
    bool lose_damaged_indexes();
    int open_places();
    bool mend_places();
    void drop_log_rows(std::vector<std::uint64_t> const& rows);
    void add_marks(list_query const& query, std::uint64_t last_hash, list_page& page) const;

    int checked(int rc);
    /// Executes a statement. In a batch, it does nothing after another statement has failed.
    template <class Use> int step(Use&& use) { return in_batch_ && failed_ ? failed_ : checked(use.step()); }
    /// Like step(). Outside of a batch, an error breaks the file.
    template <class Use> int step_or_break(Use&& use) {
        int const rc = step(use);
        return in_batch_ ? rc : break_unless_done(rc);
    }
    int break_unless_done(int rc);
    /// Fails the batch, or breaks the file. The whole file is then checked before it is used again.
    void found_damage();
    bool has_failed() const { return broken_ || (in_batch_ && failed_); }
    /// Like step(), for statements as text.
    void run(char const* sql);
    boost::system::error_code break_with(int rc);

    struct mark { // a row in quarantine
        std::int64_t id = 0;
        std::uint32_t type = 0;
        std::string key; // as far as the row could be read
    };

    std::unique_ptr<store_connection> connection_;
    std::unique_ptr<store_indexes> indexes_; // its statements must go before the connection
    std::unique_ptr<row_places> places_;     // so must these; null before the first appended row
    store_options options_;
    std::int64_t stored_format_ = 0; // on the disk
    position now_, before_;
    disk_reserve reserve_;
    bool has_more_to_cut_ = false, has_lost_indexes_ = false;
    std::map<std::int64_t, std::vector<mark>> quarantined_; // key: the row's id without its slot bits
    std::map<std::uint32_t, std::uint64_t> heads_at_;       // for each space: the last log row in its stored heads
    bool quarantine_changed_ = false;
    bool index_is_wrong_ = false;        // the SQLite index object_type has rows that the table lacks
    std::uint64_t first_row_wanted_ = 0; // log rows before this one are cut, to stay within log_writers_max
    std::uint64_t rows_version_ = 1;     // see list_page::version
    std::int64_t next_mark_ = 1;
    std::int64_t now_ms_ = 0;
    bool in_batch_ = false, is_frugal_ = false, scanned_ = false, fresh_ = false;
    // sure_frames_ counts the WAL frames that hold confirmed commits. is_short_ is set if a checkpoint finds fewer
    // frames, which means that such commits are lost. Both keep their values when the file is opened again.
    int sure_frames_ = 0;
    bool is_short_ = false;
    int failed_ = 0; // first error inside the batch
    boost::system::error_code broken_;
    std::string message_;
    std::string row_bytes_;        // the log row being filled
    unsigned taken_ = 0;           // bit mask: the slots in which find_slot found a row; 16: an appended one
    std::string row_parts_;        // the encoded list of parts of the object that find_slot() found
    std::int64_t row_ends_ms_ = 0; // the earliest deadline of the object that find_slot() found; 0: none
    std::vector<entry_span> row_spans_;
};

} // namespace dunlin
