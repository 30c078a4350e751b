// A simulated network: behaves like TCP between machines, in virtual time. The seed decides all delays and failures.
//
//   sim::network net(world);
//   dunlin::transport& at_n1 = net.attach("n1");      an address is "n1:1"; choose any port; 0 picks a free one
//
// A connection is an ordered, bounded pipe in each direction. A segment arrives after delay_min plus an exponential
// delay. It arrives later if it is lost and sent again, or if the path is clogged or slow. As in TCP, it never arrives
// out of order. So one connection never loses, repeats or reorders *messages*. That can happen only across connections,
// and the tests of the protocol machine cover it.
//
// The network can fail in these ways:
//   - While a path is blocked, its bytes are held back. After stall_limit the sender gets timed_out. Its peer notices
//     nothing, so the connection is half open.
//   - When the path heals, the held bytes arrive, or the connection breaks (with probability heal_break).
//   - A peer that sends to a broken or closed end gets a reset, as soon as the path back is open.
//   - If a process crashes, its kernel still runs. Peers see the end of the stream or a reset, and new connections are
//     refused.
//   - If a host loses power, peers see nothing. After restart(), a peer that sends on an old connection gets a reset.
//
// To crash a node, call network::crash, then world::kill, then destroy the node.
// Bounds    A connection holds window_bytes in each direction; beyond that, a write waits for the reader. At most
//           backlog_max connections may wait to be accepted.
// Lifetime  The world must outlive the network. Streams may outlive the network, and then get connection_reset.
// Errors    Connecting can fail with host_not_found, connection_refused or timed_out, and listening with
//           address_in_use. A stream can fail with eof, connection_reset or timed_out, and with operation_aborted after
//           close() or a cancellation.
#pragma once
#include "world.hpp"

#include <initializer_list>
#include <memory>

namespace dunlin::sim {

/// How a path delays and breaks connections. Probabilities are for each segment.
struct faults {
    nanoseconds delay_min = std::chrono::microseconds(100);
    nanoseconds delay_mean = std::chrono::microseconds(400); ///< mean of the exponential part
    double loss = 0;
    nanoseconds retransmit = std::chrono::milliseconds(200); ///< delay after a loss; doubles if the loss repeats
    double clog = 0;                                         ///< probability of a delay of about clog_mean
    nanoseconds clog_mean = std::chrono::seconds(2);
    double reset = 0;        ///< probability that the connection breaks
    double half_open = 0;    ///< probability that only one side notices such a break
    double heal_break = 0.5; ///< probability that a connection breaks when its partition heals
    nanoseconds stall_limit = std::chrono::seconds(20);
    nanoseconds connect_limit = std::chrono::seconds(5);
    std::uint64_t bandwidth_bytes_per_s = 0; ///< 0: no limit
    std::size_t window_bytes = 64 << 10;     ///< for each direction; a change affects new connections only
    std::size_t segment_bytes = 4096;

    faults() {}
    /// Random values from wide ranges: loss 0 to 30 %, delay 0 to 30 ms, clogs, resets.
    static faults harsh(generator& chance);
};

enum class death { process, power };

class wire;

class network {
    std::shared_ptr<wire> wire_;

public:
    explicit network(world& w);
    ~network();
    network(network const&) = delete;

    /// Returns the transport of the host with that name. The first call creates the host. The transport lives as long
    /// as the network.
    transport& attach(std::string const& name);

    /// Makes `name` resolve to these hosts from now on. With an empty list the name does not exist.
    void set_name(std::string const& name, std::vector<std::string> hosts);
    /// Makes `name` an address that leads to these hosts in turn, like a service in Kubernetes: each new connection
    /// goes to the next host.
    void set_front(std::string const& name, std::vector<std::string> hosts);
    /// Sets how long it takes to look up a name that set_name() has defined. A long time simulates a name server that
    /// is down.
    void set_lookup_time(nanoseconds duration);

    void set_faults(faults f);
    /// Sets the faults only for data from `from` to `to`. A call of the overload above removes them again.
    void set_faults(std::string const& from, std::string const& to, faults f);

    void block(std::string const& from, std::string const& to);
    void unblock(std::string const& from, std::string const& to);
    /// Cuts the network between the groups. All hosts that you do not name form one more group.
    void partition(std::vector<std::vector<std::string>> const& groups);
    /// Opens all paths again.
    void heal();
    /// Delays all data from `from` to `to` until `duration` has passed.
    void clog(std::string const& from, std::string const& to, nanoseconds duration);
    /// Breaks every connection between two hosts. Both sides notice after a delay.
    void reset(std::string const& a, std::string const& b);
    /// Breaks the connections between the two hosts, but only at the end of `a`. `b` notices when it sends something.
    void half_open(std::string const& a, std::string const& b);

    void crash(std::string const& name, death how);
    /// Connects the host again after a power failure.
    void restart(std::string const& name);

    /// Connections of which at least one side is still open, or which still carry data.
    std::size_t connections() const;
    /// How many bytes and segments have arrived, in the whole network.
    std::uint64_t carried_bytes() const;
    std::uint64_t carried_segments() const;
};

} // namespace dunlin::sim
