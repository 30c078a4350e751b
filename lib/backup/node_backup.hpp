// Node backup: copies a snapshot of the data file (store.hpp) into a backup file, for node::backup(). A thread of its
// own writes and checks that file, so that a slow disk holds up neither the node nor its store.
#pragma once
#include "backup_source.hpp"

namespace dunlin {

class node_backup {
public:
    node_backup(node_parts node, shard_lister shards) : node_(node), shards_(std::move(shards)) {}

    /// If it fails or is interrupted, the unfinished file is deleted, and an older backup at `path` stays.
    awaitable<void> write(std::string path);

private:
    node_parts const node_;
    shard_lister const shards_;
    std::weak_ptr<void> running_; // the thread of the present backup
};

} // namespace dunlin
