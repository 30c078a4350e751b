// Node purge: takes this member's steps in a purge (lib/members/purge_round.hpp), and reports how far all have got.
//
// It exists only in a cluster that has ever been purged. After a restart, it goes on with the step that it had begun.
// Threads  Used only on the executor of the node.
#pragma once
#include "../members/purge_round.hpp"
#include "file_purge.hpp"
#include <list>

namespace dunlin {

struct purge_report {
    std::uint64_t round = 0;            // 0: there never was a purge
    std::vector<std::string> waits_for; // one sentence for each member that holds the purge up; empty: it has ended
    std::vector<std::string> remains;
};

class node_purge : public std::enable_shared_from_this<node_purge> {
public:
    using report_handler = std::function<void(boost::system::error_code, purge_report const&)>;

    explicit node_purge(node_body& node);
    /// Answers all callers with `stopped`.
    ~node_purge();

    /// Begins a new round, and then calls await().
    void begin(std::chrono::nanoseconds patience, report_handler done);
    /// Answers when the latest round has ended, or else after `patience`.
    void await(std::chrono::nanoseconds patience, report_handler done);
    /// Called when the roster or the members may have changed.
    void look();

private:
    struct record {
        std::uint64_t step = 0;
        std::map<std::string, std::string> latest_entries;
        std::string problem, remains;
    };
    struct caller {
        bool begins;
        std::chrono::nanoseconds since, patience;
        report_handler done;
    };
    using records = std::map<node_id, record>;

    node_body& node_;
    std::shared_ptr<space_body> roster_;
    std::unique_ptr<timer> timer_;
    std::list<caller> callers_;
    std::shared_ptr<file_purge> file_;
    bool is_reading_ = false, must_read_ = false, is_asking_ = false, is_working_ = false;
    std::chrono::nanoseconds retry_at_{};

    std::chrono::nanoseconds now() const { return node_.seams().clock.steady_now(); }
    std::string name_of(node_id const& n) const;
    std::string why_impossible(cluster_view const& members) const;
    void consider(records const& all, cluster_view const& members);
    purge_report report(purge_round const& round, records const& all, cluster_view const& members) const;
    void answer(boost::system::error_code ec, purge_report const& state);
    void ask(std::uint64_t step);
    void work(std::uint64_t step, records const& all);
    void blank_replies(std::uint64_t step);
    void report_entries(std::uint64_t step);
    void finish(std::uint64_t step, std::function<void(purge_entry&)> const& change);
    void pause(std::string const& problem, std::chrono::nanoseconds time);
    void write(std::function<void(purge_entry&)> const& change,
               std::function<void(boost::system::error_code)> const& then);
};

} // namespace dunlin
