// Commit log: follows the records of the commits (commit.hpp), and keeps the window of this node up to date.
// Threads  Used only on the executor of the node.
#pragma once
#include "commit_window.hpp"
#include "space_values.hpp"

namespace dunlin::deciding {

class commit_log {
public:
    struct listener {
        /// It gets each new batch, and null after any other change.
        std::function<void(commit_batch const*)> changed;
        /// This node is the only voter, and has proposed the batch.
        std::function<void(commit_batch const&)> proposed_alone;
    };

    /// `wake` asks for a call of follow().
    commit_log(std::shared_ptr<space_body> space, space_values const& values, std::function<void()> wake,
               listener tell);

    /// Call it only while the values are sound.
    void follow();
    commit_window const& window() const { return window_; }
    window_head const& head() const { return head_; }
    deciding::backlogs const& backlogs() const { return backlogs_; }
    /// The bytes in the backlog of this space.
    std::uint64_t backlog_of(std::string const& space) const;
    listener const& host() const { return tell_; }
    /// True if the window has all batches of the head.
    bool is_current() const { return is_current_; }
    std::uint64_t era() const;
    /// True if transactions can begin at window().last().
    bool is_open() const { return head_.era == era() && has_been_current_; }

    /// Null while the record is being loaded. It stays in memory until its batch is read or dropped.
    ref<record_entry> const* pin(std::string const& key);
    void unpin(std::string const& key) { pins_->all.erase(key); }
    /// Nothing while the record is being loaded.
    std::optional<backlog_page> page_of(std::string const& space, std::uint64_t page);
    std::optional<common_stream> stream_of(std::string const& space);

private:
    struct pinned_records {
        std::map<std::string, ref<record_entry>> all; // an empty ref is being loaded
        std::function<void()> wake;
    };
    std::shared_ptr<space_body> space_;
    space_values const& values_;
    std::shared_ptr<pinned_records> pins_;
    listener tell_;
    std::string head_bytes_, backlogs_bytes_;
    window_head head_;
    deciding::backlogs backlogs_;
    commit_window window_;
    bool is_current_ = false, has_been_current_ = false;

    void take_head(window_head next);
    void drop(std::uint64_t first, std::uint64_t end);
    bool read_batches();
};

} // namespace dunlin::deciding
