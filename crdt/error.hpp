// Errors of crdt/: the errors that fields and their operations report.
//
//   out_of_bound   a local change would exceed a bound (a counter's 64 bits, a string's 1 MiB); nothing has changed
//   bad_operation  a change by name (operation.hpp) is not possible; nothing has changed
//   not_utf8       bytes for a text are not UTF-8; nothing has changed
//   too_few_rights this node has too few rights for a spend of a bounded counter; nothing has changed
//   bad_amount     an amount for a bounded counter is negative; nothing has changed
//   bad_struct     a struct or a field type of the program cannot be used as it is declared
//   invalid_value  the declaration of a field does not allow a value; nothing has changed
//   malformed      bytes from outside do not follow docs/internals/wire.md; no part of them was joined
//
// `require` checks an invariant. It also aborts in release builds, because continuing would damage data on every node.
// Never use it for something that a caller can get wrong: throw an error then.
#pragma once
#include <boost/system/error_code.hpp>
#include <boost/system/system_error.hpp>
#include <cstdint>
#include <string>

namespace dunlin {

enum class crdt_errc {
    out_of_bound = 1,
    malformed = 2,
    bad_operation = 3,
    too_few_rights = 4,
    not_utf8 = 5,
    bad_amount = 6,
    bad_struct = 7,
    invalid_value = 8,
};

boost::system::error_category const& crdt_category();

inline boost::system::error_code make_error_code(crdt_errc e) { return {int(e), crdt_category()}; }

[[noreturn]] void throw_out_of_bound(char const* what);
[[noreturn]] void throw_bad_amount(char const* call, std::int64_t amount);
[[noreturn]] void throw_bad_struct(std::string const& what);
[[noreturn]] void programmers_error(char const* what);

/// Active in release builds too. `what` says what is wrong and what to do instead.
inline void require(bool holds, char const* what) {
    if (!holds) [[unlikely]]
        programmers_error(what);
}

} // namespace dunlin

template <> struct boost::system::is_error_code_enum<dunlin::crdt_errc> : std::true_type {};
