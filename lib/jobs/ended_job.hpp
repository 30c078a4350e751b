// Ended job: the note of a job that has succeeded, while the archive may lack what it has written in other spaces.
//
// Each space reaches the archive by itself. So after the loss of all disks, `main` could show that a job is done, and a
// shard could lack its work. The note shares the entry that ends the job, and a restore turns it into the job again
// (lib/backup/new_cluster.hpp). lib/archive/job_notes.hpp erases it as soon as the archive has the work.
#pragma once
#include "job_entry.hpp"

namespace dunlin {

struct ended_job_entry { // object key: see new_key()
    latest<std::string> key;
    latest<job_order> order; // its time is that of this run, if it has a period
    latest<given_job_id> given;
    latest<std::int64_t> began_ms;
};
DUNLIN_OBJECT_AS("dunlin.ended_job", ended_job_entry, key, order, given, began_ms)

} // namespace dunlin
