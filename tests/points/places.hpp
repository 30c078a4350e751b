// Places: the source lines that are instrumented with a point, such as "net/link/link.cpp:50", and their code.
#pragma once
#include "../source_dir.hpp"
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>

namespace dunlin::points {

/// Reads the sources that were compiled. In the build with planted bugs these are copies, with other line numbers.
inline std::string code_at(std::string const& where) {
    auto colon = where.rfind(':');
    std::ifstream in(std::filesystem::path(build_dir()) / DUNLIN_LAYERS_DIR / where.substr(0, colon));
    std::string line;
    for (auto n = std::stoul(where.substr(colon + 1)); n && std::getline(in, line); --n) {}
    line = line.substr(0, line.find(" // "));
    return line.substr(std::min(line.find_first_not_of(' '), line.size()));
}

/// Returns the places of all co_awaits that can suspend, in the instrumented sources of this program.
inline std::set<std::string> instrumented() {
    std::set<std::string> all;
    for (auto& file : std::filesystem::recursive_directory_iterator(build_dir() + "/" DUNLIN_POINTS_DIR)) {
        if (file.path().extension() != ".list") continue;
        std::ifstream in(file.path());
        for (std::string line; std::getline(in, line);) all.insert(line);
    }
    return all;
}

} // namespace dunlin::points
