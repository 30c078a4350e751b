// Backup source: lets a node catch up with the other holders of its spaces, and then holds a snapshot of its file. Each
// backup and export begins here.
//
// A holder that sends nothing for 5 s counts as out of reach, and causes a warning. It is an error if a holder answers
// and the node has not caught up with it after 40 s, or if the node has never caught up with its cluster.
//
// A node whose disk is full cannot catch up. Its snapshot has what it has saved, and all holders count as out of reach.
#pragma once
#include "../node/membership/node_parts.hpp"
#include "backup_file.hpp"

namespace dunlin {

using shard_lister = std::function<std::vector<sharded_stats>()>;

struct backup_source {
    store::snapshot_handle snapshot{};
    backup_head head{};
    std::map<std::string, std::set<node_id>> unreached{}; // by space: the holders whose changes it may lack
    std::vector<std::string> unheld{};                    // spaces, and shards, that only other nodes have
    bool is_disk_full = false;
    std::uint64_t position = 0; // of the last commit that it has; 0 without transactions
};

/// The members that stay out of reach. A tool asks this before it pauses the commits, so that no part has to wait for
/// them during the pause.
awaitable<std::set<node_id>> find_away_members(node_parts node);
/// It gives up when `is_wanted` returns false, and does not wait for those that are `away`. All throw backup_failed.
awaitable<backup_source> take_snapshot(node_parts node, shard_lister shards, std::function<bool()> is_wanted = {},
                                       std::set<node_id> away = {});
awaitable<std::string> read_snapshot(node_parts node, store::snapshot_handle of, std::uint64_t offset);

[[noreturn]] void refuse_backup(std::string const& why);

} // namespace dunlin
