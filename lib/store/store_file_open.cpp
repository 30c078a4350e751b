// Store file open: opens the file of a node, and checks it.
#include "row_places.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_fork.hpp"
#include "store_format.hpp"
#include "store_indexes.hpp"
#include "wal_check.hpp"
#include <cerrno>
#include <fcntl.h>
#include <string>
#include <unistd.h>

namespace dunlin {
namespace {

constexpr std::int64_t our_application_id = 0x64756E6C; // "dunl"

char const schema[] = R"(
BEGIN IMMEDIATE;
CREATE TABLE log(id INTEGER PRIMARY KEY, at INT NOT NULL, heads BLOB NOT NULL, sum BLOB NOT NULL, bytes BLOB NOT NULL);
CREATE TABLE object(h INTEGER PRIMARY KEY, type INT NOT NULL, key BLOB NOT NULL, upto INT NOT NULL, sum BLOB NOT NULL,
                    parts BLOB, tail BLOB NOT NULL, state BLOB NOT NULL, ends INT);
CREATE INDEX object_type ON object(type);
CREATE INDEX object_ends ON object(ends) WHERE ends IS NOT NULL;
CREATE TABLE part(id INTEGER PRIMARY KEY, h INT NOT NULL, sum BLOB NOT NULL, bytes BLOB NOT NULL);
CREATE TABLE space(n INTEGER PRIMARY KEY, at INT NOT NULL, sum BLOB NOT NULL, vector BLOB NOT NULL,
                   heads BLOB NOT NULL);
CREATE TABLE name(k INTEGER PRIMARY KEY, sum BLOB NOT NULL, bytes BLOB NOT NULL);
CREATE TABLE meta(k INTEGER PRIMARY KEY, sum BLOB NOT NULL, v BLOB NOT NULL);
CREATE TABLE quarantine(id INTEGER PRIMARY KEY, h INT NOT NULL, at INT NOT NULL, type INT NOT NULL, key BLOB NOT NULL,
                        bytes BLOB NOT NULL);
PRAGMA application_id = 0x64756E6C;
)";

/// SQLite keeps the definitions of the tables as text, without a checksum. If a bit in that text has changed, these
/// queries fail.
constexpr char const* all_columns[] = {"SELECT id, at, heads, sum, bytes FROM log",
                                       "SELECT h, type, key, upto, sum, parts, tail, state, ends FROM object",
                                       "SELECT id, h, sum, bytes FROM part",
                                       "SELECT n, at, sum, vector, heads FROM space",
                                       "SELECT k, sum, bytes FROM name",
                                       "SELECT k, sum, v FROM meta",
                                       "SELECT id, h, at, type, key, bytes FROM quarantine"};

store_errc meaning(int rc) {
    if (rc == SQLITE_IOERR_LOCK) return store_errc::no_locks;
    switch (rc & 0xFF) {
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        return store_errc::locked;
    case SQLITE_CANTOPEN:
    case SQLITE_READONLY:
    case SQLITE_PERM:
    case SQLITE_AUTH:
        return store_errc::unwritable;
    case SQLITE_NOTADB:
        return store_errc::not_a_database;
    case SQLITE_CORRUPT:
        return store_errc::damaged_file;
    case SQLITE_FULL:
        return store_errc::disk_full;
    default:
        return store_errc::reopen_needed;
    }
}

/// Creates an empty file that only its owner can read. SQLite gives the WAL the same mode. An existing file is not
/// opened here, because closing it would drop the locks of another connection in this process.
store_errc make_private_file(std::string const& path) {
    int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0) {
        ::close(fd);
        return store_errc(0);
    }
    if (errno == EEXIST) return store_errc(0);
    return errno == ENOSPC || errno == EDQUOT ? store_errc::disk_full : store_errc::unwritable;
}

int count_frames(void* connection, sqlite3*, char const*, int frames) {
    auto& c = *static_cast<store_connection*>(connection);
    c.wal_frames = c.log_frames = frames;
    return SQLITE_OK;
}

/// SQLite makes an empty WAL when it opens a file that has none.
bool has_wal(sqlite3* database) {
    sqlite3_file* wal = nullptr;
    sqlite3_int64 size = 0;
    sqlite3_file_control(database, "main", SQLITE_FCNTL_JOURNAL_POINTER, &wal);
    return wal && wal->pMethods && (wal->pMethods->xFileSize(wal, &size) || size);
}

} // namespace

