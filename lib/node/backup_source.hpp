// Backup source: lets a node catch up with the other holders of its spaces, and then holds a snapshot of its file. Each
// backup and export begins here.
//
// A holder that sends nothing for 5 s counts as out of reach, and causes a warning. It is an error if a holder answers
// and the node has not caught up with it after 40 s, or if the node has never caught up with its cluster.
// Threads  Used only on the executor of the node.
#pragma once
#include "../backup/backup_file.hpp"
#include "node_body.hpp"

namespace dunlin {

class heads_poll;

boost::system::error_code backup_error(std::string const& text);
/// Says why a step of a snapshot has failed, with advice.
std::string snapshot_problem(boost::system::error_code ec);

class backup_source : public std::enable_shared_from_this<backup_source> {
public:
    struct result {
        std::string problem; // if it is not empty, there is no snapshot
        store::snapshot_handle snapshot{};
        backup_head head{};
        std::map<std::string, std::set<node_id>> unreached{}; // by space: the holders whose changes it may lack
        std::vector<std::string> unheld{};                    // spaces, and shards, that only other nodes have
    };

    /// `done` is not called after the destructor.
    backup_source(node_body& node, std::function<void(result)> done);
    void begin() { look(); }

private:
    struct space_report;
    using reports = std::map<std::string, space_report>;

    node_body& node_;
    std::function<void(result)> const done_;
    std::unique_ptr<timer> const timer_;
    std::chrono::nanoseconds const begun_;
    int looks_ = 0; // silence is measured in looks, so that a pause of this process does not count
    std::map<std::string, std::shared_ptr<heads_poll>> polls_;
    std::map<node_id, int> last_heard_;
    result result_;

    bool refuses();
    void look();
    void judge(reports const& all);
    std::string lag_of(std::string const& space, space_report const& r) const;
    std::set<node_id> other_holders(std::string const& space) const;
    bool has_never_caught_up(std::string const& space) const;
    void note_other_spaces();
    void take_snapshot();
};

} // namespace dunlin
