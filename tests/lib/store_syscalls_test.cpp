// The file on a disk that fails as everyday disks do: a quota that is used up, a disk mounted read-only, a file system
// without locks. SQLite lets tests replace the system calls of its "unix" VFS.
#include "store_folder.hpp"
#include <cerrno>
#include <dunlin/lib/store/sqlite.hpp>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace dunlin {
namespace {

using system_call = sqlite3_syscall_ptr;

/// Makes system calls of SQLite fail, until this object is destroyed.
class failing_calls {
    sqlite3_vfs* vfs_ = sqlite3_vfs_find("unix");
    std::vector<std::string> names_;

public:
    static inline int error = 0;
    static int fail_to_lock(int, int, ...) {
        errno = error;
        return -1;
    }
    failing_calls() = default;
    failing_calls(failing_calls const&) = delete;
    ~failing_calls() {
        for (auto& n : names_) vfs_->xSetSystemCall(vfs_, n.c_str(), nullptr);
    }
    template <class F> void replace(char const* name, F call) {
        if (!vfs_->xGetSystemCall(vfs_, name)) return; // not every build has pwrite64
        ASSERT_EQ(vfs_->xSetSystemCall(vfs_, name, reinterpret_cast<system_call>(call)), SQLITE_OK);
        names_.emplace_back(name);
    }
    void writes(int e) {
        error = e;
        replace(
            "write", +[](int, void const*, std::size_t) -> ssize_t {
                errno = error;
                return -1;
            });
        replace(
            "pwrite", +[](int, void const*, std::size_t, off_t) -> ssize_t {
                errno = error;
                return -1;
            });
        replace(
            "pwrite64", +[](int, void const*, std::size_t, off_t) -> ssize_t {
                errno = error;
                return -1;
            });
    }
    /// Simulates a full disk: a write fails if it would make a file larger.
    void growth() {
        auto call = +[](int fd, void const* from, std::size_t n, off_t at) -> ssize_t {
            struct stat now;
            if (::fstat(fd, &now) != 0 || at + off_t(n) > now.st_size) {
                errno = ENOSPC;
                return -1;
            }
            return ::pwrite(fd, from, n, at);
        };
        replace("pwrite", call);
        replace("pwrite64", call);
    }
    void locks(int e) {
        error = e;
        replace("fcntl", fail_to_lock);
    }
    /// Makes opening for writing fail, as on a disk that is mounted read-only.
    void opens_for_writing() {
        replace(
            "open", +[](char const* path, int flags, int mode) -> int {
                return (flags & O_ACCMODE) == O_RDONLY ? ::open(path, flags, mode) : (errno = EROFS, -1);
            });
    }
};

TEST(store_syscalls, a_used_up_quota_or_the_greatest_size_of_a_file_is_a_full_disk) {
    for (int reason : {EDQUOT, EFBIG}) {
        opened o;
        o.write({logged(1, "a")});
        {
            failing_calls fail;
            fail.writes(reason);
            o.write({logged(2, "b")}, commit_outcome::disk_full);
            EXPECT_FALSE(o.file.checkpoint());
            EXPECT_FALSE(o.file.broken()) << o.file.last_message();
        }
        o.write({logged(2, "b")});
        o.reopen();
        EXPECT_EQ(o.seen.bytes, "ab");
    }
}

// The failed checkpoint has already copied some pages, including the first. The store must not conclude from this that
// another file has replaced its own.
TEST(store_syscalls, a_disk_that_fills_during_a_checkpoint_loses_nothing) {
    opened o;
    o.write({logged(1, "a")});
    ASSERT_TRUE(o.file.checkpoint());
    for (std::uint64_t n = 2; n < 30; ++n) o.write({logged(n, std::string(100'000, 'b'))});
    bool anew = false;
    {
        failing_calls fail;
        fail.growth();
        EXPECT_FALSE(o.file.checkpoint());
        EXPECT_FALSE(o.file.keep_place(anew)) << o.file.last_message();
    }
    EXPECT_FALSE(o.file.broken());
    o.write({logged(30, "c")});
    o.reopen();
    EXPECT_EQ(o.seen.bytes.size(), 28u * 100'000 + 2);
}

TEST(store_syscalls, a_disk_that_breaks_is_no_full_one) {
    opened o;
    failing_calls fail;
    fail.writes(EIO);
    o.write({logged(1, "a")}, commit_outcome::unknown);
    EXPECT_TRUE(o.file.broken());
}

TEST(store_syscalls, a_file_system_without_locks_is_not_taken_for_another_node) {
    opened o;
    o.file.close();
    failing_calls fail;
    fail.locks(ENOLCK);
    EXPECT_EQ(o.file.open(o.with), store_errc::no_locks);
    fail.locks(EAGAIN);
    EXPECT_EQ(o.file.open(o.with), store_errc::locked);
}

TEST(store_syscalls, a_disk_mounted_read_only_cannot_be_written) {
    opened o;
    o.file.close();
    failing_calls fail;
    fail.opens_for_writing();
    EXPECT_EQ(o.file.open(o.with), store_errc::unwritable) << o.file.last_message();
}

} // namespace
} // namespace dunlin
