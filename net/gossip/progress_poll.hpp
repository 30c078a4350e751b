// Progress poll: finds the writers that have seen all entries that this node had when the poll began.
//
// After begin(), the message own_progress(true) is sent to each peer. Each answer is passed to receive().
//
// A peer may have made entries before it saw the polled ones. So its writer counts as informed only when this node has
// applied all entries that the writer made before its answer. Every entry of it that arrives later was then made with
// knowledge of the polled entries. The `heads` message cannot show this, because it does not say which run of a node
// sent it.
// Threads  It is used on the executor of the space.
#pragma once
#include "../../crdt/type/ops_context.hpp"
#include "replication.hpp"
#include <map>

namespace dunlin {

class progress_poll {
public:
    /// `on_disk`: the entries that this node has on disk; all applied entries, if it has no file.
    progress_poll(heads const& known, version_vector const& on_disk) : known_(known), saved_(on_disk) {}
    void own(writer_id const& w) { own_ = w; }
    void peer_up(peer_number p, node_id const& node) { peers_[p] = {node, std::nullopt}; }
    void peer_down(peer_number p) { peers_.erase(p); }
    /// The progress message of this node. With `reply`, it asks the peer to answer with its own. Empty if there are too
    /// many writers for one message.
    std::optional<word::progress> own_progress(bool reply) const;

    /// Begins a poll about the entries that this node has now.
    void begin();
    void receive(peer_number from, word::progress const& answer);
    /// The linked peers whose writers are not yet in informed().
    std::vector<peer_number> missing() const;
    /// The writers whose further entries are all made with knowledge of the polled entries. This run is one of them.
    /// So are closed runs, which write nothing more.
    slot_set informed() const;

private:
    struct peer {
        node_id node;
        /// The last entry that the peer had written when it confirmed the polled entries. Empty until it confirms.
        std::optional<writer_number> last;
    };
    heads const& known_;
    version_vector const& saved_;
    writer_id own_;
    std::map<peer_number, peer> peers_;
    version_vector wanted_;

    bool counts(peer const& p) const { return p.last && known_.covers(p.last->writer, p.last->number); }
};

} // namespace dunlin
