// Replication: exchanges the entries of one space with its peers, until all have the same entries. It is a state
// machine that uses no clock, no coroutines and no I/O.
//
// These are the exchanges of messages. `->` goes to the peer, and `<-` comes from it.
//   digest ->  <- same                  The heads are equal, so there is nothing more to do.
//   digest ->  <- heads  heads ->       The heads differ. Afterwards, both nodes know which entries they lack.
//   pull ->  <- range ...               The peer sends ranges of its log, until no entry is missing.
//   pull ->  <- behind                  The log no longer has the entries, or the state is much smaller than they are.
//   state_pull ->  <- state_chunk ...   After `behind`, this node fetches the peer's state in pieces.
//   push ->                             New entries of this node go to every peer; in batches if the node is busy.
//   hurry ->                            Somebody waits for copies of an entry, so the peer commits at once.
//   durable ->                          After a commit, the sender and the author of an entry learn that it is on disk.
//   closed ->  <- closed                Once runs were closed, the nodes compare closings (replication_closed.cpp).
//
// Pushes make replication fast, pulls make it complete. About once a second (+-20 %) the machine sends a digest to one
// peer, chosen at random. This alone repairs whatever was lost, reordered or dropped. There is no queue for a slow or
// dead peer: it misses pushes and pulls later. Entries that cannot be applied yet wait in a buffer, which may be
// dropped.
//
// While too many of its writes wait for the disk, a space takes no entries and does not pull. It pulls when it has room
// again. A range repeats the version vector of the pull that it answers (`basis`), so a late range does no harm.
//
// After this node has applied entries of other nodes, it sends its new heads to three peers, at most once in 100 ms.
// So entries spread to nodes that have no link to their author, at a cost that does not grow with the cluster. An entry
// whose author is linked is probably on its way, so it is pulled only after 20 ms.
//
// Links may be slow, and may be cut (pull_pace.hpp). So a large entry comes in slices, a state goes on where its link
// has ended, and a late answer counts. A large entry is pushed only to a peer that has shown a fast link.
//
// A space is quiet after ten digests without any news. Its digests may then become rarer, see `pull_quiet`.
//
// If an entry has the same writer and number as one of ours but another hash, it is not applied, and an alarm is
// raised. If this proves that two nodes run as the same writer, no more entries of it are applied (fork_detector.hpp).
//
// State   It keeps a few numbers for each writer and linked peer, and up to 1 MiB of waiting entries. Of a node that is
//         not linked, it keeps only which entries that node has on disk, and which it has confirmed.
// Threads Used only on the executor of the space. The caller passes in the current time and the random numbers.
// Errors  They are returned as events in `actions`.
// Source  This is Scuttlebutt reconciliation (van Renesse 2008), with pushes and delta dependencies.
//         `docs/internals/wire.md` describes the messages.
//
// Folder net/gossip/: how a space becomes equal on all nodes, as a machine without I/O. Read next: heads.hpp (what a
// node has of each writer) and ephemeral_table.hpp (values that are not stored). The other files are parts of the
// machine.
#pragma once
#include "../system/seams.hpp"
#include "../wire/message.hpp"
#include "confirmed.hpp"
#include "durable_copies.hpp"
#include "fork_detector.hpp"
#include "pull_pace.hpp"
#include "push_pace.hpp"
#include "reorder_buffer.hpp"
#include <list>
#include <set>

namespace dunlin {

using peer_number = std::uint32_t;
using instant = std::chrono::nanoseconds; // of clock::steady_now()

struct log_range {
    std::vector<series> list; // entries above the requested vector, in an order in which they can be applied
    bool more = false;
    bool behind = false;        // some of the requested entries were dropped from the log
    bool state_is_less = false; // the state is much smaller than all entries that were asked for
    bool is_long = false;       // these are most entries, they fill many ranges, and the state could be sent
};

/// A token with this bit lets the receiver ask for pieces in advance: an empty cursor stands for the next piece.
constexpr std::uint64_t token_allows_window = std::uint64_t(1) << 40;

/// With this bit, the sender also takes a paced_request as the cursor, and keeps the transfer when the link ends.
constexpr std::uint64_t token_allows_resuming = std::uint64_t(1) << 41;

///   0xFF | u size of a slice, or 0 at the end of the transfer | [u ticket, cursor at which it goes on]
struct paced_request {
    std::uint64_t slice_bytes = 0, ticket = 0; // without a ticket, it asks for the next piece
    std::string cursor{};

