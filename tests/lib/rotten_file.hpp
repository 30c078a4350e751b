// Rotten file: a store whose file a test damages while it is closed.
#pragma once
#include "store_folder.hpp"
#include <fstream>
#include <set>

namespace dunlin {

struct rotten : store_folder {
    store_options with = options();
    store_file file;
    seen_at_start seen;
    store_summary summary;

    void open() {
        auto error = file.open(with);
        ASSERT_FALSE(error) << error.message();
        seen = {};
        ASSERT_FALSE(file.scan(seen, summary));
    }
    void write(std::vector<store_write> const& writes, std::vector<write_result>* results = nullptr) {
        ASSERT_EQ(file.write_batch(1, writes, results).outcome, commit_outcome::ok) << file.last_message();
    }
    /// Flips a bit in every copy of these bytes, as SQLite leaves old copies in free space. The file must be closed.
    void damage(std::string const& bytes) { damage(bytes, bytes.size() / 2); }
    void damage(std::string const& bytes, std::size_t which, int bit = 4) {
        std::fstream f(with.path, std::ios::in | std::ios::out | std::ios::binary);
        std::string all{std::istreambuf_iterator<char>(f), {}};
        f.clear();
        int places = 0;
        for (std::size_t at = 0; (at = all.find(bytes, at)) != std::string::npos; at += bytes.size(), ++places) {
            f.seekp(std::streamoff(at + which));
            f.put(char(all[at + which] ^ bit));
        }
        ASSERT_GT(places, 0);
    }
    /// Changes the id of the log row that ends with this text. The file must be closed. SQLite stores the size and the
    /// id directly before each row.
    void change_row_id(std::string const& text, char from, char to) {
        std::fstream f(with.path, std::ios::in | std::ios::out | std::ios::binary);
        std::string all{std::istreambuf_iterator<char>(f), {}};
        f.clear();
        auto const end = all.find(text) + text.size();
        auto id = end - text.size();
        while (id > 1 && !(all[id] == from && std::size_t(all[id - 1]) == end - id - 1)) --id;
        ASSERT_GT(id, 1u);
        f.seekp(std::streamoff(id));
        f.put(to);
    }
    void restart_damaged(std::string const& bytes) {
        file.close();
        damage(bytes);
        open();
    }
};

/// Adds the window (range of row ids) of every stored object to `there`. Returns false if the ids cannot be trusted.
inline bool all_windows(store_file& file, std::set<std::int64_t>& there) {
    for (auto found = store_file::learning::more; found != store_file::learning::whole;) {
        std::vector<std::int64_t> windows;
        found = file.next_windows(windows);
        if (found == store_file::learning::unsure) return false;
        there.insert(windows.begin(), windows.end());
    }
    return true;
}

} // namespace dunlin
