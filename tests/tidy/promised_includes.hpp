// The rule that dunlin.hpp keeps its standard and Boost headers. Programs may rely on them (CONTRIBUTING.md).
#pragma once
#include "text.hpp"
#include <algorithm>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace tidy {

/// The headers that dunlin.hpp includes, directly or through other headers of dunlin. The list has all those of the
/// first release, and may only grow.
inline constexpr char const* promised_includes = R"(
    algorithm array atomic bit boost/asio/any_completion_handler.hpp boost/asio/any_io_executor.hpp
    boost/asio/associated_cancellation_slot.hpp boost/asio/associated_executor.hpp boost/asio/async_result.hpp
    boost/asio/awaitable.hpp boost/asio/bind_cancellation_slot.hpp boost/asio/buffer.hpp boost/asio/deferred.hpp
    boost/asio/dispatch.hpp boost/asio/error.hpp boost/asio/post.hpp boost/container/small_vector.hpp
    boost/describe/bases.hpp boost/describe/class.hpp boost/describe/members.hpp boost/intrusive/list.hpp
    boost/intrusive/list_hook.hpp boost/intrusive/set.hpp boost/json/fwd.hpp boost/mp11/algorithm.hpp
    boost/mp11/list.hpp boost/smart_ptr/intrusive_ptr.hpp boost/smart_ptr/intrusive_ref_counter.hpp
    boost/system/error_category.hpp boost/system/error_code.hpp boost/system/system_error.hpp
    boost/unordered/unordered_flat_map.hpp boost/unordered/unordered_flat_set.hpp boost/unordered/unordered_map.hpp
    cassert chrono compare concepts cstddef cstdint cstdlib cstring deque functional iosfwd iterator limits map
    memory new optional ratio set span string string_view tuple type_traits utility variant vector)";

/// `header` must include each name in `promised`, directly or through other headers of dunlin. What a Boost header
/// includes does not count, because the next version of Boost may change it.
inline complaints keeps_includes(std::string const& header, std::string const& promised,
                                 std::vector<source> const& all) {
    std::set<std::string> reached{header}, included;
    std::vector<std::string> unread{header};
    while (!unread.empty()) {
        std::filesystem::path const path = unread.back();
        unread.pop_back();
        auto file = std::ranges::find(all, path.generic_string(), &source::path);
        if (file == all.end()) return {"there is no " + path.generic_string()};
        for (auto const& i : includes_of(*file)) {
            auto target = (path.parent_path() / i.what).lexically_normal().generic_string();
            if (!i.quoted)
                included.insert(i.what);
            else if (reached.insert(target).second)
                unread.push_back(target);
        }
    }
    complaints out;
    std::istringstream names(promised);
    for (std::string name; names >> name;)
        if (!included.contains(name)) out.push_back(header + " must still include <" + name + ">: programs rely on it");
    return out;
}

} // namespace tidy
