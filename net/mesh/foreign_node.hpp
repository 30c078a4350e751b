// Foreign node: a node with another protocol number (net/link/protocol.hpp). It gets no link. But the handshake has the
// same form in all releases, so each side learns who the other is.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include "../error.hpp"
#include <string>

namespace dunlin {

struct foreign_node {
    node_id node{};
    std::string name, address, release;
    bool is_tool = false, listens = false;
    bool is_new = false; // it has no cluster yet (cluster_id in link.hpp)

    /// `release` is that of its introduction, and `reached_at` is the other end of the connection.
    static foreign_node of(node_id const& node, bytes_view hello, bytes_view release, std::string const& reached_at);
    /// True if it shows that a cluster with data runs. A program that does not listen may be a forgotten script.
    bool shows_cluster() const { return listens && !is_new; }
    /// Such as "node 1f0c22d7 'shop-1' at 10.0.0.7:7700 runs dunlin 0.6".
    std::string text() const;
};

/// The error net_error::wrong_version, as the handshake throws it.
struct met_foreign_node : boost::system::system_error {
    foreign_node other;

    explicit met_foreign_node(foreign_node met);
};

} // namespace dunlin