store_file::store_file() = default;
store_file::~store_file() { close(); }

void store_file::close() {
    if (!connection_) return;
    // When SQLite closes the file, it checkpoints and deletes the WAL. If a complete checkpoint is not possible, the
    // WAL must stay as it is.
    if (take_migration()) connection_->run("ROLLBACK");
    if (broken_ || (options_.read_only ? has_wal(connection_->db) : !checks_in_whole()))
        sqlite3_db_config(connection_->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    indexes_.reset();
    places_.reset();
    connection_.reset();
}

int store_file::checked(int rc) {
    if (rc == SQLITE_OK || rc == SQLITE_ROW || rc == SQLITE_DONE) return rc;
    // SQLite reports an exceeded quota, or a file that has reached the maximum size, as an I/O error. It reports a
    // missing lock service as a lock that somebody else holds. Use errno to correct both.
    if (rc == SQLITE_IOERR_WRITE && (errno == EDQUOT || errno == EFBIG)) rc = SQLITE_FULL;
    if (rc == SQLITE_BUSY && errno == ENOLCK) rc = SQLITE_IOERR_LOCK;
    if (connection_ && connection_->db) message_ = sqlite3_errmsg(connection_->db);
    message_ += " (SQLite " + std::to_string(rc) + ")";
    if (in_batch_ && !failed_) failed_ = rc;
    return rc;
}

boost::system::error_code store_file::break_with(int rc) {
    checked(rc);
    int kind = rc & 0xFF;
    broken_ = kind == SQLITE_CORRUPT || kind == SQLITE_NOTADB ? store_errc::damaged_file : store_errc::unknown_outcome;
    return broken_;
}

int store_file::break_unless_done(int rc) {
    if (rc != SQLITE_ROW && rc != SQLITE_DONE) break_with(rc);
    return rc;
}

void store_file::found_damage() {
    if (!has_failed()) in_batch_ ? void(checked(SQLITE_CORRUPT)) : void(break_with(SQLITE_CORRUPT));
}

/// Returns SQLITE_CORRUPT if they are damaged. A start reads all of them anyway, and can mend them only at this point.
int store_file::open_places() {
    places_.reset();
    std::int64_t tables = 0, first = 0;
    if (int const rc = connection_->query("SELECT count(*) FROM sqlite_master WHERE name = 'place'", tables)) return rc;
    // Without this, appended rows whose table is lost would seem absent. A damaged page may never be needed.
    if (int const rc = tables ? SQLITE_OK : connection_->query("SELECT min(h) FROM object", first);
        rc && (rc & 0xFF) != SQLITE_CORRUPT)
        return rc;
    now_.has_places = tables || is_appended(first);
    if (!now_.has_places) return SQLITE_OK;
    places_ = std::make_unique<row_places>(*this);
    if (int const rc = places_->table().open()) return rc == SQLITE_ERROR ? SQLITE_CORRUPT : rc;
    if (places_->table().is_sound()) return SQLITE_OK;
    return broken_ == store_errc::unknown_outcome ? SQLITE_IOERR : SQLITE_CORRUPT;
}

boost::system::error_code store_file::open(store_options const& options) {
    if (auto error = connect(options)) return error;
    auto error = prepare();
    if (int const rc = error ? SQLITE_OK : checked(indexes_->open())) error = meaning(rc);
    if (int const rc = error ? SQLITE_OK : open_places()) error = meaning(rc);
    return error ? give_up_opening(error) : error;
}

/// The first half of open(). Afterwards the pages of the file can be checked, whatever its format.
boost::system::error_code store_file::connect(store_options const& options) {
    close();
    options_ = options;
    ++rows_version_;
    broken_ = {};
    message_.clear();
    in_batch_ = scanned_ = fresh_ = index_is_wrong_ = false;
    row_bytes_.clear();
    row_spans_.clear();
    if (auto failed = put_back(options)) return failed;
    if (options.vfs.empty())
        if (auto e = make_private_file(options.path); e != store_errc(0)) return e;
    connection_ = std::make_unique<store_connection>();
    auto flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
    boost::system::error_code error;
    if (int rc = checked(connection_->open(options.path, flags, options.vfs.empty() ? nullptr : options.vfs.c_str())))
        error = meaning(rc);
    if (int rc = error ? SQLITE_OK : checked(drop_cached_wal(connection_->db))) error = meaning(rc);
    if (!error) error = check_file();
    if (!error && !options_.forget_power_loss && mixes_pages(connection_->db)) error = store_errc::damaged_file;
    // A full disk must not keep the file closed.
    if (int rc = error || options.read_only ? SQLITE_OK : checked(check_replay(connection_->db));
        rc && rc != SQLITE_FULL)
        error = meaning(rc);
    if (!error) error = set_up();
    if (!error && options.vfs.empty() && !connection_->lock.take(sqlite3_db_filename(connection_->db, "main")))
        error = store_errc::locked;
    if (error) return give_up_opening(error);
    note_place();
    if (options.vfs.empty()) connection_->files.emplace(closer_of_files(*connection_));
    return {};
}

/// The second half of open(), but for the indexes and the places. From here on, the file has the present format.
boost::system::error_code store_file::prepare() {
    auto& c = *connection_;
    if (int const rc = begin_migration()) return meaning(rc);
    for (auto columns_of_a_table : all_columns)
        if (checked(store_statement().prepare(c.db, columns_of_a_table)) == SQLITE_ERROR)
            return store_errc::damaged_file;
    if (int const rc = checked(c.prepare_all())) return meaning(rc);
    indexes_ = std::make_unique<store_indexes>(*this);
    return read_positions();
}

boost::system::error_code store_file::give_up_opening(boost::system::error_code error) {
    if (connection_->db) take_migration(); // closing rolls it back
    bool read_only = connection_->db && sqlite3_db_readonly(connection_->db, "main") == 1;
    if (read_only && (error == store_errc::no_locks || error == store_errc::reopen_needed))
        error = store_errc::unwritable;
    // A file that belongs to another program or release, or is damaged, must stay exactly as it was.
    if (connection_->db && (error != store_errc::newer_file || has_wal(connection_->db)))
        sqlite3_db_config(connection_->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    indexes_.reset();
    places_.reset();
    connection_.reset();
    return error;
}

/// Checks that the file is a dunlin file that this release can use. Writes nothing. The locking mode EXCLUSIVE must be
/// set before the first read. Otherwise SQLite makes a -shm file when it opens an existing file, and a second process
/// can open that file too.
boost::system::error_code store_file::check_file() {
    auto& c = *connection_;
    std::int64_t id = 0, version = 0, tables = 0;
    int rc = checked(c.run("PRAGMA locking_mode = EXCLUSIVE"));
    if (!rc) rc = checked(c.query("PRAGMA application_id", id));
    if (!rc) rc = checked(c.query("PRAGMA user_version", version));
    if (!rc) rc = checked(c.query("PRAGMA schema_version", tables));
    if (rc) return meaning(rc);
    fresh_ = !id && !version && !tables;
    stored_format_ = fresh_ ? file_format : version;
    if (fresh_ && options_.only_existing) return store_errc::not_a_database;
    if (fresh_) return sqlite3_db_readonly(c.db, "main") ? store_errc::unwritable : boost::system::error_code();
    if (id != our_application_id) return store_errc::foreign_file;
    if (version > file_format) return store_errc::newer_file;
    if (version < 1) return store_errc::foreign_file;
    if (sqlite3_db_readonly(c.db, "main")) return store_errc::unwritable;
    return {};
}

boost::system::error_code store_file::set_up() {
    auto& c = *connection_;
    // SQLite reads the definitions of all tables for its first statement.
    if (checked(store_statement().prepare(c.db, "SELECT name FROM sqlite_master")) == SQLITE_ERROR)
        return store_errc::damaged_file;
    auto number = [](char const* name, std::int64_t n) {
        return "PRAGMA " + std::string(name) + " = " + std::to_string(n);
    };
    int rc = 0;
    auto run = [&](std::string const& sql) {
        if (!rc) rc = checked(c.run(sql.c_str()));
    };
    run(number("page_size", std::int64_t(page_bytes)));
    run("PRAGMA auto_vacuum = NONE");
    if (!rc) {
        store_statement wal;
        rc = checked(wal.prepare(c.db, "PRAGMA journal_mode = WAL"));
        store_statement::use q(wal);
        if (!rc && checked(q.step()) != SQLITE_ROW) return store_errc::unwritable;
        if (!rc && q.blob(0) != "wal") return store_errc::unwritable;
    }
    run(options_.forget_power_loss ? "PRAGMA synchronous = NORMAL" : "PRAGMA synchronous = FULL");
    run("PRAGMA secure_delete = OFF");
    run("PRAGMA wal_autocheckpoint = 0");
    run("PRAGMA journal_size_limit = -1");
    run(number("cache_size", -std::int64_t(options_.cache_bytes / 1024)));
    if (options_.file_bytes_max) run(number("max_page_count", std::int64_t(options_.file_bytes_max / page_bytes)));
    run("PRAGMA temp_store = MEMORY");
    run("PRAGMA mmap_size = 0");
    run("PRAGMA cell_size_check = ON");
    run("PRAGMA trusted_schema = OFF");
    if (!rc) rc = checked(sqlite3_db_config(c.db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr));
    if (fresh_) {
        run(schema + number("user_version", file_format) + "; COMMIT");
        if (rc) c.run("ROLLBACK");
    }
    if (rc) return meaning(rc);
    // An earlier run may have left frames in the WAL. Count one frame, so that the store checkpoints when it is idle.
    c.wal_frames = 1;
    sqlite3_wal_hook(c.db, count_frames, &c);
    return {};
}

/// Finds the next free ids in the tables `log` and `part`. Even if the stored checkpoint row is damaged, a new log row
/// gets a higher id than any row that a stored state includes.
boost::system::error_code store_file::read_positions() {
    auto& c = *connection_;
    now_ = {};
    std::int64_t last = 0, first = 0, part = 0;
    bool is_damaged = false;
    int rc = checked(c.query("SELECT max(id) FROM log", last));
    if (!rc) rc = checked(c.query("SELECT min(id) FROM log", first));
    if (!rc) rc = checked(c.query("SELECT max(id) FROM part", part));
    if (!rc) {
        store_statement meta;
        rc = checked(meta.prepare(c.db, "SELECT sum, v FROM meta WHERE k = 1"));
        store_statement::use q(meta);
        int step = rc ? rc : checked(q.step());
        if (step == SQLITE_ROW) {
            decoder in(q.blob(1));
            now_.checkpoint_row = in.u64();
            is_damaged = !in.finished() || !same_sum(sum_of_meta(meta_checkpoint, q.blob(1)), q.blob(0));
        } else if (step != SQLITE_DONE)
            rc = step;
    }
    if (is_damaged) now_.checkpoint_row = 0;
    std::int64_t reached = std::int64_t(now_.checkpoint_row);
    if (!rc && is_damaged) {
        std::int64_t upto = 0, at = 0;
        rc = checked(c.query("SELECT max(upto) FROM object", upto));
        if (!rc) rc = checked(c.query("SELECT max(at) FROM space", at));
        reached = std::max(upto, at);
    }
    if (rc) return meaning(rc);
    now_.next_row = std::uint64_t(std::max(last, reached)) + 1;
    now_.first_row = first ? std::uint64_t(first) : now_.next_row;
    now_.next_part = std::uint64_t(part) + 1;
    if (int failed = read_quarantine()) return meaning(failed);
    return {};
}

/// Returns SQLite's error code; 0: no error.
int store_file::read_quarantine() {
    quarantined_.clear();
    next_mark_ = 1;
    store_statement statement;
    int rc = checked(statement.prepare(connection_->db, "SELECT id, h, type, key FROM quarantine"));
    if (rc) return rc;
    store_statement::use q(statement);
    while ((rc = checked(q.step())) == SQLITE_ROW) {
        quarantined_[q.integer(1) & ~std::int64_t(3)].push_back(
            {q.integer(0), std::uint32_t(q.integer(2)), std::string(q.blob(3))});
        next_mark_ = std::max(next_mark_, q.integer(0) + 1);
    }
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

} // namespace dunlin
