// Names: checks the names that a program gives to what is decided, and makes the keys of their records.
#pragma once
#include "../../crdt/bytes/digits.hpp"
#include "../../crdt/bytes/value.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/crypto.hpp"
#include "../error.hpp"
#include "request.hpp"

namespace dunlin::deciding {

/// The error for a name that cannot be part of a key. `what` says what it names.
inline boost::system::error_code check_name(char const* what, std::string_view name) {
    constexpr std::size_t name_bytes_max = 250;
    if (!name.empty() && name.size() <= name_bytes_max && is_utf8(name)) return {};
    return reworded(node_errc::bad_name,
                    std::string(what) + " '" + printable(name) + "' is not 1 to 250 bytes of UTF-8; choose another");
}

inline void require_name(char const* what, std::string_view name) {
    if (auto const why = check_name(what, name)) throw boost::system::system_error(why);
}

/// Hides `id`, which may be personal data.
inline std::string hashed_key(std::string const& prefix, std::string_view scope, std::string_view id) {
    encoder both;
    both.bytes(scope);
    both.raw(id);
    return prefix + to_hex(view_of(hash128(both.view())));
}

inline request claim_request(operation what, std::string_view kind, std::string_view name, std::string_view holder) {
    return {what, hashed_key("claim/" + std::string(kind) + "/", kind, name), {}, std::string(holder)};
}

inline std::string owner_key(std::string const& name) { return "owner/" + name; }

} // namespace dunlin::deciding
