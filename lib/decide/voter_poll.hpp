// Voter poll: waits until a space has all entries that most voters had when the poll began.
// Threads  Used only on the executor of the node.
#pragma once
#include "../space/heads_poll.hpp"

namespace dunlin::deciding {

class voter_poll {
public:
    enum class state : std::uint8_t { waiting, level, unanswered };

    explicit voter_poll(space_body& space);

    /// Call it again after pause(), as long as it returns `waiting`.
    state look(std::set<node_id> const& voters);
    std::chrono::nanoseconds pause() const;
    /// By the wall clock.
    std::int64_t began_ms() const { return began_ms_; }

private:
    space_body& space_;
    std::int64_t const began_ms_;
    std::set<node_id> level_;
    std::shared_ptr<heads_poll> round_;
    instant round_began_{};
    std::chrono::seconds patience_{10};

    void begin_round();
};

} // namespace dunlin::deciding
