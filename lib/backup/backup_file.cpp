#include "backup_file.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/platform.hpp"
#include "../error.hpp"
#include "../space/core/members/roster.hpp"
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
constexpr bytes_view backup_magic = "dunlin-backup-1\n", sharded_magic = "dunlin-backup-2\n";
constexpr std::uint64_t database_page_bytes = 4096;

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

/// With the zeros, each part is one byte longer than some number of pages. is_backup() relies on that.
std::string head_bytes(backup_head const& head) {
    constexpr std::uint64_t rest_of_part = 16 + 3 * 8 + 32;
    encoder out;
    out.raw(head.sharded.empty() ? backup_magic : sharded_magic);
    out.u64(head.bytes);
    out.u64(std::uint64_t(head.made.count()));
    if (head.sharded.empty()) return out.take();
    auto shards = contents_bytes(head.sharded);
    while ((shards.size() + rest_of_part) % database_page_bytes != 1) shards += '\0';
    out.u64(shards.size());
    out.raw(shards);
    return out.take();
}

backup_head read_head(std::string const& path, std::istream& in, hasher<32>& sum, bool is_first) {
    constexpr std::uint64_t shards_bytes_max = 16 << 20;
    auto const next = [&](std::size_t size) {
        auto bytes = next_bytes(in, size);
        return sum.update(bytes), bytes;
    };
    auto const magic = next(backup_magic.size());
    if (is_first && (magic.starts_with("\x1f\x8b") || magic.starts_with("\x28\xb5\x2f\xfd")))
        fail_backup(path, "is no backup as it is; unpack it first, with gzip or zstd");
    if (magic != sharded_magic && (magic != backup_magic || !is_first))
        fail_backup(path, is_first ? "is no backup; make one with `dunlin backup`" : "is damaged; use another backup");
    backup_head head;
    head.bytes = decoder(next(8)).u64();
    head.made = std::chrono::milliseconds(decoder(next(8)).u64());
    if (magic == backup_magic) return head;
    auto found = read_contents(next(std::min(decoder(next(8)).u64(), shards_bytes_max)));
    if (!found || found->empty()) fail_backup(path, "is damaged or not complete; use another backup");
    head.sharded = std::move(*found);
    return head;
}
} // namespace

std::string contents_bytes(backup_contents const& all) {
    encoder out;
    out.u(all.size());
    for (auto const& [name, shards] : all) {
        out.bytes(name);
        out.u(shards.count);
        out.u(shards.whole.size());
        for (auto const k : shards.whole) out.u(k);
    }
    return out.take();
}

std::optional<backup_contents> read_contents(bytes_view bytes) {
    constexpr std::uint64_t shards_max = 4096;
    decoder in(bytes);
    backup_contents all;
    for (auto n = in.count(3); n && in.ok(); --n) {
        auto& shards = all[std::string(in.bytes())];
        auto const count = in.u();
        if (!count || count > shards_max || shards.count) return std::nullopt;
        shards.count = std::uint32_t(count);
        for (auto m = in.count(1); m && in.ok(); --m)
            if (auto const k = in.u(); k >= count || !shards.whole.insert(std::uint32_t(k)).second) in.fail();
    }
    return in.ok() ? std::optional(std::move(all)) : std::nullopt;
}

backup_writer::backup_writer(std::string path, backup_head const& head)
    : path_(std::move(path)), partial_(path_ + ".partial"), folder_(partial_ + ".d"), missing_(head.bytes) {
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
    head_ = head_bytes(head);
}

backup_writer::~backup_writer() {
    if (file_ < 0) return;
    delete_copy();
    ::unlink(partial_.c_str());
    ::close(file_);
}

void backup_writer::delete_copy() {
    if (copy_ >= 0) ::close(std::exchange(copy_, -1));
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
}

