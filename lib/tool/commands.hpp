// Commands: what a node does for each question of a tool. tool_server.cpp has the table from words to commands.
//
// A command is a coroutine on the executor of the node. It returns the text of the answer, or throws. It is cancelled
// when the node stops, but may wake once more before that. So it calls request::node() again after each wait.
#pragma once
#include "../../net/mesh/mesh.hpp"
#include <stdexcept>

namespace dunlin {
class node_body;
class query_scope;
class tool_server;
} // namespace dunlin

namespace dunlin::tooling {

struct request {
    std::vector<std::string> words; // the name of the command, and its arguments
    link_number from;
    std::weak_ptr<tool_server> of;

    /// These throw `stopped` if the server is gone.
    tool_server& server() const;
    node_body& node() const;
    /// True for the argument "begin", false for "report".
    bool asks_to_begin() const;
};

/// An error whose text the tool prints as it is.
using refusal = std::runtime_error;

using command = awaitable<std::string>(request const&);

// object_commands.cpp
/// The open space or the sharded space with this name.
query_scope scope_named(node_body& node, std::string const& name);
command list_types, list_fields, list_objects, show_usage, get_object, set_object, erase_object, import_objects,
    watch_object, start_jobs;
// operator_commands.cpp, health_report.cpp and verify_report.cpp
command status, quick_status, schema, find_away, begin_backup, read_backup, archive, lend_file, metrics, purge, release,
    repair_status, begin_repair, verify, remove_member, leave_status, begin_leave, join_cluster, show_decisions,
    force_decisions, trust_files, health, failed_jobs, retry_job;
// query_commands.cpp
command query_objects, drop_index, check_indexes;
// transaction_commands.cpp
command make_transactional, pause_commits;
// rule_commands.cpp
command list_rules, check_field, check_values;
// space_commands.cpp
command list_spaces, change_space, note_restore;
// shard_commands.cpp
/// Waits until the node knows the spaces of its cluster and their holders, or throws.
awaitable<void> catalog_is_read(request const& r);
command show_shards, drain, refound, list_sharded, change_sharded, set_copies;

} // namespace dunlin::tooling
