// Store file list: lists objects page by page, in the order of their hashes. Also lists the objects that have a
// deadline.
#include "index_check.hpp"
#include "row_places.hpp"
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_format.hpp"
#include <algorithm>
#include <boost/assert.hpp>
#include <iterator>
#include <tuple>
#include <utility>

namespace dunlin {

using use = store_statement::use;

std::vector<due_item> store_file::due(due_query const& query) {
    BOOST_ASSERT(connection_ && !in_batch_);
    std::vector<due_item> all;
    use q(connection_->list_due);
    q.bind(1, query.after.ends_ms).bind(2, query.after.h).bind(3, query.before_ms);
    q.bind(4, query.space).bind(5, std::uint64_t(query.count_max));
    int rc;
    while ((rc = q.step()) == SQLITE_ROW) all.push_back({{q.integer(0), q.integer(1)}, 0, {}});
    if (rc != SQLITE_DONE) return break_with(rc), all;
    // Read the type and key of each item. They stay empty if the row is in the index but missing from the table. list()
    // and load() report such damage.
    for (auto& item : all) {
        use at(connection_->object_at);
        rc = at.bind(1, item.at.h).step();
        if (rc == SQLITE_ROW) {
            item.type = std::uint32_t(at.integer(1));
            item.key = at.blob(2);
            item.hash = hash_of(item.at.h, at.blob(4));
        }
        if (rc != SQLITE_ROW && rc != SQLITE_DONE) return break_with(rc), all;
    }
    return all;
}

static std::int64_t before_first(list_query const& query) {
    return query.after < 0 ? window_of(query.space, 0) - 1 : window_of(query.space, std::uint64_t(query.after)) | 3;
}

static std::size_t bytes_of(list_item const& item) {
    return item.key.size() + item.object.state.size() + item.object.deltas.size();
}

static std::size_t bytes_of(std::vector<list_item> const& items) {
    std::size_t bytes = 0;
    for (auto& item : items) bytes += bytes_of(item);
    return bytes;
}

/// True if the page takes no item with this hash.
static bool is_full(list_query const& query, list_page const& page, std::uint64_t hash) {
    return (page.items.size() >= query.count_max || page.bytes >= query.bytes_max) && !page.items.empty() &&
           page.items.back().hash != hash;
}

/// Adds the row to the page, or to `damaged`. False: the page is full.
bool store_file::list_row(list_query const& query, object_row const& row, bool sound, list_page& page,
                          std::vector<object_copy>& damaged) {
    // A search that met a damaged id can start too early. The listing would then never end.
    if (sound && !is_appended(row.h) && row.h <= before_first(query)) return true;
    auto const hash = row.hash;
    if (is_full(query, page, hash)) return false;
    object_state object{row_presence::present, row.upto, {}, {}, short_sum(row.stored_sum), row.h};
    if (sound && query.states) {
        object.state = row.state;
        sound = read_parts(row, object);
        object.deltas += row.tail;
    }
    if (!sound) {
        damaged.push_back(row.copy());
        return true;
    }
    page.bytes += row.key.size() + object.state.size() + object.deltas.size();
    page.items.push_back({row.type, hash, std::string(row.key), std::move(object)});
    return true;
}

list_page store_file::list(list_query const& query) {
    BOOST_ASSERT(connection_ && !in_batch_);
    if (query.by_key) return list_keys(query);
    std::vector<object_copy> damaged;
    auto page = list_hashes(query, damaged);
    if (!damaged.empty() && forget_pages()) page = list_hashes(query, damaged);
    if (broken_) return {};
    page.version = rows_version_;
    mark_or_quarantine(damaged);
    if (!quarantined_.empty())
        add_marks(query, page.end ? hash_max : page.items.empty() ? 0 : page.items.back().hash, page);
    return page;
}

/// Like list_row(), for the row at a place.
bool store_file::list_appended(list_query const& query, std::int64_t h, std::uint32_t type, std::uint64_t hash,
                               list_page& page, std::vector<object_copy>& damaged) {
    use at(connection_->object_at);
    int const rc = break_unless_done(at.bind(1, h).step());
    if (rc == SQLITE_DONE) damaged.push_back({h, type, {}, {}, {}, hash});
    if (rc != SQLITE_ROW) return !broken_;
    auto row = object_of(at);
    bool const is_sound = is_whole(row, at);
    std::tie(row.type, row.hash) = std::pair(type, hash);
    return list_row(query, row, is_sound, page, damaged);
}

/// Merges the hashed rows and the appended ones. Each kind is read only as far as the other may let the page go.
list_page store_file::list_hashes(list_query query, std::vector<object_copy>& damaged) {
    damaged.clear();
    auto const list_hashed = [&] {
        std::vector<object_copy> more;
        auto page = query.type ? list_type(query, more) : list_all(query, more);
        std::ranges::move(more, std::back_inserter(damaged));
        return page;
    };
    if (!places_) return list_hashed();
    list_page page;
    for (; page.items.empty() && !page.end && !broken_; query.after = std::int64_t(query.until)) {
        auto const appended = places_->list(query.space, query.type, query.after, query.count_max);
        query.until = appended.last;
        auto hashed = broken_ ? list_page() : list_hashed();
        if (!hashed.end && !hashed.items.empty()) query.until = hashed.items.back().hash;
        auto next = hashed.items.begin();
        auto const take_hashed = [&](std::uint64_t up_to) {
            for (; next != hashed.items.end() && next->hash <= up_to; ++next) {
                if (is_full(query, page, next->hash)) return false;
                page.bytes += bytes_of(*next);
                page.items.push_back(std::move(*next));
            }
            return true;
        };
        for (auto const& one : appended.places) {
            if (one.hash > query.until) break;
            if (!take_hashed(one.hash) || !list_appended(query, one.id, one.type, one.hash, page, damaged)) return page;
        }
        page.end = take_hashed(hash_max) && query.until == hash_max;
    }
    return page;
}

/// If the disk is too full to move the damaged rows to quarantine, notes them in memory. Otherwise their objects would
/// seem absent.
void store_file::mark_or_quarantine(std::vector<object_copy> const& damaged) {
    if (damaged.empty() || quarantine(damaged)) return;
    for (auto& row : damaged) quarantined_[row.window()].push_back({0, row.type, row.key});
}

/// Lists one page of objects of one type. If the index may have hidden some, the page is taken from the table.
list_page store_file::list_type(list_query const& query, std::vector<object_copy>& damaged) {
    bool is_sure = true;
    auto page = list_index(query, damaged, is_sure);
    if (is_sure || !forget_pages()) return page;
    // Only the index knows its ghosts, which have no bytes. The table shows the other damaged rows again.
    std::erase_if(damaged, [](object_copy const& row) { return !row.bytes.empty(); });
    auto any_type = query;
    any_type.type = 0;
    for (page = {}; page.items.empty() && !page.end && !broken_;) {
        std::vector<object_copy> more;
        page = list_all(any_type, more);
        std::ranges::move(more, std::back_inserter(damaged));
        if (!page.items.empty()) any_type.after = std::int64_t(page.items.back().hash);
        std::erase_if(page.items, [&](list_item const& item) { return item.type != query.type; });
    }
    page.bytes = bytes_of(page.items);
    return page;
}

/// Reads one page of the listing through the index. Sets `is_sure` to false if the index is damaged there.
list_page store_file::list_index(list_query const& query, std::vector<object_copy>& damaged, bool& is_sure) {
    list_page page;
    auto const first = before_first(query), last = window_of(query.space, query.until) | 3;
    auto reached = first;
    is_sure = is_sound_before(*connection_, query.type, first);
    use q(connection_->list_type);
    q.bind(1, first).bind(2, last).bind(3, query.type);
    int rc = SQLITE_ROW;
    for (bool room = true; room && !broken_ && (rc = q.step()) == SQLITE_ROW;) {
        auto const h = q.integer(0);
        if (h <= std::exchange(reached, h)) is_sure = false;
        use at(connection_->object_at);
        int found = at.bind(1, h).step();
        if (found != SQLITE_ROW && found != SQLITE_DONE) {
            break_with(found);
            return list_page();
        }
        if (found == SQLITE_DONE) {
            damaged.push_back({h, query.type, {}, {}, {}});
            is_sure = false;
            continue;
        }
        auto row = object_of(at);
        bool sound = is_whole(row, at);
        if (sound && row.type != query.type)
            is_sure = false;
        else
            room = list_row(query, row, sound, page, damaged);
    }
    if (rc != SQLITE_ROW && rc != SQLITE_DONE) {
        break_with(rc);
        return list_page();
    }
    page.end = rc == SQLITE_DONE;
    is_sure = is_sure && is_sound_after(*connection_, query.type, reached, page.end ? last : reached);
    return page;
}

/// Lists one page of objects of all types. A flipped bit in an id can hide rows of the table. So the rows are also
/// counted in the index on type. If the counts differ, the index is listed too.
list_page store_file::list_all(list_query const& query, std::vector<object_copy>& damaged) {
    std::vector<std::uint32_t> types;
    bool alike = false;
    auto page = list_table(query, damaged, types, alike);
    if (!alike && forget_pages()) {
        damaged.clear();
        page = list_table(query, damaged, types, alike);
    }
    return alike || broken_ ? page : list_both(query, types, std::move(page), damaged);
}

/// Reads one page of the listing from the table. Sets `types` to all types in the file. Sets `alike` to true if the
/// index has the same number of rows in this range as the table.
list_page store_file::list_table(list_query const& query, std::vector<object_copy>& damaged,
                                 std::vector<std::uint32_t>& types, bool& alike) {
    list_page page;
    auto first = before_first(query), last = window_of(query.space, query.until) | 3;
    {
        use q(connection_->list_all);
        q.bind(1, first).bind(2, last);
        int rc = SQLITE_ROW;
        for (bool room = true; room && !broken_ && (rc = q.step()) == SQLITE_ROW;) {
            auto row = object_of(q);
            room = list_row(query, row, is_whole(row, q), page, damaged);
        }
        if (rc != SQLITE_ROW && rc != SQLITE_DONE) {
            break_with(rc);
            return list_page();
        }
        page.end = rc == SQLITE_DONE;
    }
    if (broken_) return {}; // the page may have no item then
    if (!page.end) last = window_of(query.space, page.items.back().hash) | 3;
    // A row whose damaged id is outside the range does not count: only the index knows where its object belongs.
    auto is_in_range = [&](object_copy const& row) { return first < row.h && row.h <= last; };
    std::int64_t rows = std::ssize(page.items) + std::ranges::count_if(damaged, is_in_range), of_index = 0;
    if (!count_index(first, last, types, of_index)) return {};
    alike = rows == of_index;
    return page;
}

bool store_file::count_index(std::int64_t first, std::int64_t last, std::vector<std::uint32_t>& types,
                             std::int64_t& rows) {
    types.clear();
    for (std::int64_t type = 0;;) {
        use next(connection_->next_type);
        int rc = next.bind(1, type).step();
        if (rc != SQLITE_ROW && rc != SQLITE_DONE) {
            break_with(rc);
            return false;
        }
        // The count ends after the last type. It also ends if the types are out of order, because the index is then
        // damaged. That is no error here: the caller compares the count with the number of rows in the table.
        if (rc == SQLITE_DONE || next.integer(0) <= type) return true;
        types.push_back(std::uint32_t(type = next.integer(0)));
        use count(connection_->count_type);
        rc = count.bind(1, first).bind(2, last).bind(3, type).step();
        if (rc != SQLITE_ROW) {
            break_with(rc);
            return false;
        }
        rows += count.integer(0);
    }
}

/// Extends `all`, a page that was read from the table, with the objects that only the index contains.
list_page store_file::list_both(list_query query, std::vector<std::uint32_t> const& types, list_page all,
                                std::vector<object_copy>& damaged) {
    auto until = all.end ? hash_max : all.items.back().hash;
    for (auto type : types) {
        query.type = type;
        bool is_sure = true; // not needed: the table has what the index hides
        auto page = list_index(query, damaged, is_sure);
        if (broken_) return {};
        if (!page.end) until = std::min(until, page.items.back().hash);
        std::move(page.items.begin(), page.items.end(), std::back_inserter(all.items));
    }
    auto place_of = [](list_item const& item) { return std::tie(item.hash, item.type, item.key); };
    std::sort(all.items.begin(), all.items.end(), [&](auto& a, auto& b) { return place_of(a) < place_of(b); });
    auto twice =
        std::unique(all.items.begin(), all.items.end(), [&](auto& a, auto& b) { return place_of(a) == place_of(b); });
    all.items.erase(twice, all.items.end());
    std::erase_if(all.items, [&](list_item const& item) { return item.hash > until; });
    all.end = until == hash_max;
    all.bytes = bytes_of(all.items);
    return all;
}

/// Adds the objects in quarantine to the page as damaged, so that they do not seem absent. If an object also has an
/// undamaged row, that row is used, as in load(). This happens if the row was once read wrongly while the disk was too
/// full to move it to quarantine.
void store_file::add_marks(list_query const& query, std::uint64_t last_hash, list_page& page) const {
    auto from = query.after < 0 ? window_of(query.space, 0) : window_of(query.space, std::uint64_t(query.after)) + 4;
    auto before = page.items.size();
    auto is_sound = [&](std::uint64_t hash, std::uint32_t type, std::string const& key) {
        return std::any_of(page.items.begin(), page.items.begin() + std::ptrdiff_t(before), [&](list_item const& i) {
            return i.hash == hash && i.type == type && i.key == key && i.object.is == row_presence::present;
        });
    };
    for (auto it = quarantined_.lower_bound(from);
         it != quarantined_.end() && it->first <= window_of(query.space, last_hash); ++it)
        for (auto& m : it->second)
            if ((!query.type || query.type == m.type) && !is_sound(hash_of(it->first), m.type, m.key))
                page.items.push_back({m.type, hash_of(it->first), m.key, {row_presence::damaged, 0, {}, {}}});
    std::inplace_merge(page.items.begin(), page.items.begin() + std::ptrdiff_t(before), page.items.end(),
                       [](auto& a, auto& b) { return a.hash < b.hash; });
}

} // namespace dunlin
