#include "bench_node.hpp"
#include <dunlin/net/key.hpp>
#include <dunlin/net/system.hpp>
#include <fstream>

namespace bench {

std::string make_key(folder const& in) {
    dunlin::machine_chance chance;
    auto path = in.file("key");
    std::ofstream(path) << dunlin::cluster_key::make(chance).text() << "\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    return path;
}

double mib_of(std::string const& what) {
    std::ifstream status("/proc/self/status");
    for (std::string line; std::getline(status, line);)
        if (line.starts_with(what + ":")) return std::stod(line.substr(what.size() + 1)) / 1024;
    return -1;
}

} // namespace bench
