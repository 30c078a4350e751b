// Heads poll: finds out whether a space has all entries that its peers had when the poll began.
//
//   keep ->     <- kept     This names no entries. The ticket proves that what follows on the link is no old answer.
//   digest ->   <- heads    The digest is wrong on purpose. The replication pulls what these heads name.
//
// A peer sends no `kept` if its copy is not whole.
// Threads  Used only on the executor of the space.
#pragma once
#include "space_body.hpp"

namespace dunlin {

class heads_poll final : public space_observer, public std::enable_shared_from_this<heads_poll> {
public:
    struct standing {
        std::set<node_id> level;    // we have all that they had
        std::set<node_id> ahead;    // we lack entries that they had
        std::set<node_id> silent;   // they are linked in this space, and have not answered
        std::set<node_id> heard;    // they have sent any message since the last look
        bool awaits_answer = false; // some silent node is not suspected
    };

    /// `ticket` is random.
    explicit heads_poll(std::uint64_t ticket) : ticket_(ticket) {}

    /// Asks the peers that were not asked yet. With `repeats`, it asks again.
    standing look(space_body& s, bool repeats);
    /// Asks again twice a second, because a peer ignores the question until its copy is whole.
    standing look(space_body& s);
    /// True if each peer that has answered had these entries.
    bool all_had(id_vector const& entries) const;
    /// From now on, heads count without a ticket. Call it when old answers have had time to arrive.
    void waive_tickets() { needs_ticket_ = false; }

    bool receive(peer_number from, space_message& content) override;

private:
    std::uint64_t const ticket_;
    std::weak_ptr<space_body> space_;
    bool needs_ticket_ = true;
    std::optional<instant> asked_at_;
    std::set<peer_number> asked_, with_ticket_;
    std::set<node_id> heard_;
    std::map<node_id, id_vector> answers_;
};

} // namespace dunlin
