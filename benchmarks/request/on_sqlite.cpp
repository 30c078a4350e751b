// The request of request.hpp on SQLite: request_sqlite FILE [batched | pool].
//
// It has integer keys, prepared statements, the WAL, an exclusive lock, and all pages in its cache. Each request is a
// transaction. With `batched`, the requests of 100 ms share one, so a killed process loses them, unlike in dunlin.
// With `pool`, each thread has a connection, and they share the pages through a memory map.
#include "request.hpp"
#include <chrono>
#include <dunlin/lib/store/sqlite.hpp>
#include <memory>
#include <stdexcept>

namespace request_bench {

class sqlite_side {
    using statement = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;
    using clock = std::chrono::steady_clock;

    std::unique_ptr<sqlite3, int (*)(sqlite3*)> db_;
    statement begin_ = prepare("BEGIN IMMEDIATE"), commit_ = prepare("COMMIT"), savepoint_ = prepare("SAVEPOINT one"),
              release_ = prepare("RELEASE one"), read_ = prepare("SELECT name, link, count FROM item WHERE id = ?"),
              add_ = prepare("UPDATE item SET count = count + 1 WHERE id = ?");
    bool const is_batched_;
    clock::time_point commit_at_;

    static sqlite3* create(char const* path, bool is_shared) {
        sqlite3* db = nullptr;
        sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, nullptr);
        sqlite3_busy_handler(
            db, [](void*, int) { return sqlite3_sleep(1); }, nullptr);
        sqlite3_exec(db, is_shared ? "PRAGMA mmap_size = 67108864" : "PRAGMA locking_mode = EXCLUSIVE", nullptr,
                     nullptr, nullptr);
        sqlite3_exec(db,
                     "PRAGMA journal_mode = WAL; PRAGMA cache_size = -65536;"
                     "PRAGMA temp_store = MEMORY;"
                     "CREATE TABLE item(id INTEGER PRIMARY KEY, name TEXT, link INT, count INT)",
                     nullptr, nullptr, nullptr);
        return db;
    }
    void check(int result) const {
        if (result != SQLITE_OK && result != SQLITE_ROW && result != SQLITE_DONE)
            throw std::runtime_error(sqlite3_errmsg(db_.get()));
    }
    statement prepare(char const* sql) const {
        sqlite3_stmt* made = nullptr;
        check(sqlite3_prepare_v3(db_.get(), sql, -1, SQLITE_PREPARE_PERSISTENT, &made, nullptr));
        return {made, sqlite3_finalize};
    }
    void run(statement const& s) const {
        check(sqlite3_step(s.get()));
        sqlite3_reset(s.get());
    }
    bool is_in_transaction() const { return !sqlite3_get_autocommit(db_.get()); }

public:
    sqlite_side(char const* path, bool is_batched, bool is_shared = false)
        : db_(create(path, is_shared), sqlite3_close), is_batched_(is_batched) {
        auto const insert = prepare("INSERT OR IGNORE INTO item VALUES(?, ?, ?, 0)");
        run(begin_);
        for (std::int64_t k = 0; k < items; ++k) {
            auto const name = name_of(k);
            sqlite3_bind_int64(insert.get(), 1, k);
            sqlite3_bind_text(insert.get(), 2, name.c_str(), -1, nullptr);
            sqlite3_bind_int64(insert.get(), 3, link_of(k));
            run(insert);
        }
        run(commit_);
    }

    void wait_for_disk(bool waits) const {
        run(prepare(waits || is_batched_ ? "PRAGMA synchronous = FULL" : "PRAGMA synchronous = NORMAL"));
    }
    std::int64_t read(std::int64_t item, std::int64_t& links) const {
        sqlite3_bind_int64(read_.get(), 1, item);
        check(sqlite3_step(read_.get()));
        auto const sum = sqlite3_column_bytes(read_.get(), 0) + sqlite3_column_int64(read_.get(), 2);
        links += sqlite3_column_int64(read_.get(), 1);
        sqlite3_reset(read_.get());
        return sum;
    }

    std::int64_t request(std::int64_t from) {
        if (!is_in_transaction()) {
            run(begin_);
            if (is_batched_) commit_at_ = clock::now() + std::chrono::milliseconds(100);
        }
        std::int64_t sum = 0;
        std::array<std::int64_t, steps.size()> changed{};
        for (std::size_t step = 0; step < steps.size(); ++step) {
            std::int64_t links = 0;
            changed[step] = item_at(from, 0);
            for (std::int64_t k = 0; k < steps[step]; ++k) sum += read(item_at(from, k), links);
            sum += from = links;
        }
        if (is_batched_) run(savepoint_);
        for (auto const item : changed) {
            sqlite3_bind_int64(add_.get(), 1, item);
            run(add_);
        }
        if (is_batched_) run(release_);
        if (!is_batched_ || clock::now() >= commit_at_) run(commit_);
        return sum;
    }
    void finish() const {
        if (is_in_transaction()) run(commit_);
    }
    std::int64_t total() const {
        auto const sum = prepare("SELECT sum(count) FROM item");
        check(sqlite3_step(sum.get()));
        return sqlite3_column_int64(sum.get(), 0);
    }
};

} // namespace request_bench

int main(int count, char** arguments) {
    return request_bench::status_of([&] {
        if (count < 2) throw std::runtime_error("request_sqlite FILE [batched | pool]");
        if (count > 2 && std::string_view(arguments[2]) == "pool") {
            std::vector<request_bench::sqlite_side> sides;
            while (sides.size() < request_bench::threads_max)
                sides.emplace_back(arguments[1], false, true).wait_for_disk(false);
            std::cout << "ready" << std::endl;
            return request_bench::serve_pool(sides);
        }
        request_bench::sqlite_side side(arguments[1], count > 2);
        request_bench::serve(side);
    });
}
