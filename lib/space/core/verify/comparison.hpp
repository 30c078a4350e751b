// Comparison: finds the objects of a space that differ from those of a peer, although both nodes have the same entries.
// It consists of two state machines, which use no clock and no I/O. `comparison` asks, `comparison_server` answers.
//
// A round compares all objects with one peer, a page at a time, in the order of their hashes. For each page:
//
//   1. The asking node copies its page. From then on it records the deltas for these objects (page_copy.hpp).
//   2. compare ->    It sends the range of hashes, and the version vector of the copy.
//   3. <- compared   The peer waits until it has these entries, and reads its own page. It answers with the sum of the
//                    digests, and with the vector that it had then. This vector covers the first one.
//   4. The asking node waits until it has these entries too, and applies exactly these to its copy.
//
// Both pages then contain the same entries, so their digests must be equal. Neither node stops writing, and their
// vectors never need to be equal. If the sums differ, the page is compared once more, with the name and digest of each
// object. Only this second comparison counts objects as different.
//
// The peers take turns. A peer is left out if our heads are still those at the start of its last complete round. A new
// link always gets a round, because the peer may have started with another file.
//
// State   One page of each machine, one question of each peer, and the differences from each peer (differences.hpp).
// Threads Used only on the executor of the space.
#pragma once
#include "../../../../net/gossip/replication.hpp"
#include "comparison_budget.hpp"
#include "differences.hpp"

namespace dunlin {

/// The objects of a space in a range of hashes, as they were when the space had applied the entries of `vector`.
class compared_page {
public:
    std::uint64_t last = 0; // the greatest hash of the range
    id_vector vector;
    std::uint64_t closings = 0; // the mark of the closed runs, which no vector lists
    instant work{};             // the time that was spent on this page so far

    virtual ~compared_page() = default;
    /// True if digests() can be computed for this later vector.
    virtual bool reaches(id_vector const& later) const = 0;
    /// The digests that the live objects with hashes up to `until` have at this vector. Empty if that fails.
    virtual std::optional<std::vector<object_digest>> digests(id_vector const& at, std::uint64_t until) = 0;
};

/// What a machine wants its space to do.
struct comparison_actions {
    std::vector<event::send> messages;
    /// Read the page that begins at this hash, and pass it to page_read(). Pass null if it cannot be read.
    std::optional<std::uint64_t> read_from;
    std::vector<comparison_result> alarms;
    std::vector<node_id> equal_again; // peers that differed before, and no longer do
};

std::uint64_t sum_of(std::vector<object_digest> const& objects);

class comparison {
public:
    /// The time for one page, from the request to read it until the entries of the peer have arrived.
    static constexpr std::chrono::seconds patience{15};
    /// A page is tried this often, with retry_pause in between. Then the round is broken off.
    static constexpr unsigned tries = 3;
    static constexpr std::chrono::seconds retry_pause{1};
    static constexpr std::size_t differing_peers_max = 1024;

    comparison(heads const& known, comparison_pace const& pace, comparison_budget& budget)
        : known_(known), pace_(pace), budget_(budget) {}

    void peer_up(peer_number p, node_id const& node, instant now);
    void peer_down(peer_number p, instant now, comparison_actions& out);
    /// Notes that the peer has asked a question itself. So its release can compare.
    void receive(peer_number from, word::compared&& answer, instant now, comparison_actions& out);
    void page_read(std::shared_ptr<compared_page> page, instant now, comparison_actions& out);
    /// Call it several times a second, and after new entries if awaits_entries() is true.
    void tick(instant now, comparison_actions& out);
    /// No tick() is needed before this time, unless an entry or a peer is added.
    instant tick_due() const;
    bool awaits_entries() const { return step_ && step_->answer; }

    /// Begins a round with each linked peer, without any pauses. Does nothing while such rounds are under way.
    void hurry(instant now, comparison_actions& out);
    /// The rounds of the last hurry(), whether they have ended or not.
    std::vector<comparison_result> hurried() const;

    /// How many objects differ from each node. A number stays until a complete round with this node gives another.
    std::map<node_id, std::uint64_t> const& differing() const { return differing_; }
    std::uint64_t complete_rounds() const { return complete_rounds_; }
    std::uint64_t compared_objects() const { return compared_objects_; }

private:
    using obstacle = comparison_result::obstacle;
    struct peer {
        node_id node{};
        instant first_round{};
        bool is_hurried = false;
        comparison_result round{};                  // a round that was broken off goes on at its next turn
        std::uint64_t heads_at_start = 0;           // the digest of our heads when `round` began
        std::optional<std::uint64_t> compared_at{}; // the same, for the last complete round
    };
    /// The turn of one peer: from the first page to the end of its round.
    struct turn {
        peer_number with = 0;
        unsigned failures = 0;
        bool wants_names = false;
        instant retry_at = instant::min();
    };
    /// The comparison of one page.
    struct step {
        std::uint64_t ticket = 0;
        instant deadline{};
        std::shared_ptr<compared_page> page{};
        std::optional<word::compared> answer{};
    };

    heads const& known_;
    comparison_pace const& pace_;
    comparison_budget& budget_;
    std::map<peer_number, peer> peers_;
    std::optional<turn> turn_;
    std::optional<step> step_;
    peer_number previous_ = 0; // the peer of the last turn
    std::uint64_t tickets_ = 0;
    std::uint64_t reading_ = 0; // the ticket of the page that is being read; 0: none
    instant not_before_ = instant::min();
    std::vector<comparison_result> hurried_; // those that have ended
    std::map<node_id, std::uint64_t> differing_;
    std::uint64_t complete_rounds_ = 0, compared_objects_ = 0;

    bool is_in_a_hurry() const;
    void begin_turn(instant now);
    void begin_step(instant now, comparison_actions& out);
    void conclude(instant now, comparison_actions& out);
    void end_step(instant now);
    void fail(obstacle why, instant now, comparison_actions& out);
    void end_round(peer& p, obstacle why, comparison_actions& out);
    void end_turn(obstacle why, instant now, comparison_actions& out);
};

class comparison_server {
public:
    /// How long a question waits for the entries that it names.
    static constexpr std::chrono::seconds patience{5};

    comparison_server(heads const& known, comparison_pace const& pace, comparison_budget& budget)
        : known_(known), pace_(pace), budget_(budget) {}

    /// A question replaces an earlier one of the same peer.
    void receive(peer_number from, word::compare&& question, instant now, comparison_actions& out);
    void peer_down(peer_number p);
    void page_read(std::shared_ptr<compared_page> const& page, instant now, comparison_actions& out);
    /// Call it several times a second, and after new entries if awaits_entries() is true.
    void tick(instant now, comparison_actions& out);
    bool awaits_entries() const { return !waiting_.empty() && !reading_; }
    bool has_questions() const { return !waiting_.empty(); }

private:
    struct request {
        peer_number from = 0;
        word::compare question;
        instant deadline{};
    };
    heads const& known_;
    comparison_pace const& pace_;
    comparison_budget& budget_;
    std::vector<request> waiting_; // the oldest first
    std::optional<request> reading_;
};

} // namespace dunlin
