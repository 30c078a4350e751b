// Store file ids: finds out which objects have a row. A flipped bit in a B-tree of the file can hide a row. So this
// code reads two B-trees: the table of objects, and its index on `type`. It uses the result only if both agree.
#include "store_connection.hpp"
#include "store_file.hpp"
#include "store_format.hpp"
#include <algorithm>
#include <boost/assert.hpp>
#include <limits>

namespace dunlin {

bool store_file::next_windows(std::int64_t& after, std::uint32_t types, std::vector<std::int64_t>& windows) {
    BOOST_ASSERT(connection_ && !in_batch_);
    using use = store_statement::use;
    constexpr std::size_t rows_max = 512;
    // Each type costs one search in the index. So this function gives up if there are too many types.
    constexpr std::uint32_t types_max = 4096;
    if (types > types_max) return false;
    constexpr auto last = std::numeric_limits<std::int64_t>::max();
    std::vector<std::int64_t> of_table, of_index;
    auto collect = [&](use& q, std::vector<std::int64_t>& ids) {
        int rc;
        while ((rc = q.step()) == SQLITE_ROW) ids.push_back(q.integer(0));
        // A read error here does not mark the file as broken(), because the bad page may never be needed.
        return rc == SQLITE_DONE;
    };
    {
        use q(connection_->object_ids);
        if (!collect(q.bind(1, after).bind(2, std::int64_t(rows_max)), of_table)) return false;
    }
    auto until = of_table.size() < rows_max ? last : of_table.back();
    for (std::uint32_t type = 1; type <= types; ++type) {
        use q(connection_->list_type);
        if (!collect(q.bind(1, after).bind(2, until).bind(3, type), of_index)) return false;
    }
    std::sort(of_index.begin(), of_index.end());
    if (of_table != of_index) return false;
    for (auto id : of_table) windows.push_back(id & ~std::int64_t(3));
    if (until == last)
        for (auto& [window, marks] : quarantined_) windows.push_back(window);
    after = until;
    return true;
}

} // namespace dunlin