    std::string bytes() const;
    static std::optional<paced_request> read(word::state_pull const& of);
};

struct state_piece {
    std::uint64_t token = 0; // names this transfer; chosen by the space at the first piece; never 0
    std::string bytes;       // at most wire_bounds::chunk_max
    std::string next;
    bool last = false;
    bool gone = false; // the transfer cannot go on: begin again
};

/// What the replication machine needs from a space; lib implements it. The space answers each request once, now or
/// later, by calling a function of `replication`.
class replica {
public:
    virtual ~replica() = default;
    /// The heads of all applied entries. Their numbers are the applied vector.
    virtual heads const& known() const = 0;
    /// For each writer, the number of its last entry that is on disk. All zero if the space has no file.
    virtual version_vector const& durable() const = 0;
    /// For each writer, the number of its last entry that was dropped from the log.
    virtual version_vector const& last_dropped() const = 0;
    /// Applies an entry that has passed heads::check(), and advances known(). Returns false if it refuses the entry;
    /// then nothing has changed. May call sealed().
    virtual bool absorb(entry const& e, entry_body const& body) = 0;
    /// The greatest entry number that this node accepts from the writer. There is a limit if the writer's node was
    /// removed from the cluster, or if this node has reported the run's last entry so that the run can be closed
    /// (lib/space/core/members/closing.hpp).
    virtual std::uint64_t most_of(writer_id const&) const { return dot::number_max; }
    /// True while the space can take no entries, for example because too many writes wait for the disk. The space
    /// calls room() when it can take entries again.
    virtual bool full() const = 0;

    /// Reads the log entries above `have`. The space answers with log_read().
    virtual void read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes) = 0;
    /// Reads one piece of the state, for a peer. A slice size may follow the cursor, as a number.
    /// The space answers with state_read().
    virtual void read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor) = 0;
    /// The transfer has ended: the space may forget it.
    virtual void drop_state(std::uint64_t) {}
    /// Stores one piece of an incoming state. The space answers with state_staged().
    virtual void stage_state(std::string bytes) = 0;
    /// Joins the incoming state and its heads, once all pieces are stored. The space answers with state_finished().
    virtual void finish_state() = 0;
    virtual void abandon_state() = 0;
    /// True if the objects in memory exceed their limit. They cannot leave it while a first state is incomplete.
    virtual bool is_short_of_memory() const { return false; }
    /// Like most_of(), for a state of `node` that has all entries of that node which we have. The limit for a closing
    /// does not hold for the node that proposed it: it has more entries only after it has withdrawn the proposal.
    virtual std::uint64_t most_in_state_of(node_id const&, writer_id const& w) const { return most_of(w); }
};

namespace event {
struct send {
    peer_number to = 0;
    space_message content;
};
struct fork_proved {
    writer_id writer{};
    std::uint64_t number = 0;
};
struct fork_alarm {
    peer_number from = 0;
    writer_id writer{};
    std::uint64_t number = 0;
};
struct entry_refused {
    peer_number from = 0;
    writer_id writer{};
    std::uint64_t number = 0;
};
/// A peer sent entries of our present writer that this node has not made. The peer lies, or this process was cloned.
struct own_forged {
    peer_number from = 0;
    std::uint64_t number = 0;
};
/// The closings of the other node differ from ours, so it belongs to another cluster.
struct stranger {
    node_id node{};
};
/// A peer says that this copy of the space is too old: nobody can tell any more which entries it lacks.
struct outdated {};
/// copies() may return more than before.
struct copies_changed {};
/// The space has caught up with the cluster.
struct synced {};
/// A peer waits for our disk, so what is queued must be committed at once.
struct hurry {};
} // namespace event
using action = std::variant<event::send, event::fork_proved, event::fork_alarm, event::entry_refused, event::own_forged,
                            event::stranger, event::outdated, event::copies_changed, event::synced, event::hurry>;
