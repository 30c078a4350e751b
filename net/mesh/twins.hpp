// Twins: finds two nodes that run with one identity, because a data folder was copied with it. Each takes over the
// links of the other.
//
// A third node sees them connect in turn: from a, from b, from a, from b. A node that has only moved does not come back
// to its old address. Each twin itself notices that a node with its own identity answers. This also happens when a node
// has dialled itself. But then both ends of the handshake are in this node, and report the same hash; with a twin, one
// end is missing. Pure; time is an argument.
// State: 64 nodes that connected lately, and 16 handshakes of which one end is known.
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
    std::string hash;  // hash of the handshake; empty without a cluster key
    std::string hello; // the hello of the other end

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
    // Where each node connects from. The bool is true for IPv6: a node may use IPv4 and IPv6 in turn and be no twin.
    std::map<std::pair<node_id, bool>, place> places_;
    std::map<std::string, end> ends_; // handshakes of which only one end was reported, by their hash

public:
    /// A node has connected from `from`. If it connects from two places in turn, returns the other place.
    std::optional<std::string> came(node_id const& n, std::string const& from, std::chrono::nanoseconds now) {
        std::pair which(n, from.starts_with('['));
        if (!places_.contains(which) && places_.size() >= nodes_most)
            places_.clear(); // happens seldom, and the places are soon learned again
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

    /// Reports one end of a handshake with this node's own identity.
    void met_own(std::string const& hash, std::string const& address, std::chrono::nanoseconds now) {
        if (!ends_.erase(hash) && ends_.size() < ends_most) ends_[hash] = {address, now};
    }
    /// Returns the address of a twin, if met_own() has reported only one end of a handshake within look_after(). The
    /// other end was then in another node.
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
