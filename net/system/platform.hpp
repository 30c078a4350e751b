// Platform: the system calls that differ between Linux with glibc, Linux with musl, and macOS.
#pragma once
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <functional>
#include <optional>
#include <string>
#include <sys/stat.h>
#include <thread>

namespace dunlin::platform {

/// Like fsync(), but on macOS it also empties the drive's cache. Returns 0, or -1 and sets errno.
int sync(int descriptor);
/// Asks the kernel to forget its cached pages of a file that has been synced.
void drop_cached_pages(int descriptor);
/// Gives the file blocks for its first `bytes`. Returns true if a write through a mapping then needs no further room.
/// Where it does, as on a file system that copies on write, a full disk would end the process with SIGBUS.
bool prepare_mapped_writes(int descriptor, std::size_t bytes);
/// When the file was last written, in nanoseconds since 1970.
std::int64_t modified_ns(struct stat const& of);
/// Nothing if the file system does not record it.
std::optional<std::timespec> birth_time(std::string const& path);
/// A short path to an open folder, however long its name is. It is valid while the descriptor is open.
std::string short_path(int descriptor);

/// Frees the pages at `target`, and maps those of `shared` there. These must have been mapped with MAP_SHARED.
void map_again(void* shared, std::size_t bytes, void* target);
/// Starts a thread with a stack of at least 512 KiB.
std::thread start_thread(std::function<void()> run);

/// When a process began, in seconds on a clock that all processes share. Nothing if it has ended.
std::optional<double> process_start(int process);
/// Stays the same across reboots. Empty if the machine has none.
std::string machine_id();

enum class peer_user { own_or_root, other_or_unknown, gone };
/// Who has the other end of a TCP connection over loopback. That end must have been accepted. On macOS, only root can
/// recognize root.
peer_user user_at_other_end(int socket);

} // namespace dunlin::platform
