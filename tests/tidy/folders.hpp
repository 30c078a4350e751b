// Rules for the folders of the layers, which docs/architecture.md lists.
#pragma once
#include "text.hpp"
#include <map>
#include <set>
#include <string>
#include <vector>

namespace tidy {

inline std::string folder_of(std::string const& path) { return path.substr(0, path.rfind('/')); }

/// The includes of sources in lib/ that point upwards, each with its reason.
inline bool may_point_up(std::string const& path, std::string const& target) {
    static std::set<std::pair<std::string, std::string>> const named{
        {"node_body.cpp", "tool_server.hpp"},         // each node with links answers tools
        {"settings_check.cpp", "bucket.hpp"},         // to check the address of the archive
        {"data_file.cpp", "backup_file.hpp"},         // to say that a file is a backup
        {"name_collector.cpp", "pending_deltas.hpp"}, // deltas in rows name writers
        {"type_registry.cpp", "schema.hpp"},          // declaring a type makes its lines
        // A watch is a handle of the program, and objects and spaces keep its records.
        {"watches.cpp", "object.hpp"},
        {"watches.cpp", "space_body.hpp"},
        {"watches.cpp", "watch_notifier.hpp"},
        {"watch_group.cpp", "object.hpp"},
        {"watch_group.cpp", "pinned.hpp"}};
    return named.contains({path.substr(path.rfind('/') + 1), target.substr(target.rfind('/') + 1)});
}

/// `page` is the text of docs/architecture.md. It must have a row "| `folder/` | ... | `file` |" for each folder of the
/// layers. A header may include only headers of its own folder and of folders in rows above. The error.hpp of a layer
/// is exempt from this order. The same holds for the sources in the subfolders of lib/.
inline complaints folders_follow_page(std::string const& page, std::vector<source> const& all) {
    complaints out;
    std::map<std::string, int> rows;
    std::set<std::string> paths, folders;
    for (auto const& s : all) {
        paths.insert(s.path);
        if (s.in_library()) folders.insert(folder_of(s.path));
    }
    each_match(page, R"(^\| `([a-z_/]+)/` \|[^|\n]*\| `([a-z_]+\.hpp)` \|$)", [&](std::smatch const& m) {
        rows.emplace(m[1].str(), int(rows.size()));
        if (!paths.count(m[1].str() + "/" + m[2].str()))
            out.push_back("there is no " + m[2].str() + " in " + m[1].str());
    });
    for (auto const& folder : folders)
        if (!rows.count(folder)) out.push_back("the page has no row for " + folder);
    for (auto const& s : all) {
        if (!s.in_library() || (!s.header() && !folder_of(s.path).starts_with("lib/"))) continue;
        for (auto const& i : includes_of(s)) {
            if (!i.quoted) continue;
            auto target = (std::filesystem::path(s.path).parent_path() / i.what).lexically_normal().generic_string();
            auto from = rows.find(folder_of(s.path)), to = rows.find(folder_of(target));
            bool error = target.ends_with("/error.hpp") && std::count(target.begin(), target.end(), '/') == 1;
            if (!error && !may_point_up(s.path, target) && from != rows.end() && to != rows.end() &&
                to->second > from->second)
                out.push_back(
                    s.complaint(i.at, from->first + " includes " + target + ", which is further down on the page"));
        }
    }
    return out;
}

} // namespace tidy