void backup_writer::begin_copy() {
    delete_copy();
    if (::mkdir(folder_.c_str(), 0700) != 0) fail_to_write(path_, errno);
    copy_ = ::open(copy().c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (copy_ < 0) fail_to_write(path_, errno);
}

void backup_writer::write(int file, bytes_view bytes) {
    while (!bytes.empty()) {
        auto const written = ::write(file, bytes.data(), bytes.size());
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
        write(file_, part);
    }
    if (!head.empty()) begin_copy();
    write(copy_, bytes);
    if ((unsynced_ += bytes.size()) < unsynced_max) return;
    unsynced_ = 0;
    if (platform::sync(file_) != 0 || platform::sync(copy_) != 0) fail_to_write(path_, errno);
}

database_report backup_writer::end_part(std::function<void()> const& pulse) {
    if (missing_) fail_backup(path_, "got fewer bytes than the node had announced; try again");
    auto const sum = sum_.finish();
    write(file_, view_of(sum));
    if (::close(std::exchange(copy_, -1)) != 0) fail_to_write(path_, errno);
    auto report = check_database(copy(), pulse);
    if (!report.damage.empty())
        fail_backup(path_, "was not written, because the node's data file is damaged (" + report.damage +
                               "); ask another member");
    return report;
}

void backup_writer::begin_next_part(backup_head const& head) {
    sum_ = hasher<32>();
    head_ = head_bytes(head);
    missing_ = head.bytes;
}

/// Returns its new name, or nothing if it may be replaced.
static std::string keep_backup_from_before(std::string const& path, std::chrono::seconds time) {
    if (!is_backup(path)) return {};
    std::ifstream in(path, std::ios::binary);
    next_bytes(in, backup_magic.size() + 8);
    std::chrono::milliseconds const made(decoder(next_bytes(in, 8)).u64());
    if (made >= time) return {};
    auto kept = path + ".of-earlier-cluster-" + std::to_string(made.count() / 1000);
    // With a link, there is a backup under the usual name at each moment.
    if (::link(path.c_str(), kept.c_str()) != 0 && ::rename(path.c_str(), kept.c_str()) != 0)
        fail_to_write(kept, errno);
    return kept;
}

std::string backup_writer::finish(std::uint64_t cluster_identity) {
    delete_copy();
    auto const kept = cluster_identity ? keep_backup_from_before(path_, time_of_identity(cluster_identity)) : "";
    if (platform::sync(file_) != 0 || ::rename(partial_.c_str(), path_.c_str()) != 0) fail_to_write(path_, errno);
    ::close(std::exchange(file_, -1));
    sync_folder_with(path_);
    if (kept.empty()) return {};
    return "the last backup is older than this cluster, which may have begun empty after a loss; it was kept as '" +
           printable(kept) + "'";
}

bool is_backup(std::string const& path) {
    // Closing a data file would drop the locks that a node of this process has on it. Only a backup has this size.
    std::error_code failed;
    auto const size = std::filesystem::file_size(path, failed);
    if (failed || size % database_page_bytes == 0) return false;
    std::ifstream in(path, std::ios::binary);
    auto const magic = next_bytes(in, backup_magic.size());
    return magic == backup_magic || magic == sharded_magic;
}

backup_head read_backup(std::string const& path, std::function<void(bytes_view, backup_head const&)> const& take,
                        std::function<bool(backup_head const&)> const& ended) {
    constexpr std::uint64_t piece_bytes = 1 << 20;
    std::ifstream in(path, std::ios::binary);
    if (!in) fail_backup(path, "cannot be read" + path_problem(path, file_use::read));
    for (std::optional<backup_head> first;;) {
        hasher<32> sum;
        auto const head = read_head(path, in, sum, !first);
        if (!first) first = head;
        for (auto left = head.bytes; left && in;) {
            auto const piece = next_bytes(in, std::min(left, piece_bytes));
            sum.update(piece);
            left -= piece.size();
            take(piece, head);
        }
        auto const right = sum.finish();
        auto const stored = next_bytes(in, right.size());
        if (stored.size() < right.size()) fail_backup(path, "is not complete; use another backup");
        bool const goes_on = in.peek() != std::char_traits<char>::eof();
        if (stored != view_of(right) || (goes_on && head.sharded.empty()))
            fail_backup(path, "is damaged: its checksum is wrong; use another backup");
        if (!ended || !ended(head) || !goes_on) return *first;
    }
}

} // namespace dunlin
