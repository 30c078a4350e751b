// Store aside: notes, which are small files beside the data file. A note outlasts a move of the data file to another
// name, so it can say what has to happen to the old file and to the new one. FILE.NAME is the note with the name NAME.
// Threads  Any thread may call these functions. They wait for the disk.
#pragma once
#include "store_rows.hpp"
#include <optional>

namespace dunlin {

/// Syncs the folder of the file, so that a new file name survives a power loss.
void sync_folder_with(std::string const& path);

/// Returns true when the note is on disk. After a power loss during the call, the note may have any content.
[[nodiscard]] bool write_note(store_options const& file, std::string const& name, std::string const& text);
/// Returns the text of the note, or an empty text if there is no note. Returns nothing if the note cannot be read.
std::optional<std::string> read_note(store_options const& file, std::string const& name);
/// Returns true if the note does not exist any more.
bool erase_note(store_options const& file, std::string const& name);

} // namespace dunlin
