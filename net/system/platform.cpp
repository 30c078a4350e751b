#include "platform.hpp"
#include <cerrno>
#include <fcntl.h>
#include <fstream>
#include <pthread.h>
#include <sstream>
#include <sys/mman.h>
#include <unistd.h>
#ifdef __APPLE__
#include <libproc.h>
#include <mach/mach_init.h>
#include <mach/vm_map.h>
#include <sys/proc.h>
#include <uuid/uuid.h>
#else
#include <sys/vfs.h>
#endif

namespace dunlin::platform {

std::thread start_thread(std::function<void()> run) {
#if defined(__linux__) && !defined(__GLIBC__)
    // The default of musl is 128 KiB, and std::thread takes no size. In musl, this call never lowers the default.
    pthread_attr_t wanted;
    ::pthread_attr_init(&wanted);
    ::pthread_attr_setstacksize(&wanted, 2 << 20);
    ::pthread_setattr_default_np(&wanted);
    ::pthread_attr_destroy(&wanted);
#endif
    return std::thread(std::move(run));
}

#ifdef __APPLE__

int sync(int descriptor) {
    if (::fcntl(descriptor, F_FULLFSYNC) != -1) return 0;
    // Pipes and some network drives lack the call. After a real error, fsync() could report success for lost pages.
    bool const is_unsupported =
        errno == ENOTSUP || errno == ENOTTY || errno == EINVAL || errno == EBADF || errno == ENODEV;
    return is_unsupported ? ::fsync(descriptor) : -1;
}

void drop_cached_pages(int descriptor) {
    struct stat file {};
    if (::fstat(descriptor, &file) != 0) return;
    auto const bytes = std::size_t(file.st_size);
    void* const pages = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, descriptor, 0);
    if (pages == MAP_FAILED) return;
    ::msync(pages, bytes, MS_INVALIDATE);
    ::munmap(pages, bytes);
}

bool prepare_mapped_writes(int, std::size_t) { return false; }

std::int64_t modified_ns(struct stat const& of) {
    return of.st_mtimespec.tv_sec * 1'000'000'000 + of.st_mtimespec.tv_nsec;
}

std::optional<std::timespec> birth_time(std::string const& path) {
    if (struct stat file{}; ::stat(path.c_str(), &file) == 0) return file.st_birthtimespec;
    return std::nullopt;
}

std::string short_path(int descriptor) {
    struct stat folder {};
    if (::fstat(descriptor, &folder) != 0) return {};
    return "/.vol/" + std::to_string(folder.st_dev) + "/" + std::to_string(folder.st_ino);
}

void map_again(void* shared, std::size_t bytes, void* target) {
    auto at = reinterpret_cast<vm_address_t>(target);
    vm_prot_t present = 0, greatest = 0;
    ::vm_remap(mach_task_self(), &at, bytes, 0, VM_FLAGS_FIXED | VM_FLAGS_OVERWRITE, mach_task_self(),
               reinterpret_cast<vm_address_t>(shared), /*copy=*/false, &present, &greatest, VM_INHERIT_SHARE);
}

std::optional<double> process_start(int process) {
    proc_bsdinfo found{};
    if (::proc_pidinfo(process, PROC_PIDTBSDINFO, 0, &found, sizeof found) != sizeof found || found.pbi_status == SZOMB)
        return std::nullopt;
    return double(found.pbi_start_tvsec) + double(found.pbi_start_tvusec) / 1e6;
}

std::string machine_id() {
    uuid_t id{};
    uuid_string_t text{};
    std::timespec const patience{5, 0};
    if (::gethostuuid(id, &patience) == 0) ::uuid_unparse(id, text);
    return text;
}

#else

int sync(int descriptor) { return ::fsync(descriptor); }

void drop_cached_pages(int descriptor) { ::posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED); }

bool prepare_mapped_writes(int descriptor, std::size_t bytes) {
    constexpr std::uint32_t ext4 = 0xEF53, xfs = 0x58465342, tmpfs = 0x01021994, overlay = 0x794C7630; // see statfs(2)
    struct statfs disk {};
    if (::fstatfs(descriptor, &disk) != 0) return false;
    auto const kind = std::uint32_t(disk.f_type);
    return (kind == ext4 || kind == xfs || kind == tmpfs || kind == overlay) &&
           ::fallocate(descriptor, 0, 0, off_t(bytes)) == 0;
}

std::int64_t modified_ns(struct stat const& of) { return of.st_mtim.tv_sec * 1'000'000'000 + of.st_mtim.tv_nsec; }

std::optional<std::timespec> birth_time([[maybe_unused]] std::string const& path) {
#ifdef STATX_BTIME
    if (struct statx s{}; ::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &s) == 0 && (s.stx_mask & STATX_BTIME))
        return std::timespec{s.stx_btime.tv_sec, s.stx_btime.tv_nsec};
#endif
    return std::nullopt;
}

std::string short_path(int descriptor) { return "/proc/self/fd/" + std::to_string(descriptor); }

void map_again([[maybe_unused]] void* shared, [[maybe_unused]] std::size_t bytes, [[maybe_unused]] void* target) {
#ifdef __linux__
    ::mremap(shared, 0, bytes, MREMAP_MAYMOVE | MREMAP_FIXED, target); // an old size of 0 keeps the old mapping
#endif
}

std::optional<double> process_start(int process) {
    constexpr int state_field = 3, start_field = 22; // see proc_pid_stat(5)
    std::string text, state, skipped;
    std::getline(std::ifstream("/proc/" + (process == ::getpid() ? "self" : std::to_string(process)) + "/stat"), text,
                 '\0');
    std::istringstream fields(text.substr(text.rfind(')') + 1)); // the program's name may contain anything
    fields >> state;
    for (int k = state_field + 1; k < start_field; ++k) fields >> skipped;
    std::uint64_t ticks = 0;
    if (!(fields >> ticks) || state == "Z") return std::nullopt;
    return double(ticks) / double(::sysconf(_SC_CLK_TCK));
}

std::string machine_id() {
    std::string id;
    std::ifstream("/etc/machine-id") >> id;
    return id;
}

#endif

} // namespace dunlin::platform
