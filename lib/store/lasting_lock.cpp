#include "lasting_lock.hpp"
#include <cerrno>
#include <fcntl.h>
#include <mutex>
#include <poll.h>
#include <pthread.h>
#include <set>
#include <unistd.h>
#include <utility>

namespace dunlin {

#ifdef F_OFD_SETLK

namespace {
/// A forked child closes these. Otherwise it would keep the files locked after its parent was killed.
struct lock_descriptors {
    std::mutex mutex;
    std::set<int*> all;

    static lock_descriptors& of_process() {
        static auto* const one = [] { // never destroyed, because a node may outlive static variables
            ::pthread_atfork([] { of_process().mutex.lock(); }, [] { of_process().mutex.unlock(); }, close_in_child);
            return new lock_descriptors;
        }();
        return *one;
    }
    static void close_in_child() {
        for (auto* const descriptor : of_process().all) ::close(std::exchange(*descriptor, -1));
        of_process().mutex.unlock();
    }
};

bool lock_pending_byte(int descriptor, int command, short type) {
    struct flock byte {};
    byte.l_type = type;
    byte.l_whence = SEEK_SET;
    byte.l_start = 0x40000000; // part of SQLite's file format
    byte.l_len = 1;
    return ::fcntl(descriptor, command, &byte) == 0;
}
} // namespace

bool lasting_lock::take(std::string const& path) {
    constexpr int tries_max = 200; // a reader that is being refused has the byte for a moment
    {
        auto& open = lock_descriptors::of_process();
        std::lock_guard const guard(open.mutex);
        descriptor_ = ::open(path.c_str(), O_RDWR | O_CLOEXEC);
        open.all.insert(&descriptor_);
    }
    // The two kinds conflict even within a process. The rest of SQLite's lock covers the moment between them.
    lock_pending_byte(descriptor_, F_SETLK, F_UNLCK);
    for (int tries = 0; tries < tries_max; ++tries) {
        if (lock_pending_byte(descriptor_, F_OFD_SETLK, F_WRLCK) || (errno != EAGAIN && errno != EACCES)) return true;
        ::poll(nullptr, 0, 1);
    }
    return false;
}

lasting_lock::~lasting_lock() {
    auto& open = lock_descriptors::of_process();
    std::lock_guard const guard(open.mutex);
    open.all.erase(&descriptor_);
    if (descriptor_ < 0) return;
    lock_pending_byte(descriptor_, F_OFD_SETLK, F_UNLCK); // a child that is about to call exec has the descriptor too
    ::close(descriptor_);
}

#else

bool lasting_lock::take(std::string const& /*path*/) { return true; }
lasting_lock::~lasting_lock() = default;

#endif

} // namespace dunlin
