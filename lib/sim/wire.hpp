// Wire: implements the hosts and connections of the simulated network. Private to network.cpp and wire.cpp.
//
// A connection has two ends, and one pipe for each direction:
//
//   end 0 ── pipe 0 ──> end 1
//   end 0 <── pipe 1 ── end 1
//
// A pipe keeps its bytes in one ring buffer: first the bytes that have arrived, then those in flight. It also knows
// when each segment in flight will arrive.
//
// Each pipe has one alarm (a timer of the simulation), for its first segment in flight. So segments arrive in order. An
// end is open, closed by its owner, or broken by the simulation. A broken end keeps its error for all later calls. The
// wire forgets a connection when both ends are closed or broken and nothing is in flight.
#pragma once
#include "network.hpp"

#include <cstring>
#include <map>
#include <set>

namespace dunlin::sim {

using boost::system::error_code;

class byte_ring {
    std::vector<std::uint8_t> space_;
    std::size_t first_ = 0, size_ = 0;

public:
    std::size_t size() const { return size_; }
    void append(void const* from, std::size_t n);
    void take(void* into, std::size_t n);
    void drop_first(std::size_t n);
    void drop_last(std::size_t n) { size_ -= n; }
    void clear() { first_ = size_ = 0; }
};

enum class segment_kind : std::uint8_t { data, end, reset };

struct segment {
    nanoseconds at;
    std::uint32_t bytes;
    segment_kind kind;
};

struct pipe {
    byte_ring bytes;
    std::size_t arrived = 0; ///< how many of `bytes` have arrived
    boost::circular_buffer<segment> flying{8};
    nanoseconds last_at{}, free_at{};
    alarm arrival;
    bool held = false;    ///< the path was blocked when the first segment should have arrived
    bool unacked = false; ///< a segment arrived, but the path for its acknowledgement is blocked
    bool ended = false;   ///< the end of the stream has arrived

    explicit pipe(world& w) : arrival(w) {}
};

struct host;

struct end {
    host& at;
    std::string remote;
    bool closed = false;
    bool wrote_end = false; ///< end_writing() was called
    error_code error;       ///< if set, this end is broken or closed
    pause reading, writing;
    alarm stall, reset;

    end(world& w, host& h) : at(h), stall(w), reset(w) {}
    bool open() const { return !error; }
};

struct connection {
    wire& in;
    /// Keeps the wire alive. The wire also owns this connection, until settle() or cut_off() ends that cycle.
    std::shared_ptr<wire> alive;
    std::uint64_t number;
    std::size_t window_bytes, index = 0;
    end ends[2];
    pipe pipes[2]; ///< ends[i] writes to pipes[i]

    connection(wire& w, std::uint64_t n, host& client, host& server);
};

struct listener {
    static constexpr std::size_t backlog_max = 128;
    host& at;
    std::uint16_t port;
    bool closed = false;
    pause accepting;
    boost::circular_buffer<std::shared_ptr<connection>> backlog{backlog_max};
};

struct host {
    std::string name;
    std::uint32_t number;
    bool up = true;
    std::uint16_t next_port = 40'000;
    std::map<std::uint16_t, std::shared_ptr<listener>> ports;
    std::unique_ptr<dunlin::transport> transport;

    std::uint16_t free_port();
};

class wire : public std::enable_shared_from_this<wire> {
    friend class network;
    using path = std::pair<std::uint32_t, std::uint32_t>;

    generator chance_;
    faults faults_;
    std::map<path, faults> faults_of_;
    std::set<path> blocked_;
    std::map<path, nanoseconds> clogged_;
    std::map<std::string, std::unique_ptr<host>, std::less<>> hosts_;
    std::map<std::string, std::vector<std::string>, std::less<>> names_, fronts_;
    std::size_t turns_ = 0;
    nanoseconds lookup_time_{0};
    std::vector<std::shared_ptr<connection>> connections_;
    std::uint64_t made_ = 0, carried_bytes_ = 0, carried_segments_ = 0;

    void send(connection& c, int side, std::uint32_t bytes, segment_kind kind);
    void arm(connection& c, int side);
    void arrive(connection& c, int side);
    void deliver(connection& c, int side, segment s);
    void refuse(connection& c, int side);
    void watch_stall(connection& c, int side);
    void drop_flying(pipe& p, std::size_t keep);
    void delay_flying(connection& c, int side, nanoseconds until);
    void resume_paths();
    void crash(host& h, death how);
    std::vector<std::shared_ptr<connection>> between(host const& a, host const& b) const;

public:
    world& in;

    explicit wire(world& w) : chance_(w.chance("network")), in(w) {}

    faults const& of(host const& from, host const& to) const;
    bool passes(host const& from, host const& to) const;
    nanoseconds delay(host const& from, host const& to);
    host* find(std::string_view name) const;
    /// The hosts that network::set_name() gave to this name. Null if there is no such name.
    std::vector<std::string> const* hosts_of(std::string_view name) const;
    /// The host to which the next connection to this name leads: see network::set_front().
    std::string behind(std::string const& name);
    nanoseconds lookup_time() const { return lookup_time_; }
    std::shared_ptr<connection> join(host& client, std::uint16_t client_port, listener& l);

    /// Sends as many of the `n` bytes as the window has room for, and returns their number.
    std::size_t push(connection& c, int side, void const* from, std::size_t n);
    /// Reads up to `n` of the bytes that have arrived.
    std::size_t take(connection& c, int side, void* into, std::size_t n);
    /// Half-closes the connection: the peer reads everything that was sent, and then the end of the stream.
    void end_writing(connection& c, int side);
    void close(connection& c, int side);
    void close(listener& l);
    void fail(connection& c, int side, error_code error, char const* why);
    void settle(connection& c);
    void cut_off();
};

/// Splits "n1:7" into name and port. Throws invalid_argument for anything else.
std::pair<std::string, std::uint16_t> parse_address(std::string_view address);

} // namespace dunlin::sim
