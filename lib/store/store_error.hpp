// Store errors: what can go wrong with the file of a node. The error category is "dunlin.store". Each error has a
// stable name, and a text that says what to do. docs/reference/errors.md has a row for each error.
//
// When the file is opened:
//   locked, no_locks, newer_file, foreign_file, unwritable, not_a_database, damaged_file
// When a write is saved:
//   disk_full         nothing was saved; the store keeps everything and tries again
//   unknown_outcome   the write may have been saved; open the file again to find out
//   busy              the write queue is full
//   too_large, object_damaged, no_slot
// While the node runs:
//   reopen_needed     the file must be opened again, after unknown_outcome
//   deleted_file      the file was deleted, and the store has written everything to a new file
//   stopped, replaced_file
//
// Threads  Any thread may use these errors.
#pragma once
#include <boost/system/error_category.hpp>
#include <boost/system/error_code.hpp>
#include <type_traits>

namespace dunlin {

enum class store_errc {
    locked = 1,
    newer_file,
    foreign_file,
    unwritable,
    not_a_database,
    damaged_file,
    disk_full,
    unknown_outcome,
    reopen_needed,
    busy,
    too_large,
    object_damaged,
    no_slot,
    stopped,
    no_locks,
    deleted_file,
    replaced_file,
};

boost::system::error_category const& store_category();
/// Returns a name such as "dunlin.store.disk_full", for logs and alarms. These names never change.
char const* stable_name(store_errc code);

inline boost::system::error_code make_error_code(store_errc code) { return {int(code), store_category()}; }

} // namespace dunlin

template <> struct boost::system::is_error_code_enum<dunlin::store_errc> : std::true_type {};
