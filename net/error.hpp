// Errors of net/: the errors that can occur between nodes. Each has a name that never changes, and a text that says
// what to do.
//
// The table below is the whole list; docs/reference/errors.md has a row for each. A code is thrown as
// boost::system::system_error, or returned with as_tuple. message() is "dunlin.net.NAME: TEXT".
// Errors of the operating system (connection refused, no route) keep their codes.
//
// Folder net/: keys, errors, and the clock of the machine. Programs include these headers directly. Besides this one,
// they need key.hpp and system.hpp.
#pragma once
#include "../crdt/bytes/boost_version.hpp"
#include <boost/system/error_code.hpp>
#include <boost/system/system_error.hpp>
#include <string>
#include <string_view>
#include <utility>

#define DUNLIN_NET_ERRORS(X)                                                                                           \
    X(closed, "the other node has closed the link; nothing was lost, it can be opened again")                          \
    X(truncated, "the connection ended suddenly: the other node or the network failed; it is tried again")             \
    X(timed_out, "the other node did not answer in time; check that it runs and can be reached")                       \
    X(not_dunlin, "the program at this address does not speak dunlin; check the address and the port")                 \
    X(wrong_version, "these releases have different protocols. To upgrade, stop all nodes, and then start all with "   \
                     "the new release; use the tool of the release that the nodes run. See "                           \
                     "docs/operating/upgrading.md")                                                                    \
    X(wrong_key, "the other node has another cluster key; give both the same key file")                                \
    X(refused, "the connection ended before the link was made; check that a node runs at this address, and read its "  \
               "alarms")                                                                                               \
    X(handshake_failed,                                                                                                \
      "the first messages were damaged or forged; if it happens again, somebody may be changing them on the way")      \
    X(peer_without_key, "this node has a cluster key and the other has none; give the other the same key file")        \
    X(key_missing, "the other node has a cluster key and this one has none; give this one the same key file")          \
    X(insecure_not_loopback, "without a key, nodes talk on loopback addresses only; make one with `dunlin key new "    \
                             "FILE` and name FILE by key_file or DUNLIN_KEY_FILE")                                     \
    X(self, "this address is the node's own; leave it out of the list to join")                                        \
    X(other_node, "another node than the expected one answers at this address; that one moved or was replaced")        \
    X(damaged, "bytes on the link were changed or are out of order; the link was closed and is opened again")          \
    X(message_too_large, "a message is larger than allowed; the link was closed")                                      \
    X(hello_too_large, "the name and the addresses of a node exceed 1 KiB; shorten them")                              \
    X(worn_out, "this link has sent as many messages as its encryption allows; open it again")                         \
    X(busy, "too many connections are being opened at this moment; it is tried again")                                 \
    X(bad_address, "an address is host:port, with an IPv6 host in brackets: node1:7700, [::1]:7700")                   \
    X(not_found, "there is no host with this name; check the address and DNS")                                         \
    X(key_unreadable, "the file of the cluster key cannot be read; check its path and its owner")                      \
    X(key_malformed, "a cluster key is one line, dunlin-key-1: and 43 letters; make one with `dunlin key new FILE`")   \
    X(key_exposed, "every user of this machine can read the file of the cluster key; if that is not meant to be so, "  \
                   "run `chmod o-rwx` on it")                                                                          \
    X(identity_unreadable, "the file with the node's identity cannot be read; check its owner")                        \
    X(identity_unwritable,                                                                                             \
      "the file with the node's identity cannot be written; check the owner and the free space of its folder")         \
    X(identity_malformed, "the file with the node's identity is damaged; restore it from a copy, or remove it and "    \
                          "start as a new node, after which the old one is removed from the member list")              \
    X(identity_exposed, "every user of this machine can read the file with the node's identity; run `chmod o-rwx` on " \
                        "it, or remove it and start as a new node if somebody may have read it")                       \
    X(key_unwritable,                                                                                                  \
      "the file for the cluster key cannot be written; name one in a folder where this user may write")                \
    X(copied,                                                                                                          \
      "two nodes run with one identity and take each other's links: a data folder was copied with the file "           \
      "FILE.identity; stop the copy, delete that file there, and start it again: it is a node of its own then")        \
    X(cluster_full,                                                                                                    \
      "the cluster has reached its maximum number of nodes, and accepts no more; `dunlin remove` members "             \
      "that never return, or use a second cluster")                                                                    \
    X(too_many_spaces, "the other node names more than 65,536 spaces, and the further ones are not replicated with "   \
                       "it; close or drop spaces there")                                                               \
    X(other_cluster, "the other node belongs to another cluster, because one of the two comes from `dunlin restore "   \
                     "--new-cluster`; correct DUNLIN_JOIN, or start a node that should join with an empty folder")     \
    X(other_user, "without a key, a node talks only to programs of its own system user, and the system has not "       \
                  "confirmed that; run both as one user, or make a key with `dunlin key new FILE` and give both "      \
                  "DUNLIN_KEY_FILE")

namespace dunlin {

enum class net_error {
    none = 0,
#define DUNLIN_NET_ERROR(name, text) name,
    DUNLIN_NET_ERRORS(DUNLIN_NET_ERROR)
#undef DUNLIN_NET_ERROR
};

boost::system::error_category const& net_category() noexcept;
boost::system::error_code make_error_code(net_error e) noexcept;
/// The name of the error, such as "dunlin.net.wrong_key". Empty for codes of other categories.
std::string_view net_error_name(boost::system::error_code const& code) noexcept;

/// Throws a system_error with the code `e`. `what` names the address, the file or the step that has failed.
[[noreturn]] void fail(net_error e, std::string const& what);
/// Call it in `catch (...)`. Returns code and text of a system_error, or of std::bad_alloc. Throws any other exception
/// again.
std::pair<boost::system::error_code, std::string> caught_error();

} // namespace dunlin

namespace boost::system {
template <> struct is_error_code_enum<dunlin::net_error> : std::true_type {};
} // namespace boost::system
