#include "store_fork.hpp"
#include "store_connection.hpp"
#include <pthread.h>

namespace dunlin {

void guard_sqlite_in_forks() {
    // SQLite takes them in this order.
    auto const lock = [] {
        sqlite3_mutex_enter(sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_VFS1));
        sqlite3_mutex_enter(sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_MEM));
    };
    auto const unlock = [] {
        sqlite3_mutex_leave(sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_MEM));
        sqlite3_mutex_leave(sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_VFS1));
    };
    ::pthread_atfork(lock, unlock, unlock);
}

std::function<void()> closer_of_files(store_handle const& open) {
    sqlite3_file* database = nullptr;
    sqlite3_file* log = nullptr;
    sqlite3_file_control(open.db, "main", SQLITE_FCNTL_FILE_POINTER, &database);
    sqlite3_file_control(open.db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &log);
    return [database, log] {
        for (auto* const file : {log, database})
            if (file && file->pMethods) file->pMethods->xClose(file);
    };
}

} // namespace dunlin
