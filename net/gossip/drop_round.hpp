// Drop round: finds out that enough other nodes keep all entries of a space, before this node deletes its copy.
//
//   keep ->    "Answer when you have these entries on disk." The node repeats this until it has enough answers.
//   <- kept    Only a node that is not dropping the space itself answers.
//
// Only answers to the present round count. So two nodes can never each rely on the other: the one that has answered
// begins its own round later, and by then the other does not answer any more.
// Threads  Used only on the executor of the space.
#pragma once
#include "rounds.hpp"
#include <set>

namespace dunlin {

class drop_round {
public:
    /// Begins a round about the entries that this node has now. `ticket` is random.
    drop_round(heads const& known, std::uint64_t ticket)
        : question_{ticket, known.closed().closing(), named_entries(known, known.applied())}, digest_(known.digest()) {}

    /// False if the space has too many writers for one message.
    bool can_ask() const { return question_.vector.size() <= wire_bounds::vector_max; }
    word::keep const& question() const { return question_; }
    void receive(node_id const& from, word::kept const& answer) {
        if (answer.ticket == question_.ticket) keepers_.insert(from);
    }
    std::set<node_id> const& keepers() const { return keepers_; }
    /// False if this node has got further entries. The answers do not cover them, so a new round must begin.
    bool is_about(heads const& known) const { return known.digest() == digest_; }

    /// True if a node with these heads, and these entries on disk, has all that the question names.
    static bool has_all(word::keep const& question, heads const& known, version_vector const& on_disk) {
        return includes_entries(known, on_disk, question.closing, question.vector);
    }

private:
    word::keep question_;
    std::uint64_t digest_;
    std::set<node_id> keepers_;
};

} // namespace dunlin
