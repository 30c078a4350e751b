// Source dir: the root of this source tree, for tests that read files from it.
#pragma once
#include <string>

std::string const& source_dir();
/// The folder of the build that has made this program.
std::string const& build_dir();