using actions = std::vector<action>;

/// How far a peer is from having all entries of this node on its disk (replication::hand_over()).
struct handover {
    enum class stage : std::uint8_t {
        complete,
        sending,    // the peer lacks entries, and can pull them
        dropped,    // the peer lacks entries that were dropped from our log
        not_synced, // the peer has not caught up with the cluster, or is being repaired itself
        no_answer,
        not_linked,
        not_ready, // this space cannot hand over at the moment
    };
    stage is = stage::complete;
    std::uint64_t missing = 0; // entries that are not on the disk of the peer
};

struct replication_bounds {
    std::chrono::milliseconds pull_every{1000};
    std::chrono::milliseconds pull_quiet{1000}; // in a quiet space, the pause between digests doubles up to this
    std::chrono::milliseconds heads_every{100};
    std::size_t heads_fanout = 3;                // peers that are told of new heads each time
    std::chrono::milliseconds push_patience{20}; // how long to wait for a push that is probably on its way
    std::size_t busy_entries = 12;               // see push_pace.hpp
    std::chrono::milliseconds push_delay{5};
    std::size_t gathered_bytes = 64 << 10; // a batch of entries is pushed when it has this size
    std::chrono::milliseconds pull_deadline{5000};
    std::chrono::milliseconds state_deadline{10000}; // how long to wait for one piece of a state
    // A state transfer that has lost its link is awaited for as long as it has run, but at most for this long.
    std::chrono::milliseconds state_alone{30'000};
    // If no other peer can help. A first state is given up sooner, because its space cannot evict meanwhile.
    std::chrono::hours state_kept{24}, first_state_kept{1};
    std::chrono::milliseconds withdrawal_patience{30'000}; // see await_withdrawal()
    std::size_t state_bytes_s = 128;                       // bytes per second; a slower state transfer may be given up
    std::size_t first_pull_bytes = 16 << 10, range_bytes = 256 << 10;
    std::size_t large_push_bytes = 128 << 10, sliced_bytes_max = 5 << 20;
    std::size_t window_bytes = 8 << 20;     // of the pieces of a state that are requested, and not yet being written
    std::chrono::milliseconds far_pull{50}; // a peer whose full range takes so long is asked for its state instead
    std::size_t buffer_entries = 1024;
    std::size_t buffer_bytes = 1 << 20;
    std::size_t held_bytes = 64 << 10;
    std::size_t peers = 512;
    std::size_t holders = 1024; // nodes whose durable vectors are kept
    std::size_t reads = 8;      // log reads at a time, to answer pulls
    /// The most states that are sent at a time. One of these transfers is reserved for counted peers (see count()).
    std::size_t transfers = 3;
    /// If the state is much smaller than the entries that a peer lacks, we answer its pull with `behind`, so that it
    /// takes the state. After this many such answers, the peer gets the entries anyway.
    unsigned advices = 3;
    /// If a peer has dropped at most this many of the entries that we lack, we try another peer's log before we take
    /// the state.
    std::uint64_t few_entries = 10'000;
};

/// Since when a space has asked for what it lacks, without getting further.
struct stall {
    node_id peer{};
    instant since{};
    bool is_owed = false; // the peer is known to have something for this node, so losing the link does not end the wait
};

class replication {
    struct peer {
        peer_number number = 0;
        node_id node{};
        bool counted = false, congested = false, synced = false;
        bool is_whole = false;     // its heads have said so, see become_whole()
        bool is_far = false;       // see far_pull
        bool is_fast = false;      // its last pull has asked for a full range
        bool heard = false;        // we know all heads of the peer
        bool unknown_more = false; // the peer has entries of a writer that has no slot here
        /// Set if the peer has entries that this node refuses (replica::most_of()). We then do not take its state.
        bool has_refused = false;
        instant withdrawn_since{};  // since when the peer has had entries that we refuse only because of its proposal
        instant catching_until{};   // no pushes to the peer before this time: it is catching up by pulling
        instant in_a_hurry_until{}; // it has sent `hurry` lately
        instant not_before{};       // no pulls from the peer before this time: it was busy, or its state failed
        // `known`: the entries that the peer has. `offered`: those that we need not announce to it any more.
        // `sent_durable`: those that we have told it are on our disk.
        version_vector known, offered, sent_durable;
        std::uint64_t durable_sent = 0;
        by_slot<std::uint32_t> owed; // slots whose durable numbers we still have to send to the peer
        by_slot<bool> owes;
        std::set<writer_id> suspects; // writers ignored on this link: the peer sent a wrong entry of theirs
        std::uint64_t reading = 0;    // id of the running read_log() for the peer's pull; 0: none
        word::pull pulled;
        unsigned fruitless = 0;      // pulls in a row that brought nothing
        unsigned states_advised = 0; // how often we advised the peer to take the state since it last caught up
        // The number of closings in the last `closed` message from the peer, and to the peer. Empty before the first.
        std::optional<std::uint64_t> closing, told_closing;
        bool apart = false;            // we take no entries from the peer: it has missed closings, or is `foreign`
        bool foreign = false;          // the peer's closings differ from ours: it belongs to another cluster
        unsigned asked = 0;            // digests that the peer has not answered yet
        std::uint64_t digest_sent = 0; // the digest that we sent last
        enum class check { not_asked, asked, answered };
        check last_check = check::not_asked; // has_sent_all() asks for the peer's heads once
        bool has_answered = false;           // the peer has sent heads since this round of hand_over() began
        // The entry of our last `hurry` to the peer, and that of its `hurry` to us while we lack that entry.
        writer_number hurried, awaits;
        pull_pace pace;
        instant linked_at{};
        std::uint64_t sliced_hash = 0, sliced_bytes = 0; // what it has of a large entry
    };
    struct pull_under_way {
        peer_number from = 0;
        std::uint64_t ticket = 0; // id of the pull, repeated in its answer; 0: no pull is under way
        instant deadline{};
    };
    struct transfer_in {
        bool active = false, last = false;
        bool is_first = false;
        bool is_paused = false;           // its link has ended
        std::size_t asked = 0;            // pieces that are requested now
        std::size_t timed = 0;            // so many of them end the round that began at `timed_since`
        std::size_t largest = 1;          // bytes of a piece
        std::list<std::string> arrived;   // they wait until earlier ones are on disk
        unsigned staging = 0, staged = 0; // number of pieces: being written to disk, and already on disk
        peer_number from = 0;
        std::uint64_t token = 0;
        node_id node{};
        std::string next, expected; // the cursor of the next piece, and the one that it will name
        instant deadline{}, timed_since{};
        instant heard{}, spent{}; // the time of the last piece, and how long it has run until then
        version_vector wanted;    // what the peer had when the link ended
        std::uint64_t bytes = 0;
    };
    struct transfer_out {
        peer_number to = 0;
        std::uint64_t request = 0; // id of the running read_state() call; 0: none
        std::uint64_t token = 0;   // names the transfer; chosen by the space
        std::string cursor;        // of the piece that is being read, or else of the next one
        instant deadline{};
        std::size_t owed = 0;          // pieces that the peer has requested in advance
        std::uint64_t slice_bytes = 0; // 0: the peer cannot resume
    };
    struct handover_round {
        version_vector wanted;
        bool is_last = false;
    };
    struct absorbed {
        std::size_t applied = 0;
        bool stuck = false;
        bool is_on_its_way = false; // what it is stuck on comes from other linked nodes
    };

    replica& space_;
    writer_id own_;
    replication_bounds bounds_;
    std::vector<peer> peers_;
    durable_copies copies_;
    dunlin::confirmed confirmed_{bounds_.holders};
    pull_under_way pull_;
    transfer_in in_;
    word::slice sliced_; // the beginning of a large entry
    std::map<node_id, pull_pace> cut_paces_;
    std::uint64_t pulled_bytes_ = 0, furthest_state_bytes_ = 0;
    std::optional<stall> stall_;
    std::vector<transfer_out> serving_;
    reorder_buffer waiting_;
    std::vector<series> held_; // own entries that are sent when they are durable
    std::size_t held_bytes_ = 0;
    std::uint64_t held_until_ = 0, shown_own_ = 0;
    push_pace pace_{bounds_.busy_entries, bounds_.push_delay};
    series gathered_;           // own entries that are pushed at push_due_
    version_vector announced_;  // the heads at the last announcement
    std::size_t next_told_ = 0; // the index of the peer that gets the next announcement
    std::set<node_id> relayed_;
    bool has_deferred_ = false; // reports of the disk wait for the next push or announcement
    bool must_relay_ = false;   // an entry of these nodes has come since the last announcement
    dot hurried_;               // the entry of the last hurry()
    fork_detector forks_;
    instant now_{}; // the time that was passed to the latest call
    instant next_pull_{}, heads_due_{}, first_peer_{}, push_due_{};
    instant patient_until_{};   // until then, what is missing is expected by a push
    unsigned quiet_rounds_ = 0; // digests since the last news
    bool started_ = false, synced_ = false, wanted_ = false, is_new_copy_ = false, misses_peer_ = false;
    std::set<node_id> first_sources_;
    bool is_whole_ = false, seeks_whole_peer_ = false;
    bool is_refusing_ = false; // see refuse_entries()
    std::uint64_t last_request_ = 0;
    entry_body body_;
    std::optional<handover_round> handover_;
    std::optional<node_id> source_; // see refill_from()

public:
    replication(replica& space, writer_id const& own, replication_bounds bounds = {});
    replication(replication const&) = delete;
    replication& operator=(replication const&) = delete;

    void peer_up(peer_number p, node_id const& node, bool counted, instant now, actions& out);
    void peer_down(peer_number p, instant now, actions& out);
    /// Sets whether `node` counts in copies() and witnesses(). The roster decides that. The node need not be linked.
    void count(node_id const& node, bool counted, actions& out);
    /// Sets whether the link has too many unsent bytes.
    void congested(peer_number p, bool is, instant now, actions& out);

    void receive(peer_number from, space_message&& content, instant now, actions& out);
    /// Like a push, for entries that have come without a link.
    void offered(series const& s, instant now, actions& out) {
        wake(now);
        take(nullptr, s, now, out);
    }
    /// In place of receive(), while the space cannot be read. Answers a request with `busy`, and ignores all else.
    void decline(peer_number from, space_message const& content, actions& out);
    void tick(instant now, chance& random, actions& out);
    /// When tick() wants to be called.
    instant next_tick() const;
    void prefetch() const;
    /// True if nothing has happened for a while.
    bool is_quiet() const { return quiet_rounds_ >= quiet_after; }

    /// Pushes new entries of this node, which it has already applied, to the peers. With `hold`, these entries and all
    /// later ones are held back until these are on disk.
    void sealed(series const& s, bool hold, actions& out);
    /// Like sealed(), but a busy node gathers the entries for a moment (push_pace.hpp).
    /// If a batch leaves before its tick, it returns a time to which that tick may be put off.
    std::optional<instant> publish(series const& s, bool hold, instant now, actions& out);
    /// Pushes the gathered entries now.
    void push_gathered(actions& out);
    /// Asks the counted peers to commit at once, because somebody waits for copies of this entry.
    void hurry(dot change, actions& out);
    /// Call it when the durable vector has grown. With `may_defer`, reports that no peer has asked for with `hurry` can
    /// wait for the next push or announcement.
    void committed(actions& out, bool may_defer = false);
    /// Call it when replica::full() has become false. Pulls the entries that the space could not take meanwhile.
    void room(instant now, actions& out);

    void log_read(std::uint64_t request, log_range&& read, instant now, actions& out);
    void state_read(std::uint64_t request, state_piece&& piece, instant now, actions& out);
    void state_staged(bool ok, instant now, actions& out);
    void state_finished(bool ok, instant now, actions& out);

    /// How many other nodes have the entry on disk. Only counted nodes are included (see count()).
    std::size_t copies(writer_id const& w, std::uint64_t number) const { return copies_.copies(w, number); }
    std::vector<node_id> holders(writer_id const& w, std::uint64_t number) const { return copies_.holders(w, number); }
    /// Counts the peers that have our entry `number` on disk, and no more of our node's other runs than `seen` lists
    /// (durable_copies.hpp). A peer reports all runs of our node in one message, so its numbers are from one moment.
    std::vector<node_id> witnesses(std::uint64_t number, durable_copies::slot_numbers const& seen) const {
        return copies_.witnesses(number, seen);
    }
    dunlin::confirmed& confirmed() { return confirmed_; }
    /// Call it after a closing. Sends the new number of closings to all peers.
    void closed(actions& out);
    /// Whether some peer says that it has entries of the writer above this number, or the writer's node has entries
    /// that this node refuses.
    bool is_claimed_above(writer_id const& w, std::uint64_t number) const;
    std::vector<node_id> linked() const;
    /// The number of links to counted nodes.
    std::size_t counted_links() const;
    bool is_linked(node_id const& node) const;
    bool is_counted(node_id const& node) const { return copies_.is_counted(node); }
    std::vector<node_id> counted() const { return copies_.counted(); }
    std::optional<node_id> node_at(peer_number p) const;
    /// True if every peer has sent its heads, and this node has all these entries.
    bool is_level() const;
    /// Whether every peer has all entries of this run. Call it when the run writes no more. The first call asks the
    /// peers for their heads.
    bool has_sent_all(actions& out);
    /// True if the node is linked, or is counted in copies(). Only such nodes are given rights of bounded counters, so
    /// no rights go to a node that is gone.
    bool is_near(node_id const& node) const;
    bool synced() const { return synced_; }
    /// For a copy that has never been synced, also in earlier runs.
    void set_new_copy() { is_new_copy_ = true; }
    /// The synced nodes that had entries which such a copy lacked. Only they can tell that it has caught up, because
    /// another peer may be as empty.
    std::set<node_id>& first_sources() { return first_sources_; }
    std::set<node_id> const& first_sources() const { return first_sources_; }
    /// While this is set, it is not enough to have all entries of peers that are not synced themselves.
    void miss_peer(bool is_missed) { misses_peer_ = is_missed; }
    /// Marks the space as synced. This is for a node that has no peer to ask.
    void set_synced() { synced_ = true; }
    /// Like set_synced(), but reports event::synced.
    void become_synced(actions& out);
    /// While this is set, the space takes no entries and no state. It still serves its peers.
    void refuse_entries(bool is, instant now, actions& out);
    /// Sends all heads to every peer, so that each pulls what it lacks.
    void offer_all(actions& out);
    /// These nodes have no links to each other. So each of them is told of the entries of the others.
    void relay_between(std::set<node_id> nodes) { relayed_ = std::move(nodes); }
    /// For a shard: tells the peers that this copy has all of it. A node has many shards with few peers each. Pushes
    /// bring nearly all entries there, so from now on digests, announcements and reports of the disk are rare.
    void become_whole(actions& out);
    bool is_whole() const { return is_whole_; }
    /// True if this node is level with the peers that answer, and one is whole. While none is, it keeps asking.
    bool has_whole_source();
    /// True if each peer announces its new heads to all others.
    bool hears_all_heads() const { return peers_.size() <= bounds_.heads_fanout; }
    /// Asks the next peer for its whole state. Call it when data is missing here, for example after a damaged row.
    void want_state() {
        wanted_ = true;
        wake(now_);
    }
    /// From now on no entries of the writer are applied.
    void freeze(writer_id const& w) { forks_.freeze(w); }
    bool frozen(writer_id const& w) const { return forks_.is_frozen(w); }

    // The two halves of a repair (replication_repair.cpp).
    /// Makes the node `to` pull the entries that we had at the first call, and says how far it is. Call it again until
    /// that is complete. Then do the same with `is_last`: from then on the space takes no entries and no state.
    handover hand_over(node_id const& to, bool is_last, instant now, actions& out);
    /// Gives up a handover before its last round.
    void end_handover() { handover_.reset(); }
    /// The space takes no entries and is not synced until it has joined the state of this node.
    void refill_from(node_id const& source) { source_ = source; }
    bool awaits_refill() const { return source_.has_value(); }
    /// The bytes of the incoming state that have arrived so far.
    std::uint64_t state_bytes() const { return in_.bytes; }
    /// Of all ranges and states that this node has pulled.
    std::uint64_t pulled_bytes() const { return pulled_bytes_; }

    std::optional<stall> const& stalled() const { return stall_; }

    std::size_t waiting_entries() const { return waiting_.entries(); }
    std::size_t waiting_bytes() const { return waiting_.bytes(); }
    /// For tests: aborts if the state of the machine or the heads of the space are inconsistent. Call it between two
    /// calls of the machine, not from a function of `replica`. It visits all peers, writers and waiting entries.
    void check_invariants() const;

private:
    static constexpr unsigned quiet_after = 10;

    peer* find(peer_number p);
    void wake(instant now);
    bool is_on_its_way(peer const* named_by, writer_id const& w) const;
    void pull_unless_pushed(peer& p, bool is_on_its_way, instant now, actions& out);
    std::uint32_t own_slot() const { return space_.known().table().find(own_); }
    bool holding() const { return held_until_ != 0; }
    bool is_sealed_off() const { return is_refusing_ || (handover_ && handover_->is_last); }
    bool takes_entries() const { return !source_ && !is_sealed_off(); }
    bool says_synced() const { return synced_ && !handover_; }
    void refill(instant now, actions& out);
    std::uint64_t shown(std::uint32_t slot) const;
    bool lacks(peer const& p) const; // whether the peer has entries that we lack
    id_vector have(peer const& p) const;
    bool avoided(peer const& p, writer_id const& w) const;
    bool is_refused_in_state(peer const& p, writer_id const& w, std::uint64_t number) const;
    void await_withdrawal(peer& p, word::heads const& all, instant now, actions& out);
    peer& best_to_pull_from(peer& p);
    bool drags(peer const& other) const;
    void note_request(peer const& p);

    /// Gathered entries go first, because the message may name them.
    void send(peer const& p, space_message content, actions& out) {
        push_gathered(out);
        out.emplace_back(event::send{p.number, std::move(content)});
    }
    void send_heads(peer& p, bool complete, bool reply, actions& out, bool answer = false);
    void offer(peer& p, actions& out);
    instant next_beat(instant after) const;
    void plan_announcement(instant now);
    void flush_heads(instant now, actions& out);
    bool announce(peer& p, actions& out);
    bool learn_durable(peer const& p, std::uint64_t digest, actions& out);
    void push(series const& s, actions& out);
    void hurry(peer& p, actions& out);
    void report_durable(peer& p, actions& out);
    void report_deferred(actions& out);
    void ask(instant now, chance& random, actions& out);
    void send_digest(peer& p, std::uint64_t digest, actions& out);
    void pull_from(peer& p, instant now, actions& out);
    void take_state_from(peer& p, instant now, actions& out);
    void ask_for_pieces(peer& p, actions& out);
    void resume_state(peer& p, actions& out);
    void state_is_late(actions& out);
    bool can_resume() const { return in_.token & token_allows_resuming; }
    void fit_to_budget(peer& p, log_range& read, word::slice& part) const;
    void read_piece(transfer_out& t, std::uint64_t token, std::string cursor);
    void stage_next();
    void read_owed_piece(peer const& p);
    bool can_vouch(peer const& p) const {
        return p.synced && (first_sources_.empty() || first_sources_.contains(p.node));
    }
    void check_synced(peer const& p, actions& out);
    void expire(instant now, actions& out);
    std::uint64_t durable_digest() const { return copies_.digest(space_.durable()); }
    static void sort(id_vector& v);
    void check_peer(peer const& p) const;

    // Message handlers. digest, same and heads are in replication_heads.cpp. pull and state_pull are in
    // replication_serve.cpp. behind, state_chunk and busy are in replication_absorb.cpp. closed is in
    // replication_closed.cpp. durable and hurry are in replication_push.cpp.
    void on(peer& p, word::digest& w, instant now, actions& out);
    void on(peer& p, word::same& w, instant now, actions& out);
    void on(peer& p, word::heads& w, instant now, actions& out);
    void on(peer& p, word::pull& w, instant now, actions& out);
    void on(peer& p, word::range& w, instant now, actions& out);
    void on(peer& p, word::slice& w, instant now, actions& out);
    void on(peer& p, word::push& w, instant now, actions& out);
    void on(peer& p, word::durable& w, instant now, actions& out);
    void on(peer& p, word::behind& w, instant now, actions& out);
    void on(peer& p, word::state_pull& w, instant now, actions& out);
    void on(peer& p, word::state_chunk& w, instant now, actions& out);
    void on(peer& p, word::busy& w, instant now, actions& out);
    void on(peer&, word::ephemerals&, instant, actions&) {} // handled by ephemeral_table instead
    void on(peer&, word::progress&, instant, actions&) {}   // handled by progress_poll instead
    void on(peer&, word::compare&, instant, actions&) {}    // these two are handled in lib/space/core/verify/
    void on(peer&, word::compared&, instant, actions&) {}
    void on(peer&, word::keep&, instant, actions&) {} // these two are for drop_round
    void on(peer&, word::kept&, instant, actions&) {}
    void on(peer&, word::ask&, instant, actions&) {} // these four are for decisions
    void on(peer&, word::answer&, instant, actions&) {}
    void on(peer&, word::call&, instant, actions&) {}
    void on(peer&, word::reply&, instant, actions&) {}
    void on(peer&, word::archive&, instant, actions&) {}
    void on(peer& p, word::hurry& w, instant now, actions& out);
    void on(peer& p, word::closed& w, instant now, actions& out);
    void send_closed(peer& p, actions& out, bool outdated = false);
    bool understands(peer const& p, space_message const& content) const;
    bool has_what_is_closed(peer const& p, id_vector const& have) const;
    void abandon(instant now);
    void end_transfer(transfer_out& t);
    bool may_give_state(peer const& p) const;

    // replication_absorb.cpp: entries that come in
    absorbed take(peer* from, series const& s, instant now, actions& out);
    absorbed walk(peer* from, series const& s, instant now, actions& out);
    void drain(instant now, actions& out);
    void applied(peer* from, std::uint32_t slot, entry const& e, instant now, actions& out);
    void owe(peer& p, std::uint32_t slot);
    void vouch(peer const& p, std::uint32_t slot, writer_id const& w, std::uint64_t number, actions& out);
    void conflict(peer* p, writer_id const& w, std::uint64_t number, actions& out);
    void prove(writer_id const& w, std::uint64_t number, actions& out);
    void refuse(peer* p, writer_id const& w, std::uint64_t number, actions& out);
};

} // namespace dunlin
