// Ended spaces: what a node remembers of the spaces that it has closed or dropped.
//
// A space that is opened again gets a new writer, as after a restart. Its run number must be above the last one of that
// space, because runs are closed in the order of their numbers (lib/members/closing.hpp).
// Size     A closed space takes about 1 KB and its heads. A dropped one takes its name, until the log has no entry of
//          it any more.
// Threads  Used only on the executor of the node.
#pragma once
#include "../space/context/stored_space.hpp"
#include <algorithm>
#include <map>
#include <set>

namespace dunlin {

class ended_spaces {
public:
    /// A number of the file whose space was dropped.
    struct leftover {
        std::uint32_t number = 0;
        std::uint64_t last_row = 0; // no later row of the log has entries of the space
    };

    std::map<std::string, stored_space> closed;
    /// Dropped spaces that the directory may still list. The start finds them in the file.
    std::set<std::string> dropped_before;
    std::set<std::string> unlisted_soon; // dropped spaces whose marks are not known to be on disk
    /// Drops for which no write waits yet: the names of the spaces, and their numbers in the file.
    struct drops {
        std::vector<std::string> names;
        std::vector<std::uint32_t> numbers;
    } unmarked;
    std::deque<leftover> uncleared; // their rows must be deleted
    std::deque<leftover> cleared;   // they can be used again when the log is cut
    bool is_clearing = false;

    /// The space has ended, and this was its run.
    void run_has_ended(std::string const& space, std::uint32_t run) {
        // One number for all spaces would rise with each ending, and run out. A number for each would need ever more
        // memory. So only the latest names are kept.
        constexpr std::size_t names_max = 4096;
        if (last_runs_.size() >= names_max)
            for (auto& [name, last] : std::exchange(last_runs_, {})) least_run_ = std::max(least_run_, last + 1);
        last_runs_[space] = run;
    }
    /// The least run number that the space may get now.
    std::uint32_t least_run(std::string const& space) const {
        auto it = last_runs_.find(space);
        return std::max(least_run_, it == last_runs_.end() ? 0 : it->second + 1);
    }

private:
    std::map<std::string, std::uint32_t> last_runs_;
    std::uint32_t least_run_ = 0;
};

} // namespace dunlin
