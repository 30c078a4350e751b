// Store aside: confirms that a file is damaged, and moves it aside to another name. The file is never deleted.
#include "store_aside.hpp"
#include "../../net/system/platform.hpp"
#include "ring_format.hpp"
#include "row_places.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_indexes.hpp"
#include "vfs_file.hpp"
#include <algorithm>
#include <cstdio>
#include <fcntl.h>
#include <fstream>
#include <memory>
#include <sys/stat.h>
#include <unistd.h>

namespace dunlin {
namespace {

bool exists(sqlite3_vfs* vfs, std::string const& path) {
    if (!vfs) {
        struct stat there;
        return ::stat(path.c_str(), &there) == 0;
    }
    int is = 0;
    return vfs->xAccess(vfs, path.c_str(), SQLITE_ACCESS_READWRITE, &is) || is;
}

/// Returns true on success, and also if `from` does not exist. A simulated disk cannot rename, so the file is copied.
bool move(sqlite3_vfs* vfs, std::string const& from, std::string const& to) {
    if (!exists(vfs, from)) return true;
    if (!vfs) return ::rename(from.c_str(), to.c_str()) == 0;
    {
        vfs_file in(vfs, from, SQLITE_OPEN_READONLY), out(vfs, to, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
        if (!in || !out || !in.copy_to(out)) return false;
    }
    return !vfs->xDelete(vfs, from.c_str(), 1);
}

sqlite3_vfs* vfs_of(store_options const& options) {
    return options.vfs.empty() ? nullptr : sqlite3_vfs_find(options.vfs.c_str());
}

std::string aside_name(store_options const& options, char const* why, int n) {
    return options.path + "." + why + "-" + std::to_string(n);
}

/// The name of the WAL while the file is being moved to `to`. As long as the WAL has this name, the file must not be
/// opened.
std::string on_its_way(std::string const& to) { return to + "-wal.moving"; }

/// Checks one table, or with "1" the whole file. quick_check is not enough. It misses an index that differs from its
/// table, which makes the same write fail again.
int check_integrity(store_connection& c, std::string const& what) {
    store_statement check;
    if (int const rc = check.prepare(c.db, ("PRAGMA integrity_check(" + what + ")").c_str())) return rc;
    store_statement::use q(check);
    int const rc = q.step();
    return rc != SQLITE_ROW ? rc : q.blob(0) == "ok" ? SQLITE_OK : SQLITE_CORRUPT;
}

} // namespace

bool write_note(store_options const& file, std::string const& name, std::string const& text) {
    if (!erase_note(file, name)) return false;
    auto path = file.path + "." + name;
    if (auto vfs = vfs_of(file)) {
        // The first sync of a journal also syncs the folder.
        vfs_file out(vfs, path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_MAIN_JOURNAL);
        return out && out.write(text);
    }
    int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return false;
    bool written = ::write(fd, text.data(), text.size()) == ssize_t(text.size()) && platform::sync(fd) == 0;
    written = ::close(fd) == 0 && written;
    sync_folder_with(path);
    return written;
}

std::optional<std::string> read_note(store_options const& file, std::string const& name) {
    // A note has at most the names of all spaces. Of a larger file, only the beginning is read.
    constexpr std::size_t note_bytes_max = 4 << 20;
    auto vfs = vfs_of(file);
    auto path = file.path + "." + name;
    std::string text;
    if (!exists(vfs, path)) return text;
    if (vfs) {
        vfs_file in(vfs, path, SQLITE_OPEN_READONLY);
        if (in) text.resize(std::min(in.size(), note_bytes_max));
        return in && in.read(text) ? std::optional(text) : std::nullopt;
    }
    std::ifstream in(path, std::ios::binary);
    text.resize(note_bytes_max);
    in.read(text.data(), std::streamsize(text.size()));
    text.resize(std::size_t(in.gcount()));
    return in.is_open() && !in.bad() ? std::optional(text) : std::nullopt;
}

bool erase_note(store_options const& file, std::string const& name) {
    auto vfs = vfs_of(file);
    auto path = file.path + "." + name;
    if (!exists(vfs, path)) return true;
    if (vfs) return !vfs->xDelete(vfs, path.c_str(), 1);
    if (::unlink(path.c_str()) != 0) return false;
    sync_folder_with(path);
    return true;
}

/// Moves the WAL first, because otherwise SQLite could replay it into a new database. A database without its WAL lacks
/// the last commits, but looks undamaged. So if the move is interrupted, put_back() finds the WAL under its temporary
/// name, and moves both files back.
boost::system::error_code store_file::move_aside(store_options const& options, std::string& moved_to, char const* why) {
    auto vfs = vfs_of(options);
    for (int n = 1; n < 1000; ++n) {
        auto to = aside_name(options, why, n), wal = on_its_way(to);
        if (exists(vfs, to) || exists(vfs, to + "-wal") || exists(vfs, wal)) continue;
        if (!move(vfs, options.path + "-wal", wal) || !move(vfs, options.path, to) || !move(vfs, wal, to + "-wal"))
            return store_errc::unwritable;
        move(vfs, ring_path(options.vfs, options.path), to + ring_suffix); // a new file would ignore it anyway
        moved_to = to;
        return {};
    }
    return store_errc::unwritable;
}

boost::system::error_code store_file::put_back(store_options const& options) {
    // Moved files are numbered. The search ends at the first unused number, but not before 16, because somebody may
    // have deleted some of the files.
    constexpr int looked_at_least = 16;
    auto vfs = vfs_of(options);
    for (auto why : {"damaged", "removed", "outdated", "before-repair"})
        for (int n = 1; n < 1000; ++n) {
            auto to = aside_name(options, why, n), wal = on_its_way(to);
            if (!exists(vfs, wal)) {
                if (n >= looked_at_least && !exists(vfs, to)) break;
                continue;
            }
            // The data file has a WAL already, so `wal` must not be moved back. Either `wal` is an unfinished copy, or
            // the file was opened since the move, by a release that did not put it back.
            if (exists(vfs, options.path + "-wal")) {
                if (!move(vfs, wal, to + "-wal")) return store_errc::unwritable;
                continue;
            }
            if (!exists(vfs, options.path) && !move(vfs, to, options.path)) return store_errc::unwritable;
            if (!move(vfs, wal, options.path + "-wal")) return store_errc::unwritable;
        }
    return {};
}

/// Indexes and places can be built again, so their damage is no reason to give up the objects.
bool store_file::lose_damaged_indexes() {
    auto& c = *connection_;
    std::string const of_indexes = " FROM sqlite_master WHERE name GLOB 'index_*' OR name = 'place';";
    if (std::int64_t count = 0; c.query(("SELECT count(*)" + of_indexes).c_str(), count) || !count) return false;
    for (auto const* table : {"log", "object", "part", "space", "name", "meta", "quarantine"})
        if (check_integrity(c, table)) return false;
    c.log_frames = 0;
    // This takes the tables out of the file without reading their pages.
    int const rc = c.run(("PRAGMA writable_schema = ON; DELETE" + of_indexes +
                          "PRAGMA writable_schema = RESET; PRAGMA temp_store = FILE; VACUUM")
                             .c_str());
    if (c.log_frames) sure_frames_ = c.log_frames;
    return !rc && !check_integrity(c, "1");
}

/// Returns false if the places are still damaged.
bool store_file::mend_places() {
    if (int const rc = open_places(); rc != SQLITE_CORRUPT || broken_) return rc == SQLITE_OK;
    places_ = std::make_unique<row_places>(*this);
    begin(now_ms_);
    places_->rebuild();
    has_lost_indexes_ = true;
    return commit().outcome == commit_outcome::ok;
}

boost::system::error_code store_file::look_again(store_options const& options) {
    if (auto error = connect(options)) return error;
    int const rc = check_integrity(*connection_, "1");
    bool const damaged = (rc & 0xFF) == SQLITE_CORRUPT || (rc & 0xFF) == SQLITE_NOTADB;
    has_lost_indexes_ = damaged && lose_damaged_indexes();
    bool const is_sound = rc == SQLITE_OK || has_lost_indexes_;
    if (auto error = is_sound ? prepare() : boost::system::error_code()) return give_up_opening(error);
    bool const whole = is_sound && mend_places();
    // Mark the file as broken even if it is intact, so that closing it writes nothing.
    broken_ = damaged && !is_sound ? store_errc::damaged_file : store_errc::reopen_needed;
    auto error = whole ? boost::system::error_code() : broken_;
    return error;
}

} // namespace dunlin
