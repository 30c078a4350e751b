// Retention: deletes the files that no restore within the kept time needs.
//
// The newest base that is older than that time stays, with all that it names, and so does everything later. Manifests
// go first, so that a restore never chooses a base of which a part is gone.
#pragma once
#include "archive_files.hpp"

namespace dunlin::archiving {

/// Returns the time at which more can be deleted, or the greatest time. The clock of the store counts if it is earlier
/// than `now`, so that a node whose clock is ahead cannot delete too much.
awaitable<milliseconds> delete_old_files(archive_files& files, milliseconds now, milliseconds kept_time);
/// Deletes all that is older than this base, and that it does not need.
awaitable<void> delete_before(archive_files& files, manifest_name base);

} // namespace dunlin::archiving
