// VFS file: a file beside the data file, on a simulated disk.
#pragma once
#include "sqlite.hpp"
#include <algorithm>
#include <memory>
#include <string>

namespace dunlin {

class vfs_file {
    struct released {
        void operator()(sqlite3_file* f) const { ::operator delete(f); }
    };
    std::unique_ptr<sqlite3_file, released> file_;

public:
    vfs_file(sqlite3_vfs* vfs, std::string const& path, int flags)
        : file_(static_cast<sqlite3_file*>(::operator new(std::size_t(vfs->szOsFile)))) {
        file_->pMethods = nullptr;
        int rc = vfs->xOpen(vfs, path.c_str(), file_.get(), flags | SQLITE_OPEN_MAIN_DB, nullptr);
        if (rc && !file_->pMethods) file_.reset();
    }
    ~vfs_file() {
        if (file_) file_->pMethods->xClose(file_.get());
    }
    vfs_file(vfs_file const&) = delete;
    vfs_file& operator=(vfs_file const&) = delete;
    explicit operator bool() const { return bool(file_); }
    sqlite3_file* get() const { return file_.get(); }

    bool copy_to(vfs_file& to) {
        sqlite3_int64 size = 0;
        char page[4096];
        if (file_->pMethods->xFileSize(file_.get(), &size)) return false;
        for (sqlite3_int64 at = 0; at < size; at += sqlite3_int64(sizeof page)) {
            int n = int(std::min<sqlite3_int64>(size - at, sizeof page));
            if (file_->pMethods->xRead(file_.get(), page, n, at)) return false;
            if (to.file_->pMethods->xWrite(to.file_.get(), page, n, at)) return false;
        }
        return !to.file_->pMethods->xSync(to.file_.get(), SQLITE_SYNC_FULL);
    }
    bool write(std::string const& text) {
        return !file_->pMethods->xWrite(file_.get(), text.data(), int(text.size()), 0) &&
               !file_->pMethods->xSync(file_.get(), SQLITE_SYNC_FULL);
    }
    bool read(std::string& text) {
        return text.empty() || !file_->pMethods->xRead(file_.get(), text.data(), int(text.size()), 0);
    }
    std::size_t size() const {
        sqlite3_int64 bytes = 0;
        file_->pMethods->xFileSize(file_.get(), &bytes);
        return std::size_t(bytes);
    }
};

} // namespace dunlin
