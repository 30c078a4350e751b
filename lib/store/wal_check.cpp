#include "wal_check.hpp"
#include "../../crdt/bytes/codec.hpp"
#include "../../crdt/type/table.hpp"
#include "../../net/system/platform.hpp"
#include <boost/endian/conversion.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <string>
#include <unistd.h>
#include <utility>

namespace dunlin {
namespace {

constexpr std::uint64_t none = ~std::uint64_t(0);

std::uint32_t little_endian(char const* p) {
    std::uint32_t n;
    std::memcpy(&n, p, 4);
    return boost::endian::little_to_native(n);
}
std::uint32_t big_endian(char const* p) { return boost::endian::endian_reverse(little_endian(p)); }

bool read_all(sqlite3_file* from, std::string& to, std::uint64_t at) {
    return from->pMethods->xRead(from, to.data(), int(to.size()), std::int64_t(at)) == SQLITE_OK;
}

class wal {
    static constexpr std::size_t header_bytes = 32, frame_header_bytes = 24;
    static constexpr std::uint32_t magic = 0x377f0682; // the last bit gives the byte order for the checksums

    sqlite3_file* file_;
    std::string header_ = std::string(header_bytes, 0), frame_;
    std::string sum_before_; // the stored checksum of all frames before the current frame

    void add(std::uint32_t (&sum)[2], bytes_view bytes) const {
        bool const is_big_endian = big_endian(&header_[0]) & 1;
        for (std::size_t k = 0; k + 8 <= bytes.size(); k += 8) {
            auto x = little_endian(bytes.data() + k), y = little_endian(bytes.data() + k + 4);
            sum[0] += (is_big_endian ? boost::endian::endian_reverse(x) : x) + sum[1];
            sum[1] += (is_big_endian ? boost::endian::endian_reverse(y) : y) + sum[0];
        }
    }
    static bool is(std::uint32_t const (&sum)[2], char const* stored) {
        return sum[0] == big_endian(stored) && sum[1] == big_endian(stored + 4);
    }

public:
    explicit wal(sqlite3_file* file) : file_(file) {}

