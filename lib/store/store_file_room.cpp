// Store file room: measures the file and the free room of its disk.
#include "store_connection.hpp"
#include "store_file.hpp"
#include <filesystem>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

namespace dunlin {

namespace {
/// Some file systems report no size.
std::uint64_t free_bytes_at(std::string const& path) {
    struct statvfs disk {};
    if (::statvfs(path.c_str(), &disk) != 0 || !disk.f_blocks) return disk_reserve::no_limit;
    return std::uint64_t(disk.f_bavail) * disk.f_frsize;
}

bool share_a_disk(std::string const& a, std::string const& b) {
    struct stat of_a {};
    struct stat of_b {};
    return ::stat(a.c_str(), &of_a) == 0 && ::stat(b.c_str(), &of_b) == 0 && of_a.st_dev == of_b.st_dev;
}

std::string sqlite_temporary_folder(sqlite3* db) {
    char* name = nullptr;
    sqlite3_file_control(db, "main", SQLITE_FCNTL_TEMPFILENAME, static_cast<void*>(&name));
    std::unique_ptr<char, void (*)(void*)> const owned(name, sqlite3_free);
    return name ? std::filesystem::path(name).parent_path().string() : std::string();
}

std::uint64_t size_of_sqlite_file(sqlite3* db, int which) {
    sqlite3_file* file = nullptr;
    sqlite3_int64 size = 0;
    sqlite3_file_control(db, "main", which, static_cast<void*>(&file));
    return file && file->pMethods && file->pMethods->xFileSize(file, &size) == SQLITE_OK ? std::uint64_t(size) : 0;
}

std::string lack_of_room(std::uint64_t needed, std::uint64_t has, std::string const& where) {
    if (needed <= has) return {};
    return "it needs " + std::to_string((needed >> 20) + 1) + " MiB of free room " + where + ", and has " +
           std::to_string(has >> 20) + " MiB";
}
} // namespace

std::uint64_t store_file::bytes() const {
    if (!connection_) return 0;
    auto wal = wal_status_; // SQLite would also read its time, which slows down the next commit
    bool const is_found = has_place() && wal.inode && find_place(name_ + "-wal", wal) == place::here;
    return size_of_sqlite_file(connection_->db, SQLITE_FCNTL_FILE_POINTER) +
           (is_found ? std::uint64_t(wal.size) : size_of_sqlite_file(connection_->db, SQLITE_FCNTL_JOURNAL_POINTER));
}

std::uint64_t store_file::free_bytes() const {
    if (has_place()) return free_bytes_at(name_);
    auto simulated = disk_reserve::no_limit;
    sqlite3_file_control(connection_->db, "main", fcntl_free_bytes, &simulated);
    return std::min(simulated, disk_reserve::no_limit);
}

std::optional<disk_usage> store_file::usage_with(std::uint64_t free) {
    store_statement::use all(connection_->all_pages), unused(connection_->free_pages);
    if (step(all) != SQLITE_ROW || step(unused) != SQLITE_ROW) return std::nullopt;
    return disk_usage{free, size_of_sqlite_file(connection_->db, SQLITE_FCNTL_FILE_POINTER),
                      size_of_sqlite_file(connection_->db, SQLITE_FCNTL_JOURNAL_POINTER),
                      std::uint64_t(all.integer(0)) * page_bytes,
                      std::uint64_t(all.integer(0) - unused.integer(0)) * page_bytes};
}

std::uint64_t store_file::room() const {
    auto free = free_bytes();
    if (rlimit limit{}; has_place() && ::getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
        free = std::min<std::uint64_t>(free, limit.rlim_cur - std::min<std::uint64_t>(limit.rlim_cur, bytes()));
    return free;
}

void store_file::measure(std::uint64_t queued_bytes) {
    if (!connection_ || broken_) return;
    auto const free = room();
    reserve_.measured(free < disk_reserve::plenty ? usage_with(free) : std::nullopt, queued_bytes);
}

/// Lets the running transaction fail if it takes too much room.
void store_file::spare_reserve() {
    if (!reserve_.applies() || failed_) return;
    if (auto const now = usage_with(0); now && !reserve_.allows(now->pages, now->used)) checked(SQLITE_FULL);
}

/// VACUUM copies the database to a temporary file, and from there into the WAL.
std::string store_file::room_lacking_for_scrub() {
    auto const now = usage_with(free_bytes());
    if (!now) return {};
    auto const staying = now->used - std::min(now->used, room_of_log());
    auto const copy = staying + staying / 64;
    auto const folder = has_place() ? sqlite_temporary_folder(connection_->db) : std::string();
    auto const beside = now->capacity() - std::min(now->capacity(), now->pages);
    bool const is_one_disk = !has_place() || share_a_disk(folder, name_);
    auto const lack = lack_of_room(is_one_disk ? 2 * copy : copy, beside, "beside its data file");
    if (!lack.empty()) return is_one_disk ? lack + " (half is enough if SQLITE_TMPDIR is on another disk)" : lack;
    return is_one_disk ? lack : lack_of_room(copy, free_bytes_at(folder), "in " + folder + " (SQLITE_TMPDIR)");
}

} // namespace dunlin
