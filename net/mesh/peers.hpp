// Peers: decides which addresses this node dials, and which link stays if there are two links to the same node. It is a
// state machine that reads no clock and does no I/O.
//
// The source of an address decides when the address is forgotten:
//   seed      An address from the option `join` is never forgotten.
//   roster    An address from the roster is forgotten when the roster forgets it.
//   learned   An address that another node has reported is forgotten after ten failed dials in a row.
//
// An address is dialled when it is due. After a successful dial, it is not dialled while its node is linked. After a
// failed dial, it is due again after a back-off, which doubles from 0.1 s to 30 s. The actual wait is random, between
// half of the back-off and all of it. So nodes that have lost the same peer do not dial it at the same time.
//
// If a host name resolves to other addresses, these are dialled instead of the name, each shortly after the one before.
// They may belong to different nodes, or to this node, and that may change later. So a name in `join` is looked up
// again at least every 30 s, even while its nodes are linked.
//
// The address of a load balancer leads to one node now and to another one later. So if no node announces an address in
// `join` as its own, the address is dialled again, at growing intervals, even while the node that answered is linked.
//
// A node links to every node that it knows, because closings and moves of rights need all members.
//
// When two nodes dial each other at the same time, both keep the link that the node with the lower id has dialled. If a
// second link comes long after the first, the other node has lost the first, so the newer link stays.
// State   Each address takes about 200 bytes. The setting peers_bounds::addresses limits how many are learned.
// Threads Used only on one executor. The caller passes in the current time and the source of random numbers.
// Errors  It reports no errors. Input that cannot be accepted is ignored.
#pragma once
#include "../system/seams.hpp"
#include "../wire/message.hpp"
#include <map>

namespace dunlin {

using link_number = std::uint32_t;
using seed_answers = std::map<std::string, std::optional<node_id>>; // by address

struct peers_bounds {
    std::chrono::milliseconds back_off_least{100};
    std::chrono::milliseconds back_off_most{30'000};
    std::chrono::seconds race{10}; // two links to one node that are made within this time count as simultaneous
    /// The most links. It is above the size of a cluster, because nodes that join at once can exceed that.
    std::size_t links = 384;
    /// The most dials at a time. Up to the same number of further dials may be waiting for slow name lookups.
    std::size_t dials = 8;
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

    /// Returns the next address to dial now, and marks it as being dialled. Returns an empty string if none is due.
    std::string next_dial(std::chrono::nanoseconds now);
    /// The earliest time at which next_dial() may return an address, or max() if there is no such time.
    std::chrono::nanoseconds next_due(std::chrono::nanoseconds now) const;
    /// Reports that a dial has failed. `hopeless` means that another program, or a node with another key, has answered.
    void failed(std::string const& address, std::chrono::nanoseconds now, chance& random, bool hopeless = false);
    /// Ends the pauses after failed dials, because what made them fail may have changed.
    void try_again(std::chrono::nanoseconds now);
    /// Makes the host names in `join` due now.
    void look_up_again(std::chrono::nanoseconds now);
    /// Reports that the lookup of this name is slow. Another address may then be dialled in its place.
    void takes_long(std::string const& name);
    /// Reports that the host name resolves to these addresses. They are then dialled instead of the name.
    void leads_to(std::string const& name, std::vector<std::string> const& addresses, std::chrono::nanoseconds now,
                  chance& random);
    /// The host name that resolved to this address. If there is none, returns the address itself.
    std::string const& name_of(std::string const& address) const;
    /// Whether the name or address leads to a node that is linked.
    bool is_reached(std::string const& name) const;
    /// Whether this address belongs to another known node that is not linked now.
    bool has_lost(std::string const& address) const;
    /// Call it after failed(), if the dial has reached this very node.
    void led_here(std::string const& address);
    /// True if each known address has turned out to be this node.
    bool knows_only_itself() const;

    /// True if the seed is this address, or has resolved to it.
    bool stands_for(std::string const& seed, std::string const& address) const;
    /// The addresses for which this seed stands, each with the node that has answered there. A host name that stands
    /// for one address, or for none yet, is listed itself.
    seed_answers answers_at(std::string const& seed) const;

    /// Reports a new link. `dialled` is the address that we dialled, or empty if the other node dialled. Returns
    /// whether to keep the link. If it is kept, `replaced` may name an older link to the same node, which the caller
    /// must close.
    verdict linked(link_number link, node_id const& node, std::string const& dialled, std::chrono::nanoseconds now,
                   std::optional<link_number>& replaced);
    /// The link has ended: the addresses of its node will be dialled again.
    void unlinked(link_number link, std::chrono::nanoseconds now, chance& random);

    std::size_t links() const { return links_.size(); }
    bool is_linked(node_id const& n) const { return links_.contains(n); }
    /// The nodes whose id and address are known. The mesh sends this list to other nodes.
    std::vector<known_peer> known() const;

private:
    struct place { // what this node knows about one address
        source from = source::learned;
        std::optional<node_id> node;
        bool dialling = false, slow = false, own = false;
        bool leads_on = false;   // this is a host name; the addresses that it resolves to are dialled
        std::string found_by{};  // the host name that resolved to this address
        bool is_its_own = false; // `node` announces this address itself; otherwise several nodes may share it
        unsigned tries = 0;      // successful dials of an address that may be shared; each doubles the next pause
        bool led_here = false;   // the last dial has reached this node; a shared address may lead elsewhere later
        std::vector<std::string> resolved{}; // of a host name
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
    bool has_enough_links() const { return links_.size() >= bounds_.links; }
};

} // namespace dunlin
