// Orphans: finds the restored objects whose parent in another space has not reached the archive.
//
// That happens to the changes of the last second before all disks are lost. archived() has confirmed none of them. The
// parent gets the note of an erase, so the program's cascade removes the child (lib/space/features/cleanups.hpp).
// Errors  It throws archiving::failure.
#pragma once
#include "../backup/backup_file.hpp"
#include "visit.hpp"

namespace dunlin::archiving {

/// Types and keys.
using object_names = std::set<std::pair<std::string, std::string>>;

/// Adds the objects that the delta of an entry changes, if their type has a reference with a cascade.
void add_children(space_body& in, bytes_view delta, object_names& to);
/// `children`: by their space.
awaitable<void> note_missing_parents(space_visitor& spaces, std::map<std::string, object_names> const& children,
                                     backup_contents const& sharded);

} // namespace dunlin::archiving
