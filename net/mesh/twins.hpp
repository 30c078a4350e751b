// Twins: detects two nodes that run with the same identity. This happens when a data folder is copied together with its
// identity file. Each twin then takes over the links of the other.
//
// Twins are detected in two independent ways.
//
// 1. A third node sees the same identity connect from two addresses alternately: from a, b, a and b again. A node
//    that has only moved does not come back to its old address. came() checks this.
//
// 2. A twin finds its own identity at the other end of a handshake. That also happens when a node has dialled itself.
//    The hash of the Noise handshake, which is equal at both ends, tells the two cases apart. A node that has dialled
//    itself runs both ends, so it reports this hash twice to met_own(). A twin reports it only once.
//
// The class reads no clock and does no I/O. The caller passes in the current time.
// State  It remembers up to 64 nodes that connected lately, and up to 16 handshakes of which only one end was reported.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include "../error.hpp"
#include <chrono>
#include <map>
#include <optional>
#include <string>

namespace dunlin {

/// The error net_error::self. Both ends of a handshake throw it when they find that they have the same identity.
struct met_itself : boost::system::system_error {
    std::string hash;  // hash of the Noise handshake, equal at both ends; empty without a cluster key
    std::string hello; // the `hello` message that the other end has sent

    met_itself(std::string const& address, std::string of, std::string received)
        : system_error(make_error_code(net_error::self), address), hash(std::move(of)), hello(std::move(received)) {}
};

class twins {
    static constexpr std::chrono::minutes lately{2};
    static constexpr std::chrono::seconds both_ends{3};
    static constexpr unsigned returns_least = 2;
    static constexpr std::size_t nodes_most = 64, ends_most = 16;

    struct place {
        std::string last, before;
        std::chrono::nanoseconds since{};
        unsigned returns = 0; // how many times in a row the node has connected from `before` again
    };
    struct end {
        std::string address;
        std::chrono::nanoseconds at{};
    };
    // The addresses from which each node connects. The bool in the key is true for IPv6. IPv4 and IPv6 are tracked
    // separately, because one node may alternate between them and must not be mistaken for twins.
    std::map<std::pair<node_id, bool>, place> places_;
    std::map<std::string, end> ends_; // handshakes of which only one end was reported, by their hash

public:
    /// Notes that node `n` has connected from `from`. If `n` keeps alternating between `from` and one other address, it
    /// has a twin, and that other address is returned.
    std::optional<std::string> came(node_id const& n, std::string const& from, std::chrono::nanoseconds now) {
        std::pair which(n, from.starts_with('['));
        if (!places_.contains(which) && places_.size() >= nodes_most)
            places_.clear(); // this happens seldom, and the addresses are soon learned again
        auto& p = places_[which];
        if (p.last != from) {
            bool returns = p.before == from && now - p.since <= lately;
            p.returns = returns ? p.returns + 1 : 0;
            p.before = p.last;
            p.last = from;
            p.since = now;
        }
        return p.returns >= returns_least ? std::optional(p.before) : std::nullopt;
    }

    /// Reports one end of a handshake in which the other side had this node's own identity.
    void met_own(std::string const& hash, std::string const& address, std::chrono::nanoseconds now) {
        if (!ends_.erase(hash) && ends_.size() < ends_most) ends_[hash] = {address, now};
    }
    /// Looks for a handshake of which met_own() got one end, but not the other end within the time look_after(). That
    /// other end was in a twin. Returns the twin's address, and forgets the handshake.
    std::optional<std::string> other_end(std::chrono::nanoseconds now) {
        for (auto it = ends_.begin(); it != ends_.end(); ++it)
            if (now - it->second.at >= both_ends) {
                auto address = it->second.address;
                ends_.erase(it);
                return address;
            }
        return {};
    }
    bool has_ends() const { return !ends_.empty(); }
    static constexpr std::chrono::seconds look_after() { return both_ends; }
};

} // namespace dunlin
