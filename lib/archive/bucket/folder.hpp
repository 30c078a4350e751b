// Folder: keeps the files of an archive in a file system, which may be a shared one. The functions wait for the disk.
#pragma once
#include "bucket.hpp"

namespace dunlin::archiving {

/// The first write makes the folder, but not its parent: that may be a volume which is not mounted.
bucket_answer perform_in_folder(std::string const& folder, bucket_request const& request);

} // namespace dunlin::archiving
