// Commit trim: the part of the decider that takes old batches out of the window.
//
// A batch stays for repeated requests and for slow functions. Its entries stay until they are safe (safety.hpp). They
// wait for that in the backlog of their space, so a space whose holders are away holds up no other.
// Threads  Used only on the executor of the node.
#pragma once
#include "commit_log.hpp"

namespace dunlin::deciding {

class commit_trim {
public:
    using record_writer = std::function<void(std::string const& key, std::string value)>;

    commit_trim(commit_log& log, space_context const& context) : log_(log), context_(context) {}

    /// The entries of the space are safe up to the position.
    void note_safe(std::string const& space, std::uint64_t position);
    void make_due() { is_due_ = true; }
    /// Does nothing unless it is due. `put` gets only records that are in memory.
    void run(window_head& head, record_writer const& put);

private:
    commit_log& log_;
    space_context const& context_;
    std::map<std::string, std::uint64_t> safe_; // by space
    bool is_due_ = false;

    // Of the present run:
    backlogs backlogs_;
    std::map<std::string, backlog_page> new_pages_; // by space
    std::size_t moved_bytes_ = 0;

    bool is_older(commit_window::kept_batch const& batch, std::chrono::milliseconds age) const;
    void free_pages(std::string const& space, backlog& of, record_writer const& put);
    void drop_batches(window_head& head, record_writer const& put);
    bool move_to_backlogs(std::uint64_t position, commit_batch const& batch);
};

} // namespace dunlin::deciding
