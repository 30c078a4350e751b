#include "page_check.hpp"
#include "store_connection.hpp"
#include <exception>
#include <filesystem>

namespace dunlin {

namespace {
/// No exception may pass through SQLite.
struct page_check_pulse {
    std::function<void()> const& pulse;
    std::exception_ptr thrown;

    static int call(void* self) {
        auto& p = *static_cast<page_check_pulse*>(self);
        try {
            p.pulse();
        } catch (...) { p.thrown = std::current_exception(); }
        return p.thrown ? 1 : 0;
    }
};
} // namespace

std::string first_page_fault(std::string const& path, char const* vfs, std::function<void()> const& pulse) {
    constexpr int steps_between_pulses = 10'000;
    page_check_pulse progress{pulse, nullptr};
    store_connection file;
    store_statement check;
    if (file.open(std::filesystem::absolute(path), SQLITE_OPEN_READWRITE, vfs) ||
        file.run("PRAGMA locking_mode = EXCLUSIVE") || check.prepare(file.db, "PRAGMA integrity_check(1)"))
        return sqlite3_errmsg(file.db);
    sqlite3_progress_handler(file.db, steps_between_pulses, page_check_pulse::call, &progress);
    store_statement::use q(check);
    std::string const found(q.step() == SQLITE_ROW ? q.blob(0) : bytes_view(sqlite3_errmsg(file.db)));
    if (progress.thrown) std::rethrow_exception(progress.thrown);
    return found == "ok" ? std::string() : found.substr(found.rfind('\n') + 1);
}

} // namespace dunlin
