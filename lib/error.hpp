// Node errors: what can go wrong while a node runs. By default they are thrown as boost::system::system_error; with
// as_tuple they are returned.
//
// When a deadline passes, nothing is undone: the change is kept, and will still be saved and sent to the peers. The
// only exception is spend(): after a timeout nothing was spent, and nothing will be spent later.
#pragma once
#include <boost/system/error_code.hpp>
#include <boost/system/system_error.hpp>
#include <string>

namespace dunlin {

enum class node_errc {
    overloaded = 1,   // too many bytes wait to be saved
    memory_full,      // objects that are in use need all of options.memory
    timed_out,        // a deadline passed
    stopped,          // the node was stopped or destroyed
    object_unknown,   // the row of the object is damaged; the object is being fetched from peers
    bad_name,         // a name is reserved, or is not 1 to 512 bytes of UTF-8
    turn_too_large,   // the changes of one atomic() do not fit into an entry
    refused_listen,   // listening beyond loopback needs a key
    unsaved,          // the file failed, so the change may not be on disk; it stays in memory and is sent to peers
    bad_option,       // an option cannot be understood
    rights_elsewhere, // erase() of an object whose bounded counters other nodes may still spend
    removed,          // this node was removed from its cluster while it was away
    bad_member,       // a member that cannot be removed: unknown, not named uniquely, linked, or the node itself
    outdated,         // this node's copy of a space is older than what the other nodes remember
    forked,           // the node was created before fork(), and does not work in the child process
    unknown_type,     // no program of the cluster has declared a type with this name
    not_indexed,      // no program on this node has queried the objects in the order of this field
    read_only,        // the type or space belongs to dunlin itself: programs can only read it
    bad_call,         // the call is not allowed on this handle or at this moment
    bad_token,        // a token of a change, or a version of a text, cannot be understood
    forbidden,        // the program does not let this client of the gateway do that
    closed,           // the space was closed or dropped, or is being dropped
    last_copy,        // drop(): too few other nodes have confirmed that they keep the space
    no_majority,      // too few voters answer, so nothing can be decided; the text names them
    not_owner,        // store(): the ownership has ended
    backup_failed,    // no backup was made, or a file is no whole backup; the text says why
    purge_failed,     // purge() cannot begin, or has not ended in time; the text says why
    no_holder,        // no node has taken a call to a shard, so it has not run
    shard_busy,       // too many calls are open, so this one has not run
    unknown_outcome,  // a call to a shard may have run, or may still run
    call_failed,      // the function of a call has thrown an exception that is no error of dunlin
    not_found,        // the object does not exist, as far as this node knows
    taken,            // another object has this key, or this value of a unique field
    conflict,         // another transaction has changed what this one has read
    is_protected,     // a reference protects the object, so it was not erased
    archive_failed,   // the archive cannot be used; the text says why
};

/// The category of node errors. Errors of values have crdt_category().
boost::system::error_category const& node_category();
/// Converts a node_errc to an error_code. Boost calls it implicitly, for example in `ec == node_errc::stopped`.
inline boost::system::error_code make_error_code(node_errc e) { return {int(e), node_category()}; }

/// Throws bad_call. `what` says what is wrong and what to do instead.
[[noreturn]] void throw_bad_call(std::string const& what);
[[noreturn]] void throw_not_found(std::string const& type, std::string const& key);
/// Throws bad_call for a handle that holds nothing. `handle` is the name of its class.
[[noreturn]] void throw_empty(char const* handle);
/// Returns the pointer that a handle holds. Throws bad_call if it is null.
template <class Pointer> Pointer const& not_empty(Pointer const& p, char const* handle) {
    if (!p) [[unlikely]]
        throw_empty(handle);
    return p; // NOLINT(bugprone-return-const-ref-from-parameter)
}

} // namespace dunlin

template <> struct boost::system::is_error_code_enum<dunlin::node_errc> : std::true_type {};
