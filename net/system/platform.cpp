#include "platform.hpp"
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <netinet/in.h>
#include <pthread.h>
#include <sstream>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>
#ifdef __APPLE__
#include <libproc.h>
#include <mach/mach_init.h>
#include <mach/vm_map.h>
#include <sys/proc.h>
#include <uuid/uuid.h>
#else
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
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

namespace {
std::optional<tcp_sockinfo> tcp_socket_of(int process, int descriptor) {
    socket_fdinfo found{};
    if (::proc_pidfdinfo(process, descriptor, PROC_PIDFDSOCKETINFO, &found, sizeof found) != sizeof found ||
        found.psi.soi_kind != SOCKINFO_TCP)
        return std::nullopt;
    return found.psi.soi_proto.pri_tcp;
}

bool are_ends_of_one_connection(in_sockinfo const& a, in_sockinfo const& b) {
    auto const leads_to = [](in_sockinfo const& from, in_sockinfo const& to) {
        if (from.insi_fport != to.insi_lport || (from.insi_vflag & INI_IPV4) != (to.insi_vflag & INI_IPV4))
            return false;
        return from.insi_vflag & INI_IPV4
                   ? from.insi_faddr.ina_46.i46a_addr4.s_addr == to.insi_laddr.ina_46.i46a_addr4.s_addr
                   : std::memcmp(&from.insi_faddr.ina_6, &to.insi_laddr.ina_6, sizeof(in6_addr)) == 0;
    };
    return leads_to(a, b) && leads_to(b, a);
}

/// `list` fills a buffer and returns its bytes. Without a buffer, it returns how many it needs.
template <class T, class List> std::vector<T> listed_by(List list) {
    constexpr std::size_t spare = 64; // for those that come meanwhile
    auto const count_of = [](int bytes) { return bytes > 0 ? std::size_t(bytes) / sizeof(T) : 0; };
    std::vector<T> all(count_of(list(nullptr, 0)) + spare);
    all.resize(count_of(list(all.data(), int(all.size() * sizeof(T)))));
    return all;
}

bool has_other_end(int process, in_sockinfo const& own) {
    auto const list = [=](void* into, int bytes) { return ::proc_pidinfo(process, PROC_PIDLISTFDS, 0, into, bytes); };
    for (auto const& file : listed_by<proc_fdinfo>(list)) {
        if (file.proc_fdtype != PROX_FDTYPE_SOCKET) continue;
        auto const one = tcp_socket_of(process, file.proc_fd);
        if (one && are_ends_of_one_connection(own, one->tcpsi_ini)) return true;
    }
    return false;
}
} // namespace

/// macOS may hide its table of all sockets, so this searches the processes of this user.
peer_user user_at_other_end(int socket) {
    auto const list = [](void* into, int bytes) { return ::proc_listpids(PROC_UID_ONLY, ::geteuid(), into, bytes); };
    if (auto const own = tcp_socket_of(::getpid(), socket))
        for (auto const process : listed_by<pid_t>(list))
            if (has_other_end(process, own->tcpsi_ini)) return peer_user::own_or_root;
    auto const own = tcp_socket_of(::getpid(), socket);
    return own && own->tcpsi_state != TSI_S_ESTABLISHED ? peer_user::gone : peer_user::other_or_unknown;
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

namespace {
void copy_endpoint(sockaddr_storage const& from, __be16& port, __be32 (&address)[4]) {
    sockaddr_in v4{};
    sockaddr_in6 v6{};
    std::memcpy(&v4, &from, sizeof v4);
    std::memcpy(&v6, &from, sizeof v6);
    port = from.ss_family == AF_INET ? v4.sin_port : v6.sin6_port;
    if (from.ss_family == AF_INET)
        address[0] = v4.sin_addr.s_addr;
    else
        std::memcpy(address, &v6.sin6_addr, sizeof address);
}

/// Asks the kernel for the socket whose addresses mirror those of this one; see sock_diag(7).
std::optional<uid_t> owner_of_other_end(int socket) {
    sockaddr_storage here{}, there{};
    socklen_t here_size = sizeof here, there_size = sizeof there;
    if (::getsockname(socket, reinterpret_cast<sockaddr*>(&here), &here_size) != 0 ||
        ::getpeername(socket, reinterpret_cast<sockaddr*>(&there), &there_size) != 0)
        return std::nullopt;
    struct {
        nlmsghdr header;
        inet_diag_req_v2 body;
    } question{};
    question.header.nlmsg_len = sizeof question;
    question.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
    question.header.nlmsg_flags = NLM_F_REQUEST;
    question.body.sdiag_family = std::uint8_t(here.ss_family);
    question.body.sdiag_protocol = IPPROTO_TCP;
    auto& sought = question.body.id;
    copy_endpoint(there, sought.idiag_sport, sought.idiag_src);
    copy_endpoint(here, sought.idiag_dport, sought.idiag_dst);
    sought.idiag_cookie[0] = sought.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

    int const kernel = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (kernel < 0) return std::nullopt;
    struct {
        nlmsghdr header;
        inet_diag_msg body; // the attributes that follow are cut off
    } answer{};
    // The kernel answers during the send.
    bool const is_found = ::send(kernel, &question, sizeof question, 0) == ssize_t(sizeof question) &&
                          ::recv(kernel, &answer, sizeof answer, 0) == ssize_t(sizeof answer) &&
                          answer.header.nlmsg_type == SOCK_DIAG_BY_FAMILY;
    ::close(kernel);
    // Without such a connection, the kernel may name a listener at that port. A socket that its process has closed has
    // no inode, and may show the user 0.
    if (!is_found || answer.body.id.idiag_dport != sought.idiag_dport || !answer.body.idiag_inode) return std::nullopt;
    return answer.body.idiag_uid;
}
} // namespace

peer_user user_at_other_end(int socket) {
    auto const owner = owner_of_other_end(socket);
    tcp_info own{};
    socklen_t size = sizeof own;
    if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &own, &size) != 0) return peer_user::other_or_unknown;
    if (own.tcpi_state == TCP_CLOSE) return peer_user::gone; // after a reset, a new socket may have those addresses
    if (!owner) return own.tcpi_state == TCP_ESTABLISHED ? peer_user::other_or_unknown : peer_user::gone;
    return *owner == ::geteuid() || *owner == 0 ? peer_user::own_or_root : peer_user::other_or_unknown;
}

#endif

} // namespace dunlin::platform
