// Seams: four small interfaces through which dunlin gets all that it needs from the outside world. Each has a real
// implementation, and one for the simulator.
//
//   interface   provides                             real implementation         in the simulator (lib/sim)
//   clock       the time, and timers                 net/system.hpp              virtual time
//   chance      random bytes                         net/system.hpp (libsodium)  bytes computed from a seed
//   transport   streams of bytes between addresses   net/link/tcp.hpp            a network driven by a seed
//   (disk)      files, through SQLite's VFS          lib/store                   a disk that loses writes
//
// Only the implementations may name io_context, steady_timer, system_clock, random_device or randombytes. So the
// simulator runs the shipped code. A seam must live longer than everything that uses it; its owner is main() (through
// dunlin::node) or the simulator.
// Threads  An object of a seam is used on one executor. Several executors may share the struct `seams` itself.
// Errors   Operations throw boost::system::system_error.
//
// Folder net/system/: clock, random numbers, coroutines, addresses and ciphers. Read next: task_group.hpp (the owner of
// coroutines).
#pragma once
#include "../../crdt/bytes/boost_version.hpp"
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/buffer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace dunlin {

using boost::asio::any_io_executor;
using boost::asio::awaitable;

/// A timer holds at most one pending handler. It calls the handler on the executor that was given to make_timer(), and
/// never after cancel() or destruction.
class timer {
public:
    virtual ~timer() = default;
    /// Calls `handler` after `delay`. An earlier handler that is still pending is dropped.
    virtual void expires_after(std::chrono::nanoseconds delay, std::function<void()> handler) = 0;
    virtual void cancel() = 0;
};

class clock {
public:
    virtual ~clock() = default;
    /// Never goes back. Only differences between two values have a meaning.
    virtual std::chrono::nanoseconds steady_now() const = 0;
    /// The time since 1970, as this machine knows it. May jump forwards and backwards.
    virtual std::chrono::milliseconds wall_now() const = 0;
    virtual std::unique_ptr<timer> make_timer(any_io_executor executor) = 0;
};

class chance {
public:
    virtual ~chance() = default;
    virtual void fill(std::span<std::uint8_t> bytes) = 0;
    std::uint64_t next() {
        std::uint8_t b[8];
        fill(b);
        std::uint64_t n = 0;
        for (auto x : b) n = n << 8 | x;
        return n;
    }
    /// A random number below n (n > 0). It is uniform, except for a bias of at most n / 2^64.
    std::uint64_t below(std::uint64_t n) { return next() % n; }
};

/// An ordered, reliable stream of bytes, as TCP gives. One read and one write may be under way at a time.
class stream {
public:
    virtual ~stream() = default;
    /// Reads at least one byte; throws boost::asio::error::eof at the end.
    virtual awaitable<std::size_t> read_some(boost::asio::mutable_buffer into) = 0;
    /// Writes all bytes.
    virtual awaitable<void> write(boost::asio::const_buffer bytes) = 0;
    /// Writes as many bytes as the stream takes at once, and returns their number. Reports no error: write() does.
    virtual std::size_t try_write(boost::asio::const_buffer) { return 0; }
    /// Ends writing, while reading goes on. The other side reads all that was written, and then gets end of file.
    /// Returns false if this stream does not support that.
    virtual bool end_writing() { return false; }
    /// Closes the stream at once; waiting reads and writes end with an error. Calling it again does nothing. If there
    /// is unread input, TCP may discard output that has not reached the other side yet.
    virtual void close() = 0;
    virtual std::string remote_address() const = 0;
    /// For a loopback address, once the other side has sent something: true unless the system confirms that it runs as
    /// this user or as root. Throws connection_reset if it has gone, so that nobody can tell.
    virtual bool is_of_other_user() { return false; }
};

class acceptor {
public:
    virtual ~acceptor() = default;
    virtual awaitable<std::unique_ptr<stream>> accept() = 0;
    virtual void close() = 0;
    /// The address on which this acceptor listens, with the real port: "127.0.0.1:41234".
    virtual std::string local_address() const = 0;
};

/// Addresses are "host:port"; IPv6 hosts in brackets. Port 0 in listen() means any free one.
class transport {
public:
    virtual ~transport() = default;
    virtual awaitable<std::unique_ptr<stream>> connect(any_io_executor executor, std::string address) = 0;
    virtual std::unique_ptr<acceptor> listen(any_io_executor executor, std::string const& address) = 0;
    /// Resolves a host name to the addresses to connect to, in any order. They may change later. An IP address is
    /// returned as it is. The call takes as long as the system's lookup, unless it is cancelled.
    virtual awaitable<std::vector<std::string>> lookup(any_io_executor, std::string address) {
        std::vector<std::string> itself(1, std::move(address));
        co_return itself;
    }
};

struct seams {
    dunlin::clock& clock;
    dunlin::chance& chance;
    dunlin::transport& transport;
};

} // namespace dunlin
