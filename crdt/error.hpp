// Errors of crdt/: the errors that fields and their operations report.
//
//   out_of_bound   a local change would exceed a bound (a counter's 64 bits, a string's 1 MiB); nothing has changed
//   bad_operation  a change by name (operation.hpp) is not possible; nothing has changed
//   not_utf8       bytes for a text are not UTF-8; nothing has changed
//   too_few_rights this node has too few rights for a spend of a bounded counter; nothing has changed
//   malformed      bytes from outside do not follow docs/wire.md; no part of them was joined
//
// `require` checks for mistakes in the program, such as changing a struct on the wrong executor, or one public name for
// two types. It also aborts in release builds, because continuing would damage data on every node.
#pragma once
#include <boost/system/error_code.hpp>
#include <boost/system/system_error.hpp>

namespace dunlin {

enum class crdt_errc { out_of_bound = 1, malformed = 2, bad_operation = 3, too_few_rights = 4, not_utf8 = 5 };

boost::system::error_category const& crdt_category();

inline boost::system::error_code make_error_code(crdt_errc e) { return {int(e), crdt_category()}; }

[[noreturn]] void throw_out_of_bound(char const* what);
[[noreturn]] void programmers_error(char const* what);

/// Active in release builds too. `what` says what is wrong and what to do instead.
inline void require(bool holds, char const* what) {
    if (!holds) [[unlikely]]
        programmers_error(what);
}

} // namespace dunlin

template <> struct boost::system::is_error_code_enum<dunlin::crdt_errc> : std::true_type {};
