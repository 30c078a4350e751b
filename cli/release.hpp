// Release: the command `dunlin release`, which makes the rights that a node withholds spendable.
#pragma once
#include "asking.hpp"

namespace cli {

/// Prints how many rights the node has released, and returns the exit status.
int release(std::string const& address, key_source const& key);

} // namespace cli
