// Lost spaces: keeps the named spaces in the archive that have gone with their last holder.
//
// No member has such a space, just like one that was dropped. But a drop is in the log. So if a member has gone, the
// new manifest takes over each named space that it would lack and that the log does not drop. The space keeps its base,
// and its entries and commits are copied to new segments. Their uploader is no member, so the next base does the same.
// Cost    It reads the log since the last base if a member has gone, or a space is lost.
// Errors  It throws archiving::failure.
#pragma once
#include "archive_files.hpp"

namespace dunlin::archiving {

/// `made` has its mark, its members and all spaces that these hold.
awaitable<void> keep_lost_spaces(archive_files& files, chance& source, std::size_t file_bytes, manifest const& previous,
                                 manifest& made);

} // namespace dunlin::archiving
