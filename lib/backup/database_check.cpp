#include "database_check.hpp"
#include "../../net/explain.hpp"
#include "../node/file/file_content.hpp"
#include "../space/core/state/join_progress.hpp"
#include "../store/page_check.hpp"
#include "../store/store_opener.hpp"

namespace dunlin {

namespace {
bool has_all_rows(store_file& file, stored_space const& space, std::function<void()> const& pulse) {
    join_progress progress;
    progress.read(space.joined, space.as_of);
    if (progress.rows_mislead()) return false;
    list_query query;
    query.space = space.number;
    query.states = true;
    for (;;) {
        pulse();
        auto const page = file.list(query);
        auto const is_damaged = [](list_item const& i) { return i.object.is == row_presence::damaged; };
        if (file.broken() || std::ranges::any_of(page.items, is_damaged)) return false;
        if (page.end || page.items.empty()) return page.end;
        query.after = std::int64_t(page.items.back().hash);
    }
}
} // namespace

database_report check_database(std::string const& copy, std::function<void()> const& pulse) {
    constexpr auto real_files = "unix"; // a simulation replaces the default VFS
    if (auto const fault = first_page_fault(copy, real_files, pulse); !fault.empty())
        return {"SQLite says: " + printable(fault)};
    store_options options;
    options.path = copy;
    options.vfs = real_files;
    options.only_existing = true;
    options.cache_bytes = 2 << 20;
    store_file file;
    file_content found(false);
    store_summary summary;
    auto const failed = store_opener(file).open(options, found, summary);
    if (failed == store_errc::newer_file) throw boost::system::system_error(failed);
    if (failed) return {failed.message()};
    if (!found.damage.empty()) return {"a row of its log or its own records has a wrong checksum"};
    found.checkpoint_row = summary.checkpoint_row;
    std::uint64_t last_row = 0;
    for (auto const& [number, name] : found.names) {
        auto const space = found.take(number);
        if (!has_all_rows(file, space, pulse)) return {"objects of the space '" + printable(name) + "' cannot be read"};
        if (!name.starts_with("dunlin") && !space.rows.empty()) last_row = std::max(last_row, space.rows.back().row);
    }
    return {{}, std::chrono::milliseconds(last_row ? file.read_row(last_row).at_ms : 0)};
}

} // namespace dunlin
