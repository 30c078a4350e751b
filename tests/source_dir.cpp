// Only this file is compiled with the path of the checkout. So a compiler cache can share all other object files
// between checkouts.
#include "source_dir.hpp"

std::string const& source_dir() {
    static std::string const dir = DUNLIN_SOURCE_DIR;
    return dir;
}

std::string const& build_dir() {
    static std::string const dir = DUNLIN_BUILD_DIR;
    return dir;
}
