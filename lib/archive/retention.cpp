#include "retention.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin::archiving {

/// A base takes over old files only from the base before it. So what a later one needs, the first that stays needs too.
/// But the next base may have begun just before the first was complete.
awaitable<void> delete_before(archive_files& files, manifest_name base) {
    auto const all = co_await files.manifests();
    std::vector<manifest> kept;
    std::vector<std::string> old;
    for (auto const& one : all) {
        if (one.mark < base.mark) old.push_back(one.text());
        if (one.mark < base.mark || kept.size() == 2) continue;
        auto content = co_await files.read_manifest(one);
        kept.push_back(std::move(content));
    }
    if (kept.empty() || kept.front().name.mark != base.mark) co_return; // another node has deleted more
    rare_path<"archive: old files are deleted">(!old.empty());
    co_await files.erase(old);

    std::set<std::string> stems;
    for (auto const& one : kept)
        for (auto const& space : one.spaces) stems.insert(space.second.stem);
    auto of_bases = co_await files.list("bases/", "", space_base::stem_of(base.mark, 0));
    std::erase_if(of_bases, [&](auto const& name) {
        return space_base::mark_in(name) >= base.mark || stems.contains(name.substr(0, name.rfind('-')));
    });
    co_await files.erase(std::move(of_bases));

    auto const end = segment_name::range(base.generation, base.mark).second;
    auto of_log = co_await files.list("log/", "", end);
    std::erase_if(of_log, [&](auto const& name) {
        auto const found = segment_name::read(name);
        return !found || std::ranges::any_of(kept, [&](manifest const& one) { return one.needs(*found); });
    });
    co_await files.erase(std::move(of_log));
}

awaitable<milliseconds> delete_old_files(archive_files& files, milliseconds now, milliseconds kept_time) {
    auto const all = co_await files.manifests();
    auto const earliest = std::min(now, files.time_of_store().value_or(now)) - kept_time;
    auto const first_recent = std::ranges::find_if(all, [&](auto const& one) { return one.time > earliest; });
    if (first_recent != all.begin()) co_await delete_before(files, *std::prev(first_recent));
    co_return first_recent == all.end() ? milliseconds::max() : first_recent->time + kept_time;
}

} // namespace dunlin::archiving
