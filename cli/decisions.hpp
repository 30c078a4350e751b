// Decisions: the commands `dunlin decisions` and `dunlin jobs`.
#pragma once
#include "asking.hpp"

namespace cli {

/// `words` begin with the name of the command. Prints the node's answer, and returns the exit status.
int decisions(std::vector<std::string> const& words, key_source const& key);
int jobs(std::vector<std::string> const& words, key_source const& key);

} // namespace cli