    /// Reads the header of the WAL, to start at the first frame. Returns false if there is no valid header.
    bool begin() {
        if (!file_ || !file_->pMethods || !read_all(file_, header_, 0)) return false;
        auto page_bytes = big_endian(&header_[8]);
        if ((big_endian(&header_[0]) & ~1u) != magic || page_bytes < 512 || page_bytes > 65536) return false;
        frame_.resize(frame_header_bytes + page_bytes);
        sum_before_ = header_.substr(24, 8);
        std::uint32_t sum[2] = {};
        add(sum, bytes_view(header_).substr(0, 24));
        return is(sum, sum_before_.data());
    }
    /// Reads frame `n`. Call it for each frame in order. Returns false after the last frame.
    bool read(std::uint64_t n) {
        if (n) sum_before_ = frame_.substr(16, 8);
        return load(n, frame_);
    }
    bool load(std::uint64_t n, std::string& to) const {
        to.resize(frame_.size());
        return read_all(file_, to, header_bytes + n * frame_.size());
    }
    /// Returns false if the current frame is damaged, or was left by an earlier use of the WAL.
    bool is_whole() const {
        if (bytes_view(frame_).substr(8, 8) != bytes_view(header_).substr(16, 8)) return false;
        std::uint32_t sum[2] = {big_endian(&sum_before_[0]), big_endian(&sum_before_[4])};
        add(sum, bytes_view(frame_).substr(0, 8));
        add(sum, content_of(frame_));
        return is(sum, &frame_[16]);
    }
    /// The size of the database, if the frame ends a commit.
    std::uint32_t pages_after() const { return big_endian(&frame_[4]); }
    bool ends_commit() const { return pages_after() != 0; }
    std::uint64_t offset_of_content(std::uint64_t n) const {
        return header_bytes + n * frame_.size() + frame_header_bytes;
    }
    std::uint32_t page() const { return big_endian(&frame_[0]); }
    bytes_view content() const { return content_of(frame_); }
    static bytes_view content_of(std::string const& frame) { return bytes_view(frame).substr(frame_header_bytes); }
};

sqlite3_file* file_of(sqlite3* database, int which) {
    sqlite3_file* file = nullptr;
    return sqlite3_file_control(database, "main", which, &file) == SQLITE_OK ? file : nullptr;
}

/// Returns how many frames belong to complete commits before the first damaged frame.
std::uint64_t sound_frames(wal& log) {
    std::uint64_t sound = 0;
    if (!log.begin()) return 0;
    for (std::uint64_t n = 0; log.read(n) && log.is_whole(); ++n)
        if (log.ends_commit()) sound = n + 1;
    return sound;
}

/// Looks for a damaged frame in a commit that was already synced. A power cut damages only the last commit, so a
/// damaged frame was synced if a later commit has a valid frame. If there is such damage, returns how many frames
/// SQLite replays: those of all complete commits before the first damaged frame. Otherwise returns `none`.
std::uint64_t frames_before_rot(wal& log) {
    std::uint64_t sound = 0;
    bool is_sound = log.begin(), has_later_commit = false;
    for (std::uint64_t n = 0; log.read(n); ++n) {
        bool is_whole = log.is_whole();
        is_sound = is_sound && is_whole;
        if (is_sound && log.ends_commit()) sound = n + 1;
        if (is_sound || !is_whole) continue;
        if (has_later_commit) return sound;
        has_later_commit = log.ends_commit();
    }
    return none;
}

} // namespace

int drop_cached_wal(sqlite3* database) {
    int rc = sqlite3_file_control(database, "main", fcntl_drop_cached_wal, nullptr);
    if (rc != SQLITE_NOTFOUND) return rc;
    // SQLite holds no lock on the WAL, so closing this descriptor releases none.
    int fd = ::open(sqlite3_filename_wal(sqlite3_db_filename(database, "main")), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return SQLITE_OK; // there is no WAL, or SQLite will fail to open it too
    bool failed = platform::sync(fd) != 0 && errno != EINVAL && errno != EROFS;
    platform::drop_cached_pages(fd);
    ::close(fd);
    return failed ? SQLITE_IOERR_FSYNC : SQLITE_OK;
}

bool mixes_pages(sqlite3* database) {
    auto data = file_of(database, SQLITE_FCNTL_FILE_POINTER);
    wal log(file_of(database, SQLITE_FCNTL_JOURNAL_POINTER));
    if (!data || !log.begin()) return false;
    auto const sound = frames_before_rot(log);
    if (sound == none || !log.begin()) return false;
    boost::unordered_flat_map<std::uint32_t, std::uint64_t> last; // the last frame of each page
    std::string copied, before;
    for (std::uint64_t n = 0; log.read(n); ++n) {
        if (!log.is_whole() || !log.page()) continue;
        auto [it, is_first] = last.try_emplace(log.page(), n);
        auto const earlier = std::exchange(it->second, n);
        if (n < sound || is_first) continue;
        copied.resize(log.content().size());
        if (!read_all(data, copied, std::uint64_t(log.page() - 1) * copied.size()) || copied != log.content()) continue;
        // Commits also write pages that they do not change. So a match proves that a checkpoint copied this frame only
        // if the previous frame of the page was different.
        if (log.load(earlier, before) && wal::content_of(before) != copied) return true;
    }
    return false;
}

bool add_wal(sqlite3* database, std::uint64_t frames, store_snapshot& to) {
    wal log(file_of(database, SQLITE_FCNTL_JOURNAL_POINTER));
    if (!frames) frames = sound_frames(log);
    if (!frames || !log.begin()) return false;
    for (std::uint64_t n = 0; n < frames; ++n) {
        if (!log.read(n) || !log.is_whole()) return false;
        std::uint64_t const size = log.content().size();
        to.in_wal[(log.page() - 1) * size] = {log.offset_of_content(n), hash_bytes(log.content())};
        to.bytes = log.pages_after() * size;
    }
    return log.ends_commit();
}

int check_replay(sqlite3* database) {
    wal log(file_of(database, SQLITE_FCNTL_JOURNAL_POINTER));
    auto const sound = sound_frames(log);
    if (!sound) return SQLITE_OK;
    int frames = 0;
    int rc = sqlite3_wal_checkpoint_v2(database, "main", SQLITE_CHECKPOINT_PASSIVE, &frames, nullptr);
    return rc == SQLITE_OK && std::cmp_less(frames, sound) ? SQLITE_IOERR_DATA : rc;
}

} // namespace dunlin
