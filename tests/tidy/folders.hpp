// Rules for the folders of the layers, which docs/architecture.md lists, and for the old paths of headers.
#pragma once
#include "text.hpp"
#include <map>
#include <set>
#include <string>
#include <vector>

namespace tidy {

inline std::string folder_of(std::string const& path) { return path.substr(0, path.rfind('/')); }

/// `page` is the text of docs/architecture.md. It must have a row "| `folder/` | ... | `file` |" for each folder of the
/// layers. A header may include only headers of its own folder and of folders in rows above. The error.hpp of a layer
/// is exempt from this order.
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
        if (!s.in_library() || !s.header()) continue;
        for (auto const& i : includes_of(s)) {
            if (!i.quoted) continue;
            auto target = (std::filesystem::path(s.path).parent_path() / i.what).lexically_normal().generic_string();
            auto from = rows.find(folder_of(s.path)), to = rows.find(folder_of(target));
            bool error = target.ends_with("/error.hpp") && std::count(target.begin(), target.end(), '/') == 1;
            if (!error && from != rows.end() && to != rows.end() && to->second > from->second)
                out.push_back(
                    s.complaint(i.at, from->first + " includes " + target + ", which is further down on the page"));
        }
    }
    return out;
}

/// Our own programs must include headers by their current paths. The forwarding headers are for older programs.
inline complaints old_places(std::vector<source> const& all) {
    std::set<std::string> paths{"dunlin.hpp"};
    for (auto const& s : all) paths.insert(s.path);
    complaints out;
    for (auto const& s : all)
        for (auto const& i : includes_of(s))
            if (i.what.starts_with("dunlin/") && !paths.count(i.what.substr(7)) && !s.path.starts_with("tests/golden/"))
                out.push_back(s.complaint(i.at, "<" + i.what + "> is not there, or has moved"));
    return out;
}

} // namespace tidy
