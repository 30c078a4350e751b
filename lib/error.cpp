#include "error.hpp"
#include "../net/explain.hpp"
#include <string>
#include <utility>

namespace dunlin {

namespace {
// Python shows these texts too. If one needs words of C++, python/dunlin/_wording.py must have those of Python.
constexpr std::pair<node_errc, char const*> messages[] = {
    {node_errc::overloaded, "dunlin.node.overloaded: changes are made faster than the disk can save them, so this one "
                            "was not made; co_await node.ready() and try again"},
    {node_errc::memory_full,
     "dunlin.node.memory_full: the objects in use fill the memory limit, or an index needs more than half of it; keep "
     "a key<T> instead of a ref, or raise options.memory or options.node_memory"},
    {node_errc::timed_out, "dunlin.node.timed_out: not confirmed in time, but nothing was undone: the change is kept, "
                           "and will still be saved and sent to the peers"},
    {node_errc::stopped, "dunlin.node.stopped: the node was stopped; create a new one"},
    {node_errc::object_unknown, "dunlin.node.object_unknown: this node must first fetch the object from a peer, "
                                "because its own copy is damaged or not complete; try again when a peer is linked"},
    {node_errc::bad_name,
     "dunlin.node.bad_name: names and keys are 1 to 512 bytes of UTF-8, and names that begin with 'dunlin' are "
     "reserved; choose another"},
    {node_errc::turn_too_large, "dunlin.node.turn_too_large: the atomic was undone, because its changes exceed 3 MiB "
                                "or touch what more than 32,768 writers wrote; split it"},
    {node_errc::refused_listen,
     "dunlin.node.refused_listen: listening beyond loopback needs a key; make one with `dunlin key new FILE` and "
     "name FILE by options.key_file or DUNLIN_KEY_FILE, or listen on 127.0.0.1"},
    {node_errc::unsaved, "dunlin.node.unsaved: the file has failed, so this change may not be on disk; check the disk. "
                         "The change is kept in memory and sent to the peers, and the node reopens its file by itself"},
    {node_errc::rights_elsewhere, "dunlin.node.rights_elsewhere: nothing was erased, because other nodes may still "
                                  "spend from a bounded counter of the object; first spend what is left, with spend()"},
    {node_errc::removed,
     "dunlin.node.removed: this node has left its cluster or was removed from it, so no other node accepts its "
     "changes. Stop it. If it starts again, it keeps its old file beside the new one, and joins as a new node"},
    {node_errc::bad_member,
     "dunlin.node.bad_member: this member cannot be removed; `dunlin status` lists the members with their ids"},
    {node_errc::outdated,
     "dunlin.node.outdated: this node's copy is older than what the other nodes remember, so no other node accepts its "
     "changes. Restart it: it keeps its old file beside the new one, and the others refill it"},
    {node_errc::forked,
     "dunlin.node.forked: a node does not work after fork() or daemon(); create the node after the fork"},
    {node_errc::unknown_type,
     "dunlin.node.unknown_type: no program of this cluster has declared such a type, as far as this node knows; "
     "`dunlin schema` lists the types"},
    {node_errc::not_indexed,
     "dunlin.node.not_indexed: this node has no index by that field; its program makes one when it first queries the "
     "objects in this order (order_by); list them without an order, or ask such a node"},
    {node_errc::read_only,
     "dunlin.node.read_only: types and spaces whose names begin with 'dunlin' belong to dunlin; they can be read, "
     "but not changed"},
    {node_errc::bad_option, "dunlin.node.bad_option: this value is not valid; correct it, or leave it out"},
    {node_errc::bad_call, "dunlin.node.bad_call: this call is not allowed here, and has changed nothing"},
    {node_errc::bad_token, "dunlin.node.bad_token: this token does not identify a change in this space; pass the token "
                           "of a receipt unchanged"},
    {node_errc::forbidden, "dunlin.node.forbidden: you may not do this; sign in as a user who may"},
    {node_errc::closed,
     "dunlin.node.closed: the space was closed or dropped on this node, or that is under way; when it is done, open "
     "the space again with node.space(name), and get new refs from there"},
    {node_errc::last_copy,
     "dunlin.node.last_copy: too few other nodes have confirmed that they keep this space, so it stays open here; open "
     "it on another node, or pass drop_options().copies_left(0) to drop() if the last copy may go"},
    {node_errc::no_majority, "dunlin.node.no_majority: too few voters answer, so nothing can be decided; `dunlin "
                             "decisions` names them. The call may still take effect, and is safe to repeat"},
    {node_errc::not_owner,
     "dunlin.node.not_owner: this ownership has ended, and nothing was stored; stop the work, and call own() again"},
    {node_errc::backup_failed, "dunlin.node.backup_failed: the backup failed or is incomplete; check the path and the "
                               "free space, and try again, perhaps at another member"},
    {node_errc::purge_failed, "dunlin.node.purge_failed: erased data may still be in the files; `dunlin purge` names "
                              "the members that it waits for"},
    {node_errc::no_holder,
     "dunlin.node.no_holder: no node that holds this shard has answered in time, so nothing has run; "
     "`dunlin shards` shows the holders"},
    {node_errc::shard_busy,
     "dunlin.node.shard_busy: too many calls to shards are in progress, so this one has not run; try again later"},
    {node_errc::unknown_outcome, "dunlin.node.unknown_outcome: the call may have run, or may still run; repeat it only "
                                 "if running twice does no harm"},
    {node_errc::call_failed, "dunlin.node.call_failed: the function has thrown an exception; the changes that it made "
                             "before the exception are kept"},
    {node_errc::not_found, "dunlin.node.not_found: there is no such object; it was erased, has not reached this node "
                           "yet, or must be created first"},
    {node_errc::taken, "dunlin.node.taken: another object has this value; choose a different one"},
    {node_errc::conflict, "dunlin.node.conflict: another transaction has changed what this one has read, so it has "
                          "changed nothing; try again"},
    {node_errc::is_protected, "dunlin.node.is_protected: another object refers to this one, and protects it; change or "
                              "erase the referring object first"},
    {node_errc::archive_failed, "dunlin.node.archive_failed: the archive cannot be used; `dunlin health` says why"},
};

class category final : public boost::system::error_category {
public:
    category() : error_category(0x93F06D2B8E41A75C) {}
    char const* name() const noexcept override { return "dunlin.node"; }
    std::string message(int code) const override {
        for (auto [error, text] : messages)
            if (int(error) == code) return text;
        return "dunlin.node: unknown code " + std::to_string(code);
    }
};
} // namespace

boost::system::error_category const& node_category() {
    static category const one;
    return one;
}

void throw_bad_call(std::string const& what) { throw boost::system::system_error(node_errc::bad_call, what); }

void throw_not_found(std::string const& type, std::string const& key) {
    throw boost::system::system_error(node_errc::not_found, printable(type) + " '" + printable(key) + "'");
}

void throw_empty(char const* handle) {
    throw_bad_call(std::string("this ") + handle +
                   " is empty: nothing was found, it was never set, or it was moved from");
}

} // namespace dunlin
