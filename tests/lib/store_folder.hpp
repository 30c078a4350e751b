// The files of one test of the store, and shorthands for writes.
#pragma once
#include "folder.hpp"
#include <dunlin/lib/store/store_file.hpp>
#include <gtest/gtest.h>
#include <set>

namespace dunlin {

struct store_folder : test::temporary_folder {
    store_options options(std::string const& name = "game.db") const {
        store_options o;
        o.path = file(name);
        return o;
    }
};

inline object_name named(std::string const& key, std::uint32_t type = 1, std::uint32_t space = 1) {
    return {space, type, object_hash("type " + std::to_string(type), key), key};
}
inline store_write logged(std::uint64_t number, std::string bytes, std::uint32_t writer = 1, std::uint32_t space = 1) {
    return log_write{{space, writer, number, number}, std::move(bytes)};
}
inline object_state load(store_file& file, object_name const& o) { return file.load(o.space, o.type, o.hash, o.key); }

// ---- one index of the type 1 in the space 1

inline index_id const test_index{1, 1, lasting_hash().bytes("test").value()};
using term_set = std::set<std::pair<std::string, std::string>>; // values and keys

/// For a type without rows.
inline std::vector<store_write> new_index() {
    return {index_write{{test_index, "test"}}, terms_write{test_index, {}, -1, std::int64_t(hash_max)}};
}
inline row_terms with_term(std::string const& value) {
    row_terms terms;
    terms.add(test_index.definition, {{value}});
    return terms;
}
/// Nothing if the index cannot be read.
inline std::optional<term_set> all_terms(store_file& file) {
    index_range all;
    all.limit = SIZE_MAX;
    auto const answer = file.read_index({test_index, all, "type 1", 0, {}, true});
    if (answer.is != index_answer::status::done || file.broken()) return std::nullopt;
    term_set found;
    for (auto const& row : answer.page.rows) found.emplace(row.value, row.key);
    return found;
}

/// Records everything that a scan of the file reports, in order.
struct seen_at_start : store_sink {
    std::vector<std::string> names, metas, spaces;
    std::vector<entry_span> heads;
    std::vector<std::uint64_t> rows;
    std::string bytes;
    std::vector<store_damage> damage;
    void on_name(name_kind k, std::uint32_t n, bytes_view b) override {
        names.push_back(std::to_string(int(k)) + ":" + std::to_string(n) + ":" + std::string(b));
    }
    void on_meta(std::uint32_t k, bytes_view v) override { metas.push_back(std::to_string(k) + ":" + std::string(v)); }
    void on_space(std::uint32_t n, std::uint64_t at, bytes_view v, bytes_view h) override {
        spaces.push_back(std::to_string(n) + "@" + std::to_string(at) + ":" + std::string(v) + "/" + std::string(h));
    }
    void on_log_heads(std::uint64_t, std::vector<entry_span> const& spans, std::size_t) override {
        heads.insert(heads.end(), spans.begin(), spans.end());
    }
    void on_log_row(std::uint64_t row, std::vector<entry_span> const&, bytes_view b) override {
        rows.push_back(row);
        bytes += b;
    }
    void on_damage(store_damage const& d) override { damage.push_back(d); }
};

/// A store_file in a temporary folder, already opened and scanned.
struct opened : store_folder {
    store_file file;
    seen_at_start seen;
    store_summary summary;
    store_options with = options();
    explicit opened(void (*change)(store_options&) = nullptr) {
        if (change) change(with);
        reopen();
    }
    void reopen() {
        file.close();
        auto error = file.open(with);
        ASSERT_FALSE(error) << error.message() << " " << file.last_message();
        seen = {};
        ASSERT_FALSE(file.scan(seen, summary));
    }
    std::vector<write_result> write(std::vector<store_write> const& writes,
                                    commit_outcome expected = commit_outcome::ok) {
        std::vector<write_result> results;
        auto commit = file.write_batch(now_ms++, writes, &results);
        EXPECT_EQ(commit.outcome, expected) << file.last_message();
        return results;
    }
    std::int64_t now_ms = 1000;
};

} // namespace dunlin
