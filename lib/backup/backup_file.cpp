#include "backup_file.hpp"
#include "../../net/explain.hpp"
#include "../error.hpp"
#include "../store/store_aside.hpp"
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace dunlin {

namespace {
constexpr bytes_view backup_magic = "dunlin-backup-1\n";

[[noreturn]] void fail_backup(std::string const& path, std::string const& problem) {
    throw boost::system::system_error(node_errc::backup_failed, "'" + printable(path) + "' " + problem);
}

[[noreturn]] void fail_to_write(std::string const& path, int error) {
    fail_backup(path, "cannot be written: " + std::generic_category().message(error) +
                          "; check its folder, and the free space there");
}

/// Returns fewer bytes at the end of the file.
std::string next_bytes(std::istream& in, std::size_t size) {
    std::string bytes(size, '\0');
    in.read(bytes.data(), std::streamsize(size));
    bytes.resize(std::size_t(in.gcount()));
    return bytes;
}
} // namespace

backup_writer::backup_writer(std::string path, backup_head const& head)
    : path_(std::move(path)), partial_(path_ + ".partial"), missing_(head.bytes) {
    std::error_code ignored;
    if (path_.empty() ||
        (std::filesystem::exists(std::filesystem::symlink_status(path_, ignored)) && !is_backup(path_)))
        fail_backup(path_, "exists and is no backup, so it was not touched; name another file");
    int const opened = ::open(partial_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
    if (opened < 0) fail_to_write(path_, errno);
    if (::flock(opened, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        ::close(opened);
        fail_backup(path_, "is being written by another backup; wait for that one");
    }
    // A backup that was killed may have left the file.
    if (::fchmod(opened, 0600) != 0 || ::ftruncate(opened, 0) != 0) {
        int const error = errno;
        ::close(opened);
        fail_to_write(path_, error);
    }
    file_ = opened;
    encoder out;
    out.raw(backup_magic);
    out.u64(head.bytes);
    out.u64(std::uint64_t(head.made.count()));
    head_ = out.take();
}

backup_writer::~backup_writer() {
    if (file_ < 0) return;
    ::unlink(partial_.c_str());
    ::close(file_);
}

void backup_writer::write(bytes_view bytes) {
    while (!bytes.empty()) {
        auto const written = ::write(file_, bytes.data(), bytes.size());
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) fail_to_write(path_, errno);
        bytes.remove_prefix(std::size_t(written));
    }
}

/// It syncs often, because one long sync at the end could hold up the commits of a node on the same disk.
void backup_writer::add(bytes_view bytes) {
    constexpr std::uint64_t unsynced_max = 2 << 20;
    if (bytes.size() > missing_) fail_backup(path_, "got more bytes than the node had announced; try again");
    missing_ -= bytes.size();
    auto const head = std::exchange(head_, {});
    for (auto const part : {bytes_view(head), bytes}) {
        sum_.update(part);
        write(part);
    }
    if ((unsynced_ += bytes.size()) < unsynced_max) return;
    unsynced_ = 0;
    if (::fsync(file_) != 0) fail_to_write(path_, errno);
}

void backup_writer::finish() {
    if (missing_) fail_backup(path_, "got fewer bytes than the node had announced; try again");
    auto const sum = sum_.finish();
    write(view_of(sum));
    if (::fsync(file_) != 0 || ::rename(partial_.c_str(), path_.c_str()) != 0) fail_to_write(path_, errno);
    ::close(std::exchange(file_, -1));
    sync_folder_with(path_);
}

bool is_backup(std::string const& path) {
    // Closing a data file would drop the locks that a node of this process has on it. Only a backup has this size.
    constexpr std::uintmax_t page_bytes = 4096;
    std::error_code failed;
    auto const size = std::filesystem::file_size(path, failed);
    if (failed || size % page_bytes == 0) return false;
    std::ifstream in(path, std::ios::binary);
    return next_bytes(in, backup_magic.size()) == backup_magic;
}

backup_head read_backup(std::string const& path, std::function<void(bytes_view, backup_head const&)> const& take) {
    constexpr std::uint64_t piece_bytes = 1 << 20;
    std::ifstream in(path, std::ios::binary);
    if (!in) fail_backup(path, "cannot be read" + path_problem(path, file_use::read));
    auto const first = next_bytes(in, backup_magic.size() + 16);
    if (!first.starts_with(backup_magic)) fail_backup(path, "is no backup; make one with `dunlin backup`");
    decoder numbers(bytes_view(first).substr(backup_magic.size()));
    backup_head head;
    head.bytes = numbers.u64();
    head.made = std::chrono::milliseconds(numbers.u64());
    hasher<32> sum;
    sum.update(first);
    for (auto left = head.bytes; left && in;) {
        auto const piece = next_bytes(in, std::min(left, piece_bytes));
        sum.update(piece);
        left -= piece.size();
        take(piece, head);
    }
    auto const right = sum.finish();
    auto const stored = next_bytes(in, right.size() + 1);
    if (stored.size() < right.size()) fail_backup(path, "is not complete; use another backup");
    if (stored != view_of(right)) fail_backup(path, "is damaged: its checksum is wrong; use another backup");
    return head;
}

} // namespace dunlin
