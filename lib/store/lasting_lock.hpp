// Lasting lock: keeps other users of SQLite out of a data file, also after the application has read that file.
//
// SQLite takes POSIX locks, and a process loses these when it closes any descriptor of the file. A lock of an open file
// description stays. So this class takes over the one byte of SQLite's lock that each reader must lock first.
// On a system without such locks, only that of SQLite remains.
#pragma once
#include <string>

namespace dunlin {

class lasting_lock {
public:
    lasting_lock() = default;
    /// Destroy it after the connection, because it closes a descriptor of the file.
    ~lasting_lock();
    lasting_lock(lasting_lock const&) = delete;
    lasting_lock& operator=(lasting_lock const&) = delete;

    /// Call it once, when SQLite has its exclusive lock. Returns false if another connection keeps the byte locked.
    bool take(std::string const& path);

private:
    int descriptor_ = -1;
};

} // namespace dunlin
