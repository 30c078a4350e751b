#include "mapped_file.hpp"
#include "../../net/system/parent_only.hpp"
#include "../../net/system/platform.hpp"
#include "vfs_file.hpp"
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <optional>
#include <sys/mman.h>
#include <unistd.h>

namespace dunlin {

namespace {
bytes_view bytes_of_word(std::uint64_t const& value) { return {reinterpret_cast<char const*>(&value), sizeof value}; }

class real_mapping final : public mapped_file {
    std::string const path_;
    struct stat const identity_;
    char* const base_;
    int const descriptor_; // for pwrite(); -1 if writes go through the mapping
    std::optional<parent_only> closer_;

    std::uint64_t* word(std::uint64_t at) const { return reinterpret_cast<std::uint64_t*>(base_ + at); }

public:
    real_mapping(std::string path, struct stat const& identity, void* base, int descriptor)
        : path_(std::move(path)), identity_(identity), base_(static_cast<char*>(base)), descriptor_(descriptor) {
        if (descriptor >= 0) closer_.emplace([descriptor] { ::close(descriptor); });
    }
    ~real_mapping() override {
        closer_.reset();
        ::munmap(base_, size());
        if (descriptor_ >= 0) ::close(descriptor_);
    }
    real_mapping(real_mapping const&) = delete;
    real_mapping& operator=(real_mapping const&) = delete;

    std::uint64_t size() const override { return std::uint64_t(identity_.st_size); }
    place find() const override {
        struct stat now {};
        if (::stat(path_.c_str(), &now) != 0) return errno == ENOENT || errno == ENOTDIR ? place::nowhere : place::here;
        return now.st_dev == identity_.st_dev && now.st_ino == identity_.st_ino ? place::here : place::elsewhere;
    }
    void read(std::uint64_t at, std::span<char> into) const override {
        std::memcpy(into.data(), base_ + at, into.size());
    }
    std::uint64_t load(std::uint64_t at) const override { return __atomic_load_n(word(at), __ATOMIC_ACQUIRE); }
    bool write(std::uint64_t at, bytes_view bytes) override {
        if (descriptor_ >= 0) return ::pwrite(descriptor_, bytes.data(), bytes.size(), off_t(at)) == std::ssize(bytes);
        std::memcpy(base_ + at, bytes.data(), bytes.size());
        return true;
    }
    bool store(std::uint64_t at, std::uint64_t value) override {
        if (descriptor_ >= 0) return write(at, bytes_of_word(value));
        __atomic_store_n(word(at), value, __ATOMIC_RELEASE);
        return true;
    }
    /// Pages that hold only zeros are left alone, because they may be holes.
    bool clear(std::uint64_t at, std::uint64_t bytes) override {
        std::string const zeros(4096, '\0');
        for (auto const end = at + bytes; at < end; at += zeros.size()) {
            auto const piece = bytes_view(zeros).substr(0, end - at);
            if (bytes_view(base_ + at, piece.size()) != piece && !write(at, piece)) return false;
        }
        return true;
    }
    bool sync(std::uint64_t bytes) override {
        return (descriptor_ >= 0 ? platform::sync(descriptor_) : ::msync(base_, bytes, MS_SYNC)) == 0;
    }
};

/// It grows as it is written, so that a simulation need not copy megabytes of zeros.
class simulated_mapping final : public mapped_file {
    std::string const path_;
    vfs_file file_;

    bool access(mapped_access what) const {
        return file_.get()->pMethods->xFileControl(file_.get(), fcntl_mapped, &what) == SQLITE_OK;
    }

public:
    simulated_mapping(sqlite3_vfs* disk, std::string path, int flags)
        : path_(std::move(path)), file_(disk, path_, flags) {}
    bool is_open() const { return bool(file_); }

    std::uint64_t size() const override { return UINT32_MAX; }
    place find() const override { return place::here; }
    void read(std::uint64_t at, std::span<char> into) const override {
        std::ranges::fill(into, '\0');
        access({.at = at, .bytes = into.size(), .into = into.data()});
    }
    std::uint64_t load(std::uint64_t at) const override {
        std::uint64_t value = 0;
        read(at, {reinterpret_cast<char*>(&value), sizeof value});
        return value;
    }
    bool write(std::uint64_t at, bytes_view bytes) override {
        return access({.at = at, .bytes = bytes.size(), .from = bytes.data()});
    }
    bool store(std::uint64_t at, std::uint64_t value) override { return write(at, bytes_of_word(value)); }
    /// Unlike write(), this is a call of the disk, which a test can record or let fail.
    bool clear(std::uint64_t at, std::uint64_t bytes) override {
        std::string const zeros(std::max(at, std::min<std::uint64_t>(at + bytes, file_.size())) - at, '\0');
        return zeros.empty() ||
               !file_.get()->pMethods->xWrite(file_.get(), zeros.data(), int(zeros.size()), sqlite3_int64(at));
    }
    bool sync(std::uint64_t) override { return !file_.get()->pMethods->xSync(file_.get(), SQLITE_SYNC_FULL); }
};

/// Takes over the descriptor.
std::unique_ptr<mapped_file> map_file(std::string const& path, int descriptor, bool writes, std::size_t bytes) {
    struct stat found {};
    bool is_sound = ::fstat(descriptor, &found) == 0 && S_ISREG(found.st_mode);
    auto const size = std::max(std::size_t(found.st_size), bytes);
    bool const maps_writes = is_sound && writes && platform::prepare_mapped_writes(descriptor, size);
    if (is_sound && !maps_writes && std::size_t(found.st_size) < size) is_sound = !::ftruncate(descriptor, off_t(size));
    found.st_size = off_t(size);
    auto const allowed = maps_writes ? PROT_READ | PROT_WRITE : PROT_READ;
    void* const base = is_sound ? ::mmap(nullptr, size, allowed, MAP_SHARED, descriptor, 0) : MAP_FAILED;
    if (base == MAP_FAILED || maps_writes || !writes) ::close(std::exchange(descriptor, -1));
    if (base == MAP_FAILED) return nullptr;
    return std::make_unique<real_mapping>(path, found, base, descriptor);
}
} // namespace

std::unique_ptr<mapped_file> mapped_file::open(std::string const& vfs, std::string const& path, use how,
                                               std::size_t bytes) {
    bool const makes = how == use::create || how == use::share;
    if (!vfs.empty()) {
        auto const flags = SQLITE_OPEN_READWRITE | (makes ? SQLITE_OPEN_CREATE : 0);
        auto made = std::make_unique<simulated_mapping>(sqlite3_vfs_find(vfs.c_str()), path, flags);
        return made->is_open() ? std::move(made) : nullptr;
    }
    // O_NONBLOCK keeps a pipe of that name from blocking the call.
    auto const flags = (how == use::read ? O_RDONLY : O_RDWR) | (makes ? O_CREAT : 0) |
                       (how == use::create ? O_EXCL : 0) | O_CLOEXEC | O_NONBLOCK;
    int const descriptor = ::open(path.c_str(), flags, 0600);
    if (descriptor < 0) return nullptr;
    auto made = map_file(path, descriptor, how != use::read, bytes);
    if (!made && how == use::create) remove(vfs, path);
    return made;
}

void mapped_file::remove(std::string const& vfs, std::string const& path) {
    if (vfs.empty()) return void(::unlink(path.c_str()));
    auto* const disk = sqlite3_vfs_find(vfs.c_str());
    if (int exists = 0; !disk->xAccess(disk, path.c_str(), SQLITE_ACCESS_READWRITE, &exists) && exists)
        disk->xDelete(disk, path.c_str(), 0);
}

} // namespace dunlin
