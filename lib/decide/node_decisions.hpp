// Node decisions: begins the decisions of a node when they are first needed, and tells them who may vote.
#pragma once
#include "../node/membership/node_parts.hpp"

namespace dunlin {

namespace deciding {
class commit_feed;
class decisions_body;
} // namespace deciding

class node_decisions {
public:
    /// The first request starts the node, with `start_node`.
    node_decisions(node_parts node, std::function<void(done_handler)> start_node)
        : node_(node), start_node_(std::move(start_node)) {}

    /// See space_keeper::keep_commits().
    std::function<std::size_t(std::string const& space)> keep_space;

    /// Made by the first call.
    std::shared_ptr<deciding::decisions_body> const& body();
    std::shared_ptr<deciding::commit_feed> const& feed();
    /// Called when the node has started, or the members may have changed.
    void wake();
    /// The program will need decisions, so the members choose the first voters while all of them are there.
    void foresee();
    std::optional<decision_stats> figures() const;
    /// The holders of the space that do not answer, as text. Empty if there is none.
    std::string missing_holders(std::string const& space) const;
    /// Grows with each call, and follows the wall clock.
    std::uint64_t next_job_stamp();
    /// No job begins any more. Returns true if some still run.
    bool begin_stop();
    /// Lets running jobs end. That takes at most a second more than options::stop_grace().
    awaitable<void> end_duties();
    awaitable<void> release_names();
    /// True if this node votes, and a sound member that stays does not.
    bool can_pass_vote() const;
    /// Releases what the node owns. That takes at most two seconds.
    awaitable<void> stop();
    void drop();

    // ---- leaving. The node gives up its queues, once their running jobs have ended, the office and its vote
    void begin_hand_over() { set_leaving(true); }
    void cancel_hand_over() { set_leaving(false); }
    bool has_handed_over() const;

    // ---- health: see decisions_body.hpp
    bool are_answered() const;
    bool hears_decider() const;
    bool is_catching_up() const;

private:
    node_parts const node_;
    std::function<void(done_handler)> const start_node_;
    std::shared_ptr<deciding::decisions_body> decisions_;
    std::shared_ptr<deciding::commit_feed> feed_;
    std::uint64_t last_job_stamp_ = 0;
    bool is_leaving_ = false, are_foreseen_ = false;

    void set_leaving(bool is);
    void decide_alone();
    void begin();
};

} // namespace dunlin
