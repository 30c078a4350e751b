// Job notes: erases the notes of ended jobs (lib/jobs/ended_job.hpp), once the archive has all that they have written.
//
// A job may have written at any node that was running. So all of them must confirm that their changes are archived. If
// one has crashed meanwhile, the note stays until it returns or is removed.
// Threads  Used only on the executor of the node.
#pragma once
#include "archive_waits.hpp"

namespace dunlin::archiving {

class job_notes {
public:
    job_notes(archive_parts parts, archive_waits& waits)
        : parts_(parts), waits_(waits), wake_(parts.node.context, parts.tasks),
          erased_(parts.node.context, parts.node.context.tasks) {}

    /// A job has succeeded at this node. Returns true if it must leave a note.
    bool expect_note();
    /// True if the notes of this node have not been dealt with yet.
    bool are_left() const { return expected_ > handled_; }
    /// A procedure of the node.
    awaitable<void> until_erased(nanoseconds patience);
    awaitable<void> run();

private:
    archive_parts const parts_;
    archive_waits& waits_;
    wakeup wake_, erased_;
    std::uint64_t expected_ = 0, handled_ = 0;

    milliseconds last_of_unconfirmed(std::set<node_id> const& asked) const;
    awaitable<bool> erase_archived();
};

} // namespace dunlin::archiving
