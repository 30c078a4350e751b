// Workers: finds the nodes in the data folder of a Python program (python/dunlin/_slots.py lists its files).
// It only reads the folder.
#pragma once
#include "commands.hpp"
#include <dunlin/crdt/causal/writer.hpp>
#include <optional>

namespace cli {

/// The data files of the workers, whether they run or not. Throws if the folder has none, or cannot be read.
std::vector<std::string> files_of_workers(std::string const& folder);
/// True if a process has locked this data file.
bool is_in_use(std::string const& file);
/// Nothing if the file has no identity beside it.
std::optional<dunlin::node_id> node_of_file(std::string const& file);

/// True for a folder, and for the slot file of one worker, such as state/1.slot.
bool names_workers(std::string const& word);
/// If `word` names workers, replaces it with the address of one that answers, and sets `key` and `other_workers` of the
/// call. If none runs, it throws, unless the command `takes_files`.
void find_worker(command const& of, std::string& word, call& c, bool takes_files);

} // namespace cli
