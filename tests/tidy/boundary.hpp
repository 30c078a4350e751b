// The rule that public headers do not reach the inside of the library, such as a space, its objects or the store.
#pragma once
#include "folders.hpp"
#include "text.hpp"
#include <set>
#include <string>
#include <vector>

namespace tidy {

/// True if a public header may include this one. Folders of net/ and lib/ are internal unless they are named here, so a
/// new folder is internal too.
inline bool may_be_installed(std::string const& path) {
    static std::set<std::string> const folders{"net", "net/system", "lib", "lib/gateway", "lib/sim"};
    // These declare types that public functions take or return, or that public classes have as members.
    static std::set<std::string> const headers{"lib/call/waiting.hpp",
                                               "lib/call/function_view.hpp",
                                               "lib/call/prompt_call.hpp",
                                               "lib/call/with_token.hpp",
                                               "lib/space/core/index/index_page.hpp",
                                               "lib/index/index_range.hpp",
                                               "lib/space/core/index/query_plan.hpp",
                                               "lib/space/core/index/expression.hpp",
                                               "lib/space/core/index/field_terms.hpp",
                                               "lib/index/value_sums.hpp",
                                               "lib/store/store_error.hpp",
                                               "lib/tuning/thresholds.hpp",
                                               "lib/space/core/verify/comparison_pace.hpp",
                                               "lib/space/core/watch/change_log.hpp",
                                               "lib/space/core/watch/watches.hpp"};
    return path.starts_with("crdt/") || folders.contains(folder_of(path)) || headers.contains(path);
}

/// `list` is the text of cmake/public_headers.txt. Its headers must not include an internal one, directly or through
/// other headers.
inline complaints stays_outside(std::string const& list, std::vector<source> const& all) {
    std::vector<std::string> unread;
    each_match(list, "^[^#\n].*$", [&](std::smatch const& m) { unread.push_back(m.str()); });
    if (unread.empty()) return {"there are no public headers"};
    std::set<std::string> reached(unread.begin(), unread.end());
    complaints out;
    while (!unread.empty()) {
        auto const path = unread.back();
        unread.pop_back();
        auto file = std::ranges::find(all, path, &source::path);
        if (file == all.end()) {
            out.push_back("there is no " + path);
            continue;
        }
        for (auto const& i : includes_of(*file)) {
            if (!i.quoted) continue;
            auto target = (std::filesystem::path(path).parent_path() / i.what).lexically_normal().generic_string();
            if (!may_be_installed(target))
                out.push_back(file->complaint(i.at, "this header is installed, so it must not include " + target));
            else if (reached.insert(target).second)
                unread.push_back(target);
        }
    }
    return out;
}

} // namespace tidy
