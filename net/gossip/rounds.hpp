// Rounds: finds out which nodes have on disk all that this node has, and makes this node learn what they have.
//
//   ask ->      "Answer when you have these entries on disk."
//   <- answer   "I have. This is all that my disk has."
//
// An answer counts only for the present round, and only when this node has applied all that it names. This node answers
// its own question by the same rule. The owner repeats the question, because messages may be dropped.
// State    At most four questions and one answer of each peer.
// Threads  It uses no clock, and needs no executor.
#pragma once
#include "replication.hpp"

namespace dunlin {

/// The entries of `some` as a message names them: sorted by writer, and without closed runs.
id_vector named_entries(heads const& known, version_vector const& some);
/// True if `some`, which are entries of a node with these heads, include the closings and entries that a peer names.
bool includes_entries(heads const& known, version_vector const& some, std::uint64_t closing, id_vector const& named);

class rounds {
public:
    /// `on_disk`: the entries that this node has on disk; all applied entries, if it has no file.
    rounds(heads const& known, version_vector const& on_disk, writer_id const& own)
        : known_(known), on_disk_(on_disk), own_(own) {}

    // ---- asking
    /// Begins a round about the entries that this node has now. No earlier round had this ticket.
    void begin(std::uint64_t ticket);
    word::ask const& question() const { return question_; }
    void receive(peer_number from, word::answer answer);
    /// Returns the answers that have begun to count since the last call.
    std::vector<word::answer> take_answers();
    /// Returns true once in each round: when this node has its own question on disk.
    bool take_own_answer();

    // ---- answering
    /// Returns true if the peer has asked this before.
    bool receive(peer_number from, word::ask question);
    /// Returns the answers that this node can give now. They carry `flags`.
    std::vector<std::pair<peer_number, word::answer>> take_due(std::uint64_t flags);
    /// True if a question waits, of a peer or of this node.
    bool has_questions() const { return !questions_.empty() || awaits_own_; }

    void peer_down(peer_number p);

private:
    heads const& known_;
    version_vector const& on_disk_;
    writer_id own_;
    word::ask question_;
    bool awaits_own_ = false;
    std::map<peer_number, word::answer> answers_;
    std::map<peer_number, std::vector<word::ask>> questions_; // the oldest first
    std::map<peer_number, std::uint64_t> last_tickets_;

    bool has_on_disk(word::ask const& q) const { return includes_entries(known_, on_disk_, q.closing, q.vector); }
};

} // namespace dunlin
