// Repair: `dunlin repair` makes a node replace its state with that of another node (lib/repair/repair.hpp). Progress
// goes to standard error. The last status of the repair goes to standard output, as JSON.
#pragma once
#include "asking.hpp"

namespace cli {

/// Begins a repair of the node at `address`. Returns 0 when the node only has to be restarted, and 1 if the repair was
/// refused or has failed.
int repair(std::string const& address, std::string const& source, key_source const& key);
/// Waits while the node hands over or is refilled. Returns 0 if no repair is left to do. Returns 1 if the node waits
/// for its restart, or if its last repair was refused or has failed.
int follow_repair(std::string const& address, key_source const& key);

} // namespace cli
