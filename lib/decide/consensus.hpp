// Consensus: elects one decider, and lets it get one proposal after the other confirmed by most voters. It has no I/O.
//
// The nodes share two values, of which the greatest wins: a term and a proposal. They travel as ordinary changes of a
// space. The only exchange is the round (net/gossip/rounds.hpp). A round succeeds when more than half of the voters
// have answered as ready, and this node knows no greater term than its own. This is Paxos, with one instance at a time.
//
//   recovering ─▶ saving ─▶ following ◀─▶ standing ─▶ deciding ─▶ following
//
//   recovering  A run makes an entry. Answers of its earlier runs count no more where that entry is known. Unless it
//               trusts its file, it also learns what most *other* voters have.
//   saving      It waits until that is on its disk. From then on it is ready.
//   following   A voter that misses the decider asks the others. It stands only if most of them miss it too.
//   standing    It writes a greater term, and holds a round. Then it has every proposal that was ever confirmed.
//   deciding    It proposes the latest proposal again, under its own term. Each further one follows a confirmed one.
//
// The voters change in two proposals: first both sets must agree, and then only the new one. The founding is such a
// change, from all members to the first voters. The group then gets its rank (rank.hpp).
// Threads  It uses no clock, and needs no executor.
//
// Folder lib/decide/: what needs one winner: claims, sequences, stock and owners. Read next: decider.hpp (what goes
// into a proposal) and group.hpp (how this runs in a space).
#pragma once
#include "rank.hpp"
#include "voter_choice.hpp"

namespace dunlin::deciding {

/// What this node has of the values that the nodes share.
class shared_values {
public:
    virtual term const& greatest_term() const = 0;
    virtual proposal const& latest() const = 0;
    virtual bool knows_later_run(writer_id const& than) const = 0;
    /// 0 until a proposal has followed one that gives a rank.
    virtual std::uint64_t rank() const = 0;
    /// For a group that is founded now.
    virtual std::uint64_t new_rank() = 0;
    virtual std::uint64_t next_epoch() const = 0;

    /// Each of these three makes one entry. If one throws, the consensus goes on as if it was not called.
    virtual void announce_run() = 0;
    virtual void write(term const& t) = 0;
    virtual void write(proposal const& p) = 0;
    /// Asks the nodes for which consensus::asks() is true. Their answers go to consensus::count().
    virtual void begin_round() = 0;

protected:
    ~shared_values() = default;
};

/// The answer of one run in a round.
struct vote {
    writer_id run;
    bool is_ready = false, has_decider = false;
    intent plan = intent::stays;
};

class consensus {
public:
    enum class role : std::uint8_t { recovering, saving, following, standing, deciding };
    /// An idle decider holds a round this often, and each round is repeated this often.
    static constexpr std::chrono::milliseconds heartbeat{400};
    static constexpr std::chrono::milliseconds decider_silence{1500}, round_patience{2000};

    /// `trusts_file`: the file has all that earlier runs of this node have confirmed.
    consensus(shared_values& values, electorate const& roster, writer_id const& own, bool trusts_file)
        : values_(values), roster_(roster), own_(own), trusts_file_(trusts_file) {}

    // ---- events. Call step() after them
    /// An answer to the present round. This node's own answer comes here too.
    void count(vote const& v) { votes_.insert_or_assign(v.run.node, v); }
    /// An answer to any round.
    void hear(vote const& v, instant now);
    /// A question of that node. `leads`: it stands or decides.
    void asked_by(node_id const& n, bool leads, instant now);
    /// A link has ended, and these remain.
    void links_are(node_set const& linked);
    /// The file has turned out to be old, or to be from another group. This node recovers again.
    void doubt_file();
    /// A node that cannot save leads only if it is the only voter.
    void own_state_is(intent plan, bool can_save);
    /// Call it at least every 100 ms. It may write one entry.
    void step(instant now);

    // ---- what this node tells others
    role is() const { return role_; }
    bool leads() const { return role_ == role::standing || role_ == role::deciding; }
    vote own_vote(instant now) const { return {own_, role_ >= role::following, leads() || hears_decider(now), plan_}; }
    bool asks(node_id const& n) const;
    /// False if the node has answered the present round as well as it can.
    bool awaits(node_id const& n) const;
    bool has_round() const { return round_began_.has_value(); }

    // ---- the decider
    /// True if this node decides, and all that it has proposed is confirmed.
    bool is_idle() const { return role_ == role::deciding && !has_round(); }
    /// True if this term is about to end. The next proposal must then be empty.
    bool is_in_transition() const;
    instant elected_at() const { return elected_at_; }
    /// Makes the next proposal. Call it when is_idle(), after the writes of the latest one were applied. `is_awaited`:
    /// somebody waits for a round, even if there are no writes. Also call it without work, for the heartbeat.
    void propose(std::string writes, bool is_awaited, instant now);

    // ---- the operator
    /// Holds a round, so that votes() tells who answers.
    void probe(instant now);
    std::map<node_id, vote> const& votes() const { return votes_; }
    /// The nodes of which this node needs answers now: the voters, or at times all members.
    node_set needed() const;
    /// Makes this node the only voter, whatever the others say.
    void force();
    /// Gives up the office, and stands no more.
    void retire();

private:
    shared_values& values_;
    electorate const& roster_;
    writer_id const own_;
    bool trusts_file_;
    voter_choice choice_{roster_, own_.node};
    role role_ = role::recovering;
    intent plan_ = intent::stays;
    bool can_save_ = true, is_retired_ = false;
    term term_; // the greatest that step() has seen
    std::optional<instant> announced_at_, round_began_, decider_heard_, missing_since_;
    instant last_round_{}, elected_at_{};
    std::map<node_id, vote> votes_;

    bool hears_decider(instant now) const { return decider_heard_ && now < *decider_heard_ + decider_silence; }
    void begin_round(instant now);
    void follow();
    bool may_lead() const;
    void step_down();
    void stand(instant now);
    void recover(instant now);
    void stand_if_needed(instant now);
    void take_office(instant now);
    template <class Counts> std::size_t counted(node_set const& nodes, Counts counts) const;
    template <class Counts> bool has_quorum(Counts counts) const;
    bool has_recovered() const;
    node_set witnesses() const;
    node_set wanted_voters(node_set const& present, instant now);
};

} // namespace dunlin::deciding
