// Names: checks the names that a program gives to what is decided, and to its jobs.
#pragma once
#include "../../crdt/bytes/value.hpp"
#include "../../net/explain.hpp"
#include "../error.hpp"

namespace dunlin::deciding {

/// The error for a name that cannot be part of a key. `what` says what it names.
inline boost::system::error_code check_name(char const* what, std::string_view name) {
    constexpr std::size_t name_bytes_max = 250;
    if (!name.empty() && name.size() <= name_bytes_max && is_utf8(name)) return {};
    return reworded(node_errc::bad_name,
                    std::string(what) + " '" + printable(name) + "' is not 1 to 250 bytes of UTF-8; choose another",
                    explained_by_others);
}

inline void require_name(char const* what, std::string_view name) {
    if (auto const why = check_name(what, name)) throw boost::system::system_error(why);
}

} // namespace dunlin::deciding
