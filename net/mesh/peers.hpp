// Peers: which addresses to dial, and which of two links to the same node stays. A state machine: no clock, no I/O.
//
//   seed (of `join`)     never forgotten                       due --dial--> dialing --linked--> at rest while linked
//   roster               until the roster forgets it            ^                |
//   learned (gossip)     forgotten after ten failures in a row  +--- back-off ---+ failed
//
// If a host name resolves to other addresses, these are dialled instead of the name, each shortly after the one before.
// They may belong to different nodes, or to this node, and that may change later. So a name in `join` is looked up
// again at least every 30 s, even while its nodes are linked.
//
// The address of a load balancer leads to one node now and to another one later. So if no node announces an address in
// `join` as its own, the address is dialled again, at growing intervals, even while the node that answered is linked.
//
// With at most twice `links` nodes, each pair of nodes has one link. If a node knows more nodes than that, it dials
// until it has `links` links. When two nodes dial each other at the same time, both keep the link that the node with
// the lower id has dialled. If a second link comes long after the first, the other node has lost the first, so the
// newer link stays. The back-off doubles from 0.1 s to 30 s. The actual wait is random, between half of the back-off
// and all of it, so that nodes that have lost the same peer do not dial it together.
// State   at most `addresses` entries of some 200 bytes.
// Threads one executor. Time and random numbers are arguments.
// Errors  none; input that cannot be accepted is ignored.
#pragma once
#include "../system/seams.hpp"
#include "../wire/message.hpp"
#include <map>

namespace dunlin {

using link_number = std::uint32_t;

struct peers_bounds {
    std::chrono::milliseconds back_off_least{100};
    std::chrono::milliseconds back_off_most{30'000};
    std::chrono::seconds race{10};       // two links to one node that are made within this time count as simultaneous
    std::size_t links = 32;              // in a large cluster a node dials up to this many, and accepts twice as many
    std::size_t dials = 8;               // dials at a time; as many again may wait for slow name lookups
    std::chrono::milliseconds turn{250}; // pause before dialling the next new address of a host name
    // Shortest and longest pause between dials of an address that may lead to several nodes, like a load balancer's.
    std::chrono::seconds behind_least{15}, behind_most{3600};
    std::size_t addresses = 1024;
    unsigned failures = 10; // a learned address is forgotten after this many failures in a row
};

class peers {
public:
    enum class source : std::uint8_t { learned, roster, seed };
    enum class verdict : std::uint8_t { keep, drop };

    explicit peers(node_id const& own, peers_bounds bounds = {}) : own_(own), bounds_(bounds) {}

    void seed(std::string const& address);
    /// True if an address of the node was new.
    bool learn(known_peer const& p, source from = source::learned);
    /// The roster has removed the node: forgets its addresses.
    void forget(node_id const& n);
    /// Marks an address as our own, so that it is never dialled. The exception is a host name that is also in the
    /// option `join`, because it may resolve to other nodes too.
    void own_address(std::string const& address);

    /// The next address to dial now; it is marked as being dialled. Empty: none.
    std::string next_dial(std::chrono::nanoseconds now);
    /// When next_dial() may return an address; max(): never.
    std::chrono::nanoseconds next_due(std::chrono::nanoseconds now) const;
    /// Dialling has failed. `hopeless`: another program answers there, or a node with another key.
    void failed(std::string const& address, std::chrono::nanoseconds now, chance& random, bool hopeless = false);
    /// Reports that the lookup of this name is slow. Another address may then be dialled in its place.
    void takes_long(std::string const& name);
    /// The name was looked up and has these addresses: they are dialled instead of it.
    void leads_to(std::string const& name, std::vector<std::string> const& addresses, std::chrono::nanoseconds now,
                  chance& random);
    /// The name that led to the address; if there is none, the address itself.
    std::string const& name_of(std::string const& address) const;
    /// Whether the name or address leads to a node that is linked.
    bool is_reached(std::string const& name) const;
    /// Whether this address belongs to another known node that is not linked now.
    bool has_lost(std::string const& address) const;

    /// Reports a new link. `dialled` is the address that we dialled, or empty if the other node dialled. Returns
    /// whether to keep the link. If it is kept, `replaced` may name an older link to the same node, which the caller
    /// must close.
    verdict linked(link_number link, node_id const& node, std::string const& dialled, std::chrono::nanoseconds now,
                   std::optional<link_number>& replaced);
    /// The link has ended: the addresses of its node will be dialled again.
    void unlinked(link_number link, std::chrono::nanoseconds now, chance& random);

    std::size_t links() const { return links_.size(); }
    bool is_linked(node_id const& n) const { return links_.contains(n); }
    /// Nodes whose id and address are known, to tell other nodes.
    std::vector<known_peer> known() const;

private:
    struct place { // what this node knows about one address
        source from = source::learned;
        std::optional<node_id> node;
        bool dialling = false, slow = false, own = false;
        bool leads_on = false;   // this is a host name; the addresses that it resolves to are dialled
        std::string found_by{};  // the host name that resolved to this address
        bool is_its_own = false; // `node` announces this address itself; otherwise several nodes may share it
        unsigned tries = 0;      // successful dials while it may be shared; each doubles the pause before the next
        unsigned failures = 0;
        std::chrono::nanoseconds due{};
    };
    struct pair {
        link_number link = 0;
        bool by_us = false;
        std::chrono::nanoseconds since{};
    };
    node_id own_;
    peers_bounds bounds_;
    std::map<std::string, place> places_;
    std::map<node_id, std::string> names_;
    std::map<node_id, pair> links_;
    std::size_t dialling_ = 0, slow_ = 0;
    std::string last_dialled_;

    place* at(std::string const& address, source from);
    std::vector<node_id> dialled() const;
    bool wanted(place const& p, std::vector<node_id> const& dialled) const;
    bool may_lead_to_others(place const& p) const;
    bool preferred(pair const& p, node_id const& other) const { return p.by_us == (own_ < other); }
    void rest(place& p, std::chrono::nanoseconds now, chance& random) const;
    void ended(place& p);
    bool has_enough_links() const;
};

} // namespace dunlin
