// Stopped files: reads the data file of a node that does not run, or those of all workers in a folder, as one part.
//
// It works on private copies and takes no lock. So the files stay as they are, and a node can start at any time.
// Cost  TMPDIR needs room for two data files: the result, and the one that is being merged into it.
#pragma once
#include "parts.hpp"

namespace cli {

/// Decides which gaps are errors. The others are warnings.
enum class file_purpose : std::uint8_t {
    backup,  // it needs all shards, and a file from which a node can start
    objects, // it needs all shards
    check
};

/// True for a data file and for a folder. False for a backup.
bool has_data_files(std::string const& path);
/// Throws if a file is in use or damaged. `only` and `warnings` are as for parts_of_cluster().
part_reader part_of_files(std::string path, file_purpose purpose, std::string only = {},
                          std::vector<std::string>* warnings = nullptr);

} // namespace cli
