// Ended spaces: marks closed and dropped spaces in the file, and remembers them.
//
// The space itself does the first part of a close or a drop (lib/space/space_ending.hpp). Then the node takes it off
// the links, and marks it in the file:
//
//   closed    The mark names the last row of the log. It counts only as long as the space has written nothing later.
//   dropped   The space loses its name in the file. Only then are its rows deleted, and its entry in the directory is
//             erased. Rows that were missing under whole heads would spread as erases.
//
// A space that is opened again gets a new writer, as after a restart. Its run number must be above the last one of that
// space, because runs are closed in the order of their numbers (lib/space/core/members/closing.hpp).
// Size     A closed space takes about 1 KB and its heads. A dropped one takes its name, until the log has no entry of
//          it any more.
#pragma once
#include "first_syncs.hpp"

namespace dunlin {

class ended_spaces {
public:
    /// `unlist` is called when the directory may forget a dropped space.
    ended_spaces(node_context& node, data_file& file, first_syncs& syncs,
                 std::function<void(std::string const&)> unlist)
        : node_(node), file_(file), first_syncs_(syncs), unlist_(std::move(unlist)) {}

    std::map<std::string, stored_space> const& closed() const { return closed_; }
    /// True while the file has rows of a dropped space.
    bool is_clearing() const { return !uncleared_.empty() || !unlisted_soon_.empty(); }

    /// True if the space was dropped, and the file may not say so yet.
    bool is_unlisted_soon(std::string const& name) const { return unlisted_soon_.contains(name); }

    /// Takes over all spaces of the file that are not `open`.
    void found(file_content& content, std::map<std::string, std::shared_ptr<space_body>> const& open);
    void resume();
    void mark_closed(std::string const& name, stored_space const& held);
    void mark_dropped(std::string const& name);
    /// For a space that is opened: returns what the file has of it.
    stored_space take(std::string const& name);
    /// For a space that the directory still lists: true if it was dropped, and so is unlisted now or soon.
    bool completes_drop(std::string const& name);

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
    /// A number of the file whose space was dropped.
    struct leftover {
        std::uint32_t number = 0;
        std::uint64_t last_row = 0; // no later row of the log has entries of the space
    };

    node_context& node_;
    data_file& file_;
    first_syncs& first_syncs_;
    std::function<void(std::string const&)> unlist_;
    std::map<std::string, stored_space> closed_;
    /// Dropped spaces that the directory may still list. The start finds them in the file.
    std::set<std::string> dropped_before_;
    std::set<std::string> unlisted_soon_; // dropped spaces whose marks are not known to be on disk
    /// Drops for which no write waits yet: the names of the spaces, and their numbers in the file.
    struct drops {
        std::vector<std::string> names;
        std::vector<std::uint32_t> numbers;
    } unmarked_;
    std::deque<leftover> uncleared_; // their rows must be deleted
    std::deque<leftover> cleared_;   // they can be used again when the log is cut
    bool is_clearing_ = false;
    std::map<std::string, std::uint32_t> last_runs_;
    std::uint32_t least_run_ = 0;

    void when_marked();
    void clear_dropped();
};

} // namespace dunlin
