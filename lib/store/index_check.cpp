#include "index_check.hpp"
#include <functional>
#include <utility>
#include <vector>

namespace dunlin {
namespace {

using type_and_id = std::pair<std::int64_t, std::int64_t>;

bool read_entries(store_statement::use& q, std::vector<type_and_id>& entries) {
    int rc;
    while ((rc = q.step()) == SQLITE_ROW) entries.emplace_back(q.integer(0), q.integer(1));
    return rc == SQLITE_DONE;
}

/// The nearest entry must lie beyond `edge`, and name a row. The next must follow it, because a damaged pointer shows a
/// sound entry in a wrong place.
template <class Order>
bool are_sound(store_connection& c, type_and_id edge, std::vector<type_and_id> const& nearest, Order in_order) {
    if (nearest.empty()) return true;
    if (!in_order(edge, nearest[0]) || (nearest.size() > 1 && !in_order(nearest[0], nearest[1]))) return false;
    store_statement::use row(c.object_at);
    return row.bind(1, nearest[0].second).step() == SQLITE_ROW && row.integer(1) == nearest[0].first;
}

} // namespace

bool is_sound_before(store_connection& c, std::uint32_t type, std::int64_t h) {
    using use = store_statement::use;
    std::vector<type_and_id> nearest;
    if (!read_entries(use(c.index_before).bind(1, type).bind(2, h), nearest)) return false;
    // A damaged type ends that search at once. A search from the other side then finds what it has missed.
    if (nearest.empty() && use(c.list_type).bind(1, std::int64_t(-1)).bind(2, h).bind(3, type).step() != SQLITE_DONE)
        return false;
    if (nearest.size() < 2 && !read_entries(use(c.index_before_type).bind(1, type), nearest)) return false;
    return are_sound(c, {type, h + 1}, nearest, std::greater());
}

bool is_sound_after(store_connection& c, std::uint32_t type, std::int64_t h, std::int64_t until) {
    std::vector<type_and_id> nearest;
    return read_entries(store_statement::use(c.index_after).bind(1, type).bind(2, h), nearest) &&
           are_sound(c, {type, until}, nearest, std::less());
}

} // namespace dunlin
