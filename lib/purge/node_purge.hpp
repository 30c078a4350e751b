// Node purge: takes this member's steps in a purge (lib/space/core/members/purge_round.hpp), and reports how far all
// have got.
//
// It works only in a cluster that has ever been purged. After a restart, it goes on with the step that it had begun.
//
// Folder lib/purge/: erasing for good. Read next: file_purge.hpp (the last step of each member).
#pragma once
#include "../space/core/members/purge_round.hpp"
#include "file_purge.hpp"

namespace dunlin {

struct purge_report {
    std::uint64_t round = 0;            // 0: there never was a purge
    std::vector<std::string> waits_for; // one sentence for each member that holds the purge up; empty: it has ended
    std::vector<std::string> remains;
    bool is_cancelled = false;
};

class node_purge {
public:
    explicit node_purge(node_parts node) : node_(node) {}

    /// Called when a purge that this node has begun is seen to have ended.
    std::function<void()> on_ended = [] {};

    /// Begins a new round, if `begins`. Returns when the latest round has ended, or else after `patience`.
    awaitable<purge_report> run(bool begins, std::chrono::nanoseconds patience);
    /// Ends the latest round on all members. Returns false if it had ended already.
    awaitable<bool> cancel();
    /// Called when the roster or the members may have changed.
    void wake();

private:
    struct record {
        std::uint64_t step = 0;
        std::map<std::string, std::string> latest_entries;
        std::string problem, remains;
    };
    using records = std::map<node_id, record>;

    node_parts const node_;
    bool is_working_ = false, is_woken_ = false, has_begun_one_ = false;
    std::int64_t blanked_at_ms_ = never_ms; // later erases are not part of the round; unknown after a restart

    std::string name_of(node_id const& n) const { return "node " + node_.members.name_of(n); }
    purge_report report(purge_round const& round, records const& all, cluster_view const& members) const;
    purge_round round_of(records const& all) const;
    awaitable<std::optional<records>> read();
    awaitable<boost::system::error_code> write(std::function<void(purge_entry&)> change, bool is_favoured = false);
    awaitable<void> work();
    awaitable<void> pause(std::chrono::nanoseconds time, std::uint64_t round);
    awaitable<void> require_round(std::uint64_t round);
    awaitable<std::vector<std::string>> unfinished_erases();
    awaitable<void> take_step(std::uint64_t step, records all);
};

} // namespace dunlin
