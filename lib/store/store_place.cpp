// Store place: checks whether the path still leads to the open file. Somebody may delete or replace files while the
// node runs. There are three cases:
//
//   - Our file was deleted. It now exists only as long as it is open. So the store writes all its contents to a new
//     file at the path.
//   - Another file is at the path, perhaps a restored backup. The store does not touch that file or its WAL. It moves
//     our WAL to FILE.replaced-wal, because SQLite would replay our WAL over that file.
//   - Our WAL was deleted. The store copies its contents into the database, and starts a new WAL.
//
// Our file also counts as replaced if somebody copies another file over it. The store notices this because our file
// changes only at a checkpoint. Between two checkpoints, its first page and its size must stay the same.
//
// Only real files are checked, because nobody deletes the files of a simulated disk.
#include "../../crdt/type/table.hpp"
#include "../../net/system/platform.hpp"
#include "row_places.hpp"
#include "store_aside.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_indexes.hpp"
#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>
#ifdef __linux__
#include <sys/sysmacros.h>
#endif

namespace dunlin {

void sync_folder_with(std::string const& path) {
    auto folder = std::filesystem::path(path).parent_path().string();
    int fd = ::open(folder.empty() ? "." : folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return;
    platform::sync(fd); // errors are ignored: some file systems cannot sync a folder
    ::close(fd);
}

namespace {

constexpr std::int64_t untimed = -1; // the `changed_ns` of a file whose time must not be read

/// Since Linux 6.13, reading the time of a file makes the next write change its inode. A commit may then need a second
/// write to the disk.
int stat_without_time(char const* path, struct stat& found) {
#ifdef STATX_INO
    constexpr unsigned wanted = STATX_INO | STATX_SIZE;
    struct statx there {};
    if (::statx(AT_FDCWD, path, 0, wanted, &there) == 0 && (there.stx_mask & wanted) == wanted) {
        found.st_dev = makedev(there.stx_dev_major, there.stx_dev_minor);
        found.st_ino = there.stx_ino;
        found.st_size = off_t(there.stx_size);
        return 0;
    }
#endif
    return ::stat(path, &found);
}

store_errc place_error(int error) {
    return error == ENOSPC || error == EDQUOT ? store_errc::disk_full : store_errc::unwritable;
}

} // namespace

/// Says whether `path` leads to the file `known` (here), to no file (nowhere), or to another file (elsewhere). In the
/// first case, it also updates `known`.
store_file::place store_file::find_place(std::string const& path, file_status& known) {
    struct stat found {};
    bool const is_timed = known.changed_ns != untimed;
    if ((is_timed ? ::stat(path.c_str(), &found) : stat_without_time(path.c_str(), found)) != 0) {
        bool gone = known.inode && (errno == ENOENT || errno == ENOTDIR);
        return gone ? place::nowhere : place::here; // after other errors the file is probably still there
    }
    auto const device = std::uint64_t(found.st_dev);
    if (known.inode && (known.device != device || known.inode != found.st_ino)) return place::elsewhere;
    known = {device, found.st_ino, is_timed ? platform::modified_ns(found) : untimed, found.st_size};
    return place::here;
}

/// Remembers the path and the inode of the open file. The path comes from SQLite and is absolute, so the program may
/// change its working directory.
void store_file::note_place() {
    file_status_ = {};
    wal_status_ = {.changed_ns = untimed};
    auto name = options_.vfs.empty() ? sqlite3_db_filename(connection_->db, "main") : nullptr;
    name_ = name ? name : "";
    if (!name_.empty()) {
        find_place(name_, file_status_);
        find_place(name_ + "-wal", wal_status_); // it may be deleted before the first commit
    }
    note_content();
}

/// Returns a hash of the first page. Reads through SQLite's file handle, because opening and closing the file a second
/// time would drop its locks.
std::uint64_t store_file::first_page() const {
    sqlite3_file* file = nullptr;
    std::string page(page_bytes, '\0');
    sqlite3_file_control(connection_->db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
    if (!file || !file->pMethods || file->pMethods->xRead(file, page.data(), int(page.size()), 0))
        return 0; // the file is empty, or cannot be read
    return hash_bytes(page);
}

void store_file::note_content() {
    ++version_;
    struct stat now;
    if (name_.empty() || !connection_ || ::stat(name_.c_str(), &now) != 0) return;
    content_ = {platform::modified_ns(now), now.st_size, first_page()};
}

/// Returns true if another program has written to the file. A new modification time alone does not prove this, because
/// a backup program may have set it. Call find_place() for the file first.
bool store_file::was_written_to() {
    auto before = content_;
    if (file_status_.changed_ns == before.changed_ns && file_status_.size == before.size) return false;
    note_content();
    return content_.size != before.size || content_.first_page != before.first_page;
}

boost::system::error_code store_file::keep_place(bool& wrote_anew) {
    if (name_.empty() || !connection_ || broken_) return {};
    auto file = find_place(name_, file_status_), wal = find_place(name_ + "-wal", wal_status_);
    if (file == place::here && was_written_to()) file = place::elsewhere;
    if (file == place::here && wal == place::here) return {};
    if (file == place::elsewhere && wal == place::here && wal_status_.inode)
        if (std::rename((name_ + "-wal").c_str(), (name_ + ".replaced-wal").c_str()))
            ::unlink((name_ + "-wal").c_str());
    if (file == place::elsewhere || wal == place::elsewhere) return broken_ = store_errc::replaced_file;
    wrote_anew = file == place::nowhere;
    if (wrote_anew) {
        if (auto error = copy_to_name()) return error;
    } else if (!checks_in_whole())
        return store_errc::disk_full;
    return connect_again();
}

/// Copies the database, including the contents of its WAL. The copy gets its real name only when it is complete.
boost::system::error_code store_file::copy_to_name() {
    takes_long = true;
    auto fresh = name_ + ".new";
    std::error_code ignored; // if the folder cannot be created, open() below fails and reports the error
    std::filesystem::create_directories(std::filesystem::path(name_).parent_path(), ignored);
    // An interrupted copy may have left a file with this name.
    ::unlink(fresh.c_str());
    int fd = ::open(fresh.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return place_error(errno);
    ::close(fd);
    store_handle to;
    int rc = to.open(fresh, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
    auto const copy_pages = [&] {
        auto copy = sqlite3_backup_init(to.db, "main", connection_->db, "main");
        if (copy) sqlite3_backup_step(copy, -1);
        return copy ? sqlite3_backup_finish(copy) : sqlite3_errcode(to.db);
    };
    if (!rc) rc = outside_migration(copy_pages);
    sqlite3_close(std::exchange(to.db, nullptr));
    if (rc) {
        ::unlink(fresh.c_str());
        return (rc & 0xFF) == SQLITE_FULL ? store_errc::disk_full : store_errc::unwritable;
    }
    // Delete our old WAL, because SQLite would replay it over the new file.
    if (wal_status_.inode && find_place(name_ + "-wal", wal_status_) == place::here) ::unlink((name_ + "-wal").c_str());
    // Give the copy its name with link(). rename() would replace a file that somebody has put at the path meanwhile.
    bool there = ::link(fresh.c_str(), name_.c_str()) == 0;
    int error = errno;
    if (there || error == EEXIST) ::unlink(fresh.c_str());
    if (!there && error == EEXIST) return broken_ = store_errc::replaced_file;
    // If link() has failed for another reason, the file system may have no hard links. Then use rename() after all.
    if (!there && ::rename(fresh.c_str(), name_.c_str()) != 0) return place_error(errno);
    sync_folder_with(name_);
    return {};
}

/// Opens the file that is at the path now. It has the same contents, so the row numbers and other positions stay valid.
boost::system::error_code store_file::connect_again() {
    auto options = options_;
    auto const now = now_;
    auto const frames = sure_frames_;
    // Close without a checkpoint, because the paths of this connection may now name other files.
    sqlite3_db_config(connection_->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    indexes_.reset();
    places_.reset();
    connection_.reset();
    options.path = name_;
    sure_frames_ = 0;
    if (auto error = open(options)) {
        sure_frames_ = frames;
        return error;
    }
    now_ = now;
    scanned_ = true;
    return {};
}

} // namespace dunlin
