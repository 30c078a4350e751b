// Store connection: holds SQLite's handle and the prepared statements. Private to store_file*.cpp.
//
// A statement that stays open blocks every checkpoint, and the WAL grows. So each execution goes through a `use`
// object, whose destructor resets the statement.
//
// If a value cannot be bound, for example a blob that is too large, then step() fails too. Otherwise the statement
// would write an empty value.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include "../../net/system/parent_only.hpp"
#include "lasting_lock.hpp"
#include "sqlite.hpp"
#include "store_format.hpp"
#include <cstdint>
#include <optional>

namespace dunlin {

class store_statement {
    sqlite3_stmt* handle_ = nullptr;
    int failed_ = SQLITE_OK;

public:
    store_statement() = default;
    store_statement(store_statement const&) = delete;
    store_statement& operator=(store_statement const&) = delete;
    ~store_statement() { sqlite3_finalize(handle_); }

    int prepare(sqlite3* db, char const* sql) {
        return sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, &handle_, nullptr);
    }

    /// One execution of the statement. The bound views must live as long as this object.
    class use {
        store_statement& s_;

    public:
        explicit use(store_statement& s) : s_(s) { s_.failed_ = SQLITE_OK; }
        use(use const&) = delete;
        use& operator=(use const&) = delete;
        ~use() { sqlite3_reset(s_.handle_); }

        use& bind(int at, std::int64_t n) { return note(sqlite3_bind_int64(s_.handle_, at, n)); }
        use& bind(int at, std::uint64_t n) { return bind(at, std::int64_t(n)); }
        use& bind(int at, std::uint32_t n) { return bind(at, std::int64_t(n)); }
        use& bind(int at, bytes_view b) {
            return note(sqlite3_bind_blob64(s_.handle_, at, b.data() ? b.data() : "", b.size(), SQLITE_STATIC));
        }
        use& bind_null(int at) { return note(sqlite3_bind_null(s_.handle_, at)); }
        int step() { return s_.failed_ ? s_.failed_ : sqlite3_step(s_.handle_); }
        std::int64_t integer(int column) { return sqlite3_column_int64(s_.handle_, column); }
        bool is_null(int column) { return sqlite3_column_type(s_.handle_, column) == SQLITE_NULL; }
        bytes_view blob(int column) {
            auto p = static_cast<char const*>(sqlite3_column_blob(s_.handle_, column));
            return {p ? p : "", std::size_t(sqlite3_column_bytes(s_.handle_, column))};
        }

    private:
        use& note(int rc) {
            if (rc && !s_.failed_) s_.failed_ = rc;
            return *this;
        }
    };
};

/// Returns the current row of `q`, which must run one of the statements object_read, object_at or list_all.
inline object_row object_of(store_statement::use& q) {
    return {q.integer(0), std::uint32_t(q.integer(1)),
            q.blob(2),    std::uint64_t(q.integer(3)),
            q.blob(5),    q.blob(6),
            q.blob(7),    q.blob(4)};
}
inline bool is_whole(object_row const& row, store_statement::use& q) { return same_sum(row.sum(), q.blob(4)); }

/// A base of store_connection, so that the database is closed after its statements were finalized.
struct store_handle {
    lasting_lock lock;
    sqlite3* db = nullptr;
    store_handle() = default;
    store_handle(store_handle const&) = delete;
    store_handle& operator=(store_handle const&) = delete;
    ~store_handle() { sqlite3_close(db); }

    /// Reads nothing yet. Without the pragma, a commit on macOS would reach only the drive's cache.
    int open(std::string const& path, int flags, char const* vfs) {
        int const rc = sqlite3_open_v2(path.c_str(), &db, flags, vfs);
        return rc ? rc : sqlite3_exec(db, "PRAGMA fullfsync = ON", nullptr, nullptr, nullptr);
    }
};

struct store_connection : store_handle {
    int wal_frames = 0; // WAL frames that a checkpoint still has to copy
    /// The number of frames in the WAL after the last commit. It is 0 if that commit wrote nothing.
    int log_frames = 0;
    /// The bytes of the file outside the log, and how many rows had changed, besides new log rows, when that was read.
    std::uint64_t object_bytes = 0;
    std::optional<std::uint64_t> object_changes;
    std::optional<parent_only> files;

    store_statement begin, commit, rollback;
    store_statement log_insert, log_read, log_range, log_oldest, log_delete, log_cut;
    store_statement object_names, object_name_at, object_read, object_insert, object_update, object_erase;
    store_statement part_insert, part_read, part_erase, part_erase_all;
    store_statement list_all, list_type, next_type, count_type, list_due, object_at, object_ids;
    store_statement index_after, index_before, index_before_type;
    store_statement space_put, name_put, name_erase, meta_put, meta_erase, space_erase, object_parts;
    store_statement quarantine_put, quarantine_erase;
    store_statement all_pages, free_pages;

    int prepare_all();
    /// Runs a statement and ignores its rows. Returns SQLite's extended result code.
    int run(char const* sql) { return sqlite3_exec(db, sql, nullptr, nullptr, nullptr); }
    /// Sets `answer` to the first column of the first row. Without a row, `answer` stays as it is.
    int query(char const* sql, std::int64_t& answer);
};

} // namespace dunlin
