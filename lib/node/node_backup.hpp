// Node backup: copies a snapshot of the data file (store.hpp) into a backup file, for node::backup(). A thread of its
// own writes and checks that file, so that a slow disk holds up neither the node nor its store.
// Threads  Used only on the executor of the node.
#pragma once
#include "backup_source.hpp"

namespace dunlin {

class node_backup : public std::enable_shared_from_this<node_backup> {
public:
    node_backup(node_body& node, std::string path, std::unique_ptr<store_runner> runner, done_handler handler);
    /// Deletes the unfinished file, and answers with `stopped`, unless the backup has ended.
    ~node_backup();

    void begin();
    bool has_ended() const { return !handler_; }

private:
    node_body& node_;
    std::string const path_;
    any_io_executor executor_; // keeps running until the backup has ended
    done_handler handler_;
    std::shared_ptr<backup_source> source_;
    std::vector<std::string> warnings_;
    store::snapshot_handle snapshot_;
    std::uint64_t copied_ = 0;

    std::atomic<bool> is_ending_ = false;
    std::mutex mutex_;
    std::function<void()> work_;          // under mutex_: what the thread does next
    std::optional<backup_writer> writer_; // used only by that work
    std::unique_ptr<store_runner> runner_;

    void copy(backup_source::result from);
    void throw_if_ending() const;
    void spare_fuller_backup(backup_head const& head) const;
    void read_on();
    void write(std::function<void()> work);
    void end(boost::system::error_code ec);
};

} // namespace dunlin
