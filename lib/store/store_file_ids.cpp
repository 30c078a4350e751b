// Store file ids: finds out which objects have a row, without reading the rows (row_census.hpp, row_places.hpp).
//
// A read error here does not mark the file as broken(), because the bad page may never be needed.
#include "../../net/system/rare_path.hpp"
#include "row_places.hpp"
#include "store_file.hpp"
#include <boost/assert.hpp>

namespace dunlin {

namespace {
constexpr std::size_t ids_at_once = 512;
}

store_file::learning store_file::next_windows(std::vector<std::int64_t>& windows) {
    BOOST_ASSERT(connection_ && !in_batch_);
    auto& census = now_.census;
    if (census.index_to.first != row_census::end) return count_in_index(windows) ? learning::more : learning::unsure;
    if (rare_path<"census: the ids are read from the table">(census.of_index != census.kept)) {
        if (census.table_to != row_census::end) return count_in_table() ? learning::more : learning::unsure;
        if (census.of_table != census.of_index) return learning::unsure;
        census.kept = census.of_table;
        census.is_changed = true;
    }
    if (places_ && places_->next_windows(now_.next_place, windows)) return learning::more;
    for (auto const& [window, marks] : quarantined_) windows.push_back(window);
    return broken_ ? learning::unsure : learning::whole;
}

bool store_file::count_in_index(std::vector<std::int64_t>& windows) {
    auto& census = now_.census;
    auto& [type, after] = census.index_to;
    for (std::size_t read = 0; read < ids_at_once; ++read) {
        int rc = SQLITE_ROW;
        store_statement::use ids(connection_->list_type), next(connection_->next_type);
        for (ids.bind(1, after).bind(2, row_census::end).bind(3, type); (rc = ids.step()) == SQLITE_ROW;) {
            if (ids.integer(0) <= after) return false;
            census.of_index.add(after = ids.integer(0));
            windows.push_back(after & ~std::int64_t(3));
            if (++read >= ids_at_once) return true;
        }
        if (rc == SQLITE_DONE) rc = next.bind(1, type).step();
        if (rc == SQLITE_DONE) type = row_census::end;
        if (rc != SQLITE_ROW || next.integer(0) <= type) return rc == SQLITE_DONE;
        census.index_to = {next.integer(0), -1};
    }
    return true;
}

bool store_file::count_in_table() {
    auto& census = now_.census;
    store_statement::use ids(connection_->object_ids);
    ids.bind(1, census.table_to);
    for (std::size_t read = 0; read < ids_at_once; ++read) {
        int const rc = ids.step();
        if (rc == SQLITE_DONE) census.table_to = row_census::end;
        if (rc != SQLITE_ROW || ids.integer(0) <= census.table_to) return rc == SQLITE_DONE;
        census.of_table.add(census.table_to = ids.integer(0));
    }
    return true;
}

void store_file::put_census() {
    if (!std::exchange(now_.census.is_changed, false)) return;
    encoder value;
    value.i(now_.census.kept.rows);
    value.u64(now_.census.kept.sum);
    put_meta(meta_census, value.view());
}

} // namespace dunlin
