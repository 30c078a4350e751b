// Restore plan: takes the segments that follow a base, and decides which entries each space gets. It only computes.
//
// A space gets its entries up to the chosen time. The entries of transactions come from the decisions instead, which
// have each commit whole. If some space cannot apply its part of a commit, because a cause of it is not archived, the
// plan cuts all spaces and the decisions before that commit.
//
// If the holders of a space were away, its base is older than that of the decisions. It then gets the commits in
// between from the segments that the manifest keeps for it. No cut lies before the base of the decisions.
#pragma once
#include "../decide/commit.hpp"
#include "replay_order.hpp"

namespace dunlin::archiving {

/// Calls f(position, entry) for each entry of the commits that these entries of the decisions record.
void each_commit(series const& decisions, std::function<void(std::uint64_t, deciding::common_entry const&)> const& f);
series series_of(deciding::common_entry const& e);

class restore_plan {
public:
    struct space {
        std::optional<space_base> base{};
        std::uint32_t shards = 0, copies = 0; // the latter: the most that it has asked for
        spooled_entries entries{};
        std::vector<extent> dropped{};
        /// For each common writer: the position of each commit, and its last entry.
        std::map<writer_id, std::map<std::uint64_t, std::uint64_t>> commits{};
    };

    restore_plan(manifest const& base, milliseconds at, std::shared_ptr<spool> to);

    void add(portion const& part);
    /// Call it after the last add(). Returns false if the base has a part of a commit whose rest is missing.
    bool settle();

    std::map<std::string, space> const& spaces() const { return spaces_; }
    /// About the time of the last change that it has taken from the log.
    milliseconds latest() const { return latest_; }
    replay_order replay_of(std::string const& name) const;

private:
    milliseconds const at_;
    milliseconds latest_{};
    std::shared_ptr<spool> const spool_;
    std::map<std::string, space> spaces_;
    struct counts {
        std::uint32_t shards = 0, copies = 0;
    };
    std::map<std::string, std::map<writer_id, counts>> counts_; // what the portions of each writer say
    std::uint64_t cut_ = UINT64_MAX;                            // the position of the first commit that is left out

    void forget_dropped();
    extent rehearse(std::string const& name, std::function<void(entry_body const&)> const& each = {}) const;
    void take_commit(std::uint64_t position, deciding::common_entry const& e);
    void gather_earlier_commits(space_base const& of_decisions);
    std::uint64_t gather_commits();
};

} // namespace dunlin::archiving
