// Store file keys: lists the rows of one type in the order of their keys.
//
// A type with many rows gets a partial index of SQLite.
#include "row_places.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_format.hpp"

namespace dunlin {

namespace {
std::string key_index_of(std::uint32_t type) { return "object_key_" + std::to_string(type); }

/// The parameters are the first id of the hashed rows, that of the appended rows, and the least key.
std::string keys_query(std::uint32_t type, bool is_indexed, bool has_appended = false) {
    auto const of_one_kind = [&](std::string const& first) {
        return "SELECT h, key FROM object INDEXED BY " + (is_indexed ? key_index_of(type) : "object_type") +
               " WHERE type = " + std::to_string(type) + " AND key >= ?3 AND " +
               (is_indexed ? "h >> 43 = " + first + " >> 43"
                           : "h BETWEEN " + first + " AND " + first + " + " + std::to_string(serial_max));
    };
    return of_one_kind("?1") + (has_appended ? " UNION ALL " + of_one_kind("?2") : "") + " ORDER BY key";
}
} // namespace

list_page store_file::list_keys(list_query const& query) {
    bool const is_indexed = has_key_index(query);
    std::vector<object_copy> damaged;
    auto page = broken_ ? list_page() : read_keys(query, is_indexed, damaged);
    if (!damaged.empty() && forget_pages()) page = read_keys(query, is_indexed, damaged);
    mark_or_quarantine(damaged);
    if (broken_) return {};
    std::vector<list_item> marked;
    for (auto it = quarantined_.lower_bound(window_of(query.space, 0));
         it != quarantined_.end() && it->first <= window_of(query.space, hash_max); ++it)
        for (auto const& m : it->second)
            if (m.type == query.type) marked.push_back({m.type, hash_of(it->first), m.key, {}});
    for (auto& item : marked) {
        if (!broken_) item.object = load(query.space, item.type, item.hash, item.key);
        if (item.object.is == row_presence::damaged) page.items.push_back(std::move(item));
    }
    return page;
}

/// Makes the index if the type needs one. On a full disk that fails, and the rows are sorted for each page.
bool store_file::has_key_index(list_query const& query) {
    if (store_statement().prepare(connection_->db, keys_query(query.type, true).c_str()) == SQLITE_OK) return true;
    std::uint64_t rows = 0;
    for (auto const first : {window_of(query.space, 0), appended_id(query.space, 0)}) {
        store_statement::use count(connection_->count_type);
        count.bind(1, first - 1).bind(2, last_beside(first)).bind(3, query.type);
        if (int const rc = count.step(); rc != SQLITE_ROW) return break_with(rc), false;
        rows += std::uint64_t(count.integer(0));
    }
    if (rows <= options_.thresholds.key_index_rows) return false;
    auto const create = "CREATE INDEX " + key_index_of(query.type) +
                        " ON object(h >> 43, key) WHERE type = " + std::to_string(query.type);
    takes_long = true;
    begin(now_ms_);
    if (!failed_) checked(connection_->run(create.c_str()));
    return commit().outcome == commit_outcome::ok;
}

/// A row that a damaged id has hidden for a while may have lost its place. A damaged row gets the type and the hash of
/// its place.
bool store_file::is_placed(std::uint32_t type, object_row& row, bool is_sound) {
    if (is_sound) return std::ranges::count(appended_with(space_of_row(row.h), row.type, row.hash), row.h) > 0;
    auto const found = places_ ? places_->of_row(type, row.h) : std::nullopt;
    if (found) std::tie(row.type, row.hash) = std::pair(type, found->hash);
    return found.has_value();
}

list_page store_file::read_keys(list_query const& query, bool is_indexed, std::vector<object_copy>& damaged) {
    damaged.clear();
    list_page page;
    store_statement statement;
    if (int const rc =
            statement.prepare(connection_->db, keys_query(query.type, is_indexed, places_ != nullptr).c_str()))
        return break_with(rc), page;
    auto const least = query.by_key->least();
    store_statement::use keys(statement);
    keys.bind(1, window_of(query.space, 0)).bind(2, appended_id(query.space, 0)).bind(3, least);
    int rc = SQLITE_ROW;
    while (!broken_ && (rc = keys.step()) == SQLITE_ROW && keys.blob(1).starts_with(query.by_key->prefix)) {
        if (!page.items.empty() && (page.items.size() >= query.count_max || page.bytes >= query.bytes_max)) return page;
        auto const h = keys.integer(0);
        store_statement::use at(connection_->object_at);
        int const found = break_unless_done(at.bind(1, h).step());
        auto row = found == SQLITE_ROW ? object_of(at) : object_row{h, query.type, keys.blob(1), 0, {}, {}, {}};
        bool const is_sound = found == SQLITE_ROW && is_whole(row, at);
        if (is_appended(h) && !is_placed(query.type, row, is_sound)) continue;
        if (found == SQLITE_DONE && is_appended(h)) {
            damaged.push_back({h, query.type, std::string(row.key), {}, {}, row.hash});
            continue;
        }
        bool const is_in_order = row.key >= least && (page.items.empty() || row.key > page.items.back().key);
        if (found != SQLITE_ROW || (is_sound && (row.key != keys.blob(1) || row.type != query.type || !is_in_order)))
            return found_damage(), page;
        list_row(query, row, is_sound, page, damaged);
    }
    if (rc != SQLITE_ROW && rc != SQLITE_DONE) break_with(rc);
    page.end = true;
    return page;
}

} // namespace dunlin
