// Backup gaps: what a backup may lack although it was made, and the warnings that say so.
#pragma once
#include <set>
#include <string>
#include <vector>

namespace dunlin {

class backup_gaps {
public:
    /// The copy of the space was not compared with this holder. `node` is its id in hex.
    void add_unreached(std::string const& space, std::string const& node);
    void add_unheld(std::string const& space);
    std::vector<std::string> warnings() const;

private:
    std::set<std::string> nodes_, stale_, unheld_;
};

} // namespace dunlin
