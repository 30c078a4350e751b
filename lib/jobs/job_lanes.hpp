// Job lanes: divides the jobs of a queue among the nodes that share it.
//
// The id of a job gives its lane, and each lane is a name that one node owns. So all that holds for the owner of a
// queue holds for the owner of a lane. Each node works out from the list of sharers which lanes it should have, by
// rendezvous hashing. It applies for these, and releases the others when none of their jobs is under way.
// Life     For one ownership of the queue. The lanes have the same lease, so they end with it.
// Threads  Used only on the executor of the node.
#pragma once
#include "../decide/owned_names.hpp"
#include <bitset>

namespace dunlin {

class job_lanes : public std::enable_shared_from_this<job_lanes> {
public:
    static constexpr std::size_t count = 256;
    using some = std::bitset<count>;
    struct worker {
        std::function<bool(std::int64_t wall_ms)> catch_up_to; // see duty
        /// The lanes with a job that has run so long; for 0, those with any active job.
        std::function<some(std::chrono::nanoseconds)> busy_for;
        std::function<void()> before_release;
        std::function<void(bool has_gained)> changed;
    };

    job_lanes(std::shared_ptr<deciding::decisions_body> const& body, std::string queue, worker w);

    /// All pushes of one id have the same lane. All nodes must agree on it.
    static std::size_t of(std::string_view key);
    bool has(std::string_view key) const { return usable_[of(key)]; }
    /// True if no further job of its lane should begin, so that the lane can go to another node.
    bool is_closing(std::string_view key) const { return closing_[of(key)]; }
    void sharers_changed();

private:
    std::weak_ptr<deciding::decisions_body> body_;
    std::string queue_;
    worker worker_;
    std::unique_ptr<timer> timer_;
    std::array<std::shared_ptr<deciding::tenure>, count> held_;
    some wanted_, applied_, usable_, closing_;
    std::int64_t granted_ms_ = 0; // the last time that a lane came
    bool must_read_ = false, is_reading_ = false, is_planned_ = false;

    void plan(std::chrono::milliseconds pause = std::chrono::milliseconds(10));
    void step();
    void read_sharers(deciding::decisions_body& body);
    void divide(std::vector<std::uint64_t> const& sharers, std::uint64_t own);
    void apply_for(deciding::decisions_body& body, std::size_t lane);
};

} // namespace dunlin
