// Store errors: the category "dunlin.store". Each error has a stable name, and a text that says what to do.
//
//   opening  locked, no_locks, newer_file, foreign_file, unwritable, not_a_database, damaged_file
//   saving   disk_full (nothing was saved; everything is kept and tried again),
//            unknown_outcome (it may have been saved: reopen the file and look),
//            busy (the write queue is full), too_large, object_damaged, no_slot
//   running  reopen_needed (after unknown_outcome), stopped, replaced_file,
//            deleted_file (everything was written to a new file)
//
// docs/errors.md has a row for each error. Threads: any.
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
