// Page check: runs SQLite's integrity_check on a file that nobody has open. That takes long, so it can be given up.
#pragma once
#include <functional>
#include <string>

namespace dunlin {

/// The first fault, or an empty text. `pulse` is called often, and may throw to end the check.
std::string first_page_fault(std::string const& path, char const* vfs, std::function<void()> const& pulse);

} // namespace dunlin
