#include "index_objects.hpp"
#include "row_places.hpp"
#include "store_file.hpp"

namespace dunlin {

namespace {
std::int64_t sum_of_terms(std::uint32_t type, std::int64_t id, bytes_view terms) {
    return std::int32_t(lasting_hash().number(type).number(id).words(terms).value());
}
} // namespace

int index_objects::open() {
    std::pair<store_statement&, char const*> const all[] = {
        {between_, "SELECT id, sum, terms FROM index_object WHERE type = ? AND id BETWEEN ? AND ? ORDER BY id"},
        {put_, "INSERT OR REPLACE INTO index_object(type, id, sum, terms) VALUES(?,?,?,?)"},
        {erase_, "DELETE FROM index_object WHERE type = ? AND id = ?"},
        {type_behind_, "SELECT type FROM index_object WHERE type > ? ORDER BY type LIMIT 1"}};
    for (auto const& [statement, sql] : all)
        if (int const rc = statement.prepare(file_.connection_->db, sql)) return rc;
    return SQLITE_OK;
}

template <class F> void index_objects::each(std::uint32_t type, std::int64_t first, std::int64_t last, F f) {
    store_statement::use q(between_);
    q.bind(1, type).bind(2, first).bind(3, last);
    while (!is_damaged_ && file_.step_or_break(q) == SQLITE_ROW) {
        auto const id = q.integer(0);
        auto terms = object_indexes::decode(q.blob(2));
        is_damaged_ = !terms || id < first || q.integer(1) != sum_of_terms(type, id, q.blob(2));
        if (is_damaged_ || !f(id, std::move(*terms)) || id == last) return;
    }
}

object_indexes index_objects::get(std::uint32_t type, std::int64_t id) {
    object_indexes found;
    each(type, id, id, [&](std::int64_t, object_indexes&& terms) { return found = std::move(terms), false; });
    return found;
}

std::vector<index_objects::row> index_objects::with_hash(std::uint32_t space, std::uint32_t type, std::uint64_t hash) {
    std::vector<row> found;
    auto const add = [&](std::int64_t id, object_indexes&& terms) {
        found.push_back({id, hash, std::move(terms)});
        return true;
    };
    for (auto const id : file_.appended_with(space, type, hash)) each(type, id, id, add);
    each(type, window_of(space, hash), window_of(space, hash) | 3, add);
    return found;
}

index_objects::page index_objects::list(std::uint32_t space, std::uint32_t type, std::int64_t after,
                                        std::size_t count) {
    auto const appended = file_.places_ ? file_.places_->list(space, type, after, count) : row_places::page();
    page found{{}, std::int64_t(appended.last)};
    auto& rows = found.rows;
    auto const add_hashed = [&](std::int64_t id, object_indexes&& terms) {
        bool const is_taken = rows.empty() || rows.size() < count || rows.back().hash == hash_of(id);
        is_taken ? rows.push_back({id, hash_of(id), std::move(terms)})
                 : void(found.last = std::int64_t(rows.back().hash));
        return is_taken;
    };
    each(type, window_of(space, std::uint64_t(after + 1)), window_of(space, appended.last) | 3, add_hashed);
    for (auto const& one : appended.places) {
        if (std::int64_t(one.hash) > found.last) break;
        if (auto terms = get(type, one.id); !terms.by_ix.empty()) rows.push_back({one.id, one.hash, std::move(terms)});
    }
    return found;
}

void index_objects::put(std::uint32_t type, std::int64_t id, object_indexes const& terms) {
    store_statement::use q(terms.by_ix.empty() ? erase_ : put_);
    q.bind(1, type).bind(2, id);
    auto const bytes = terms.by_ix.empty() ? std::string() : terms.encode();
    file_.step(bytes.empty() ? q : q.bind(3, sum_of_terms(type, id, bytes)).bind(4, bytes));
}

std::optional<std::int64_t> index_objects::sweep(std::uint32_t type, std::int64_t first, std::int64_t last,
                                                 std::size_t count, std::function<bool(std::int64_t)> const& is_kept) {
    std::optional<std::int64_t> next;
    std::vector<row> changed;
    each(type, first, last, [&](std::int64_t id, object_indexes&& terms) {
        if (!count--) next = id;
        if (next) return false;
        auto const gone = std::ranges::remove_if(terms.by_ix, [&](auto const& one) { return !is_kept(one.first); });
        if (gone.empty()) return true;
        terms.by_ix.erase(gone.begin(), gone.end());
        changed.push_back({id, 0, std::move(terms)});
        return true;
    });
    for (auto const& one : changed) put(type, one.id, one.terms);
    return next;
}

std::uint32_t index_objects::type_behind(std::uint32_t type) {
    store_statement::use q(type_behind_);
    auto const next = file_.step_or_break(q.bind(1, type)) == SQLITE_ROW ? std::uint32_t(q.integer(0)) : 0;
    is_damaged_ = is_damaged_ || (next && next <= type);
    return is_damaged_ ? 0 : next;
}

} // namespace dunlin
