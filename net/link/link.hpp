// Link: carries whole messages between two nodes that know each other's identity, over any stream of bytes.
//
// The handshake has four steps. A number after a name is a size in bytes (notation: crdt/bytes/codec.hpp).
//   caller -> answerer   magic 4 | version 1 | key id 4 | mac1 16 | noise message 1
//   caller <- answerer   u16 length | noise message 2, which contains the answerer's introduction
//   caller -> answerer   u16 length | noise message 3, which contains the caller's introduction
//   caller <- answerer   a frame of kind `ready`, which shows the caller that the answerer has the key
// In its introduction, a node names its protocol, and sends its hello. All releases read it, so it may only grow:
//   introduction := u least protocol | u greatest protocol | secure 1 | node id 16 if not secure | bytes hello
//                   | cluster | bytes release
//   cluster      := 0, for none yet | 1, u64 id
// Both numbers are protocol_number. Releases up to 0.6 name a range, and no release; with the range 1 to 1, no cluster.
// A node may refuse the link. Anybody can forge the unencrypted refusal, so it only decides the text of the error:
//   refusal := u16 0 | reason 1
// After the handshake, both nodes send frames:
//   frame := u16 length | encrypted {kind 1 | bytes}
// Kind 0 has the last bytes of a message. Kind 1 is a full frame, and more of its message follows. Kind 2 closes the
// link, and kind 3 is `ready`.
//
// The handshake is Noise XXpsk3 (noise.hpp). Its prologue consists of "dunlin/1", the pattern and the key id. mac1 is a
// keyed BLAKE2b-128 hash of the bytes before it and of noise message 1. The answerer checks it before any costly step.
// Each direction changes its key every 2^16 frames.
//
// Nodes without a cluster key talk on loopback only. They send the key id 0 and no mac1, and encrypt nothing. Nothing
// proves their node ids, so a node takes only those of its own system user and of root. A node with a key refuses such
// links.
//
// Messages are encrypted when they are queued, and written together. Each flush needs one write, and a message needs no
// allocation of its own.
// State   A link has buffers that keep their size: up to 64 KiB for input and for parts, and 256 KiB for output. Until
// the other
//         node is known, it holds only 256 bytes and that node's introduction.
// Bounds  The first frame has 73 bytes, and an introduction at most slightly more than 1 KiB. A message has at most
//         4.25 MiB, and the queue holds at most 8 MiB. The handshake must end within 5 s.
// Threads A link is used on one executor. One coroutine receives, and any number may queue and flush. Destroy a link
//         only after the coroutines that use it have ended: drop() ends them.
// Errors  The errors are net_error and those of the stream. After any error the link is closed, and later calls report
//         the same error.
// Source  The check of the first frame is WireGuard's mac1. The rest is the Noise specification, sections 11 and 13.
//
// Folder net/link/: an encrypted connection between two nodes. Read next: noise.hpp (the handshake), tcp.hpp (the
// stream below) and handshake_limiter.hpp (limits for unknown callers).
#pragma once
#include "../error.hpp"
#include "../key.hpp"
#include "../system/seams.hpp"
#include "noise.hpp"
#include "protocol.hpp"
#include <functional>
#include <memory>

namespace dunlin {

namespace link_bounds {
constexpr std::size_t hello_max = 1024;
constexpr std::size_t frame_max = noise::message_max_bytes;
constexpr std::uint64_t frames_per_key = 1u << 16;
} // namespace link_bounds

/// Tells apart clusters that may have the same key. A cluster that was restored as a new one has a random id, and all
/// others have 0. It is empty for a tool, and for a new node that may still join any cluster.
using cluster_id = std::optional<std::uint64_t>;
inline bool may_link(cluster_id a, cluster_id b) { return !a || !b || a == b; }

struct link_options {
    dunlin::clock& clock;
    dunlin::chance& chance;
    identity own;
    std::optional<cluster_key> key; // without a key, links are not encrypted and work on loopback only
    std::string hello;              // any bytes; the handshake sends them to the other node's remote_hello()
    std::uint32_t protocol = protocol_number;
    std::vector<cluster_key> other_keys; // accepted too; dial() tries them if `key` is refused
    cluster_id cluster = 0;
    bool is_tool = false;            // it has no data to protect, so root's tool may dial the node of any user
    std::optional<node_id> expected; // if set, any other node is refused
    std::size_t message_max_bytes = (4u << 20) + (256u << 10); // the largest entry, plus the framing around it
    std::size_t queue_max_bytes = 8u << 20;
    std::chrono::nanoseconds handshake_time = std::chrono::seconds(5);
    std::chrono::nanoseconds close_time = std::chrono::seconds(1);

    link_options(dunlin::clock& c, dunlin::chance& r, identity const& i) : clock(c), chance(r), own(i) {}
};

class link {
public:
    ~link() { drop(); }
    link(link const&) = delete;

    /// Returns the next whole message. Throws net_error::closed if the other node has closed the link properly, and
    /// net_error::truncated if the connection ended in another way.
    awaitable<std::string> receive();
    /// Like receive() above, but writes into a string whose capacity is reused.
    awaitable<void> receive(std::string& into);
    /// Takes a message that has arrived already, without waiting. False: there is no whole message yet.
    bool try_receive(std::string& into);

    /// Encrypts the message now; the next flush() writes it. False: the queue is full or the link closed.
    [[nodiscard]] bool queue(bytes_view message);
    /// Like queue(), but parts that are flushed together may arrive as one message. They then share its encryption.
    [[nodiscard]] bool queue_part(bytes_view part);
    /// Writes until nothing is queued. If a flush is running already, returns at once: that one writes everything.
    awaitable<void> flush();
    /// Writes what the stream takes at once, which costs less than a coroutine. False: flush() must follow.
    [[nodiscard]] bool try_flush();
    /// queue() and flush(). Throws net_error::busy when the queue is full.
    awaitable<void> send(bytes_view message);
    /// Counts the parts of unfinished messages too.
    std::uint64_t received_bytes() const { return received_bytes_; }
    std::size_t queued_bytes() const { return parts_.size() + out_.size() + writing_.size(); }

    /// Sends a goodbye, and closes when the other node has read everything and closed too, or after close_time.
    /// Messages that still arrive are ignored. If another coroutine is waiting in receive(), close() returns without
    /// waiting, and that receive() ends when the link does.
    awaitable<void> close();
    /// Closes at once; coroutines that wait for the link get an error. Idempotent.
    void drop();

    bool secure() const { return send_.keyed(); }
    node_id const& remote_node() const { return remote_node_; }
    std::string const& remote_hello() const { return remote_hello_; }
    cluster_id remote_cluster() const { return remote_cluster_; }
    /// The id of the cluster key that was used; zero if not secure.
    octets<4> const& key_id() const { return key_id_; }
    std::string remote_address() const { return stream_->remote_address(); }
    /// The hash of the whole handshake: the same on both sides, different for every link; zero if not secure.
    octets<32> const& handshake_hash() const { return handshake_hash_; }

private:
    friend struct greeting;
    enum kind : std::uint8_t { last, more, goodbye, ready };
    struct frame {
        kind what;
        bytes_view text;
    };

    std::unique_ptr<stream> stream_;
    dunlin::clock& clock_;
    std::unique_ptr<timer> goodbye_;
    std::size_t message_max_, queue_max_;
    std::chrono::nanoseconds close_time_;

    noise::cipher_state send_, receive_;
    std::string in_; // bytes [from_, to_) have arrived and are not yet read
    std::size_t from_ = 0, to_ = 0;
    std::uint64_t received_bytes_ = 0;
    std::string partial_; // the first part of a message that comes in several frames
    std::string parts_;   // not encrypted yet; they follow out_
    std::string out_, writing_;
    bool open_ = false, closing_ = false, flushing_ = false, reading_ = false;
    boost::system::error_code failed_;

    node_id remote_node_{};
    std::string remote_hello_;
    cluster_id remote_cluster_ = 0;
    octets<4> key_id_{};
    octets<32> handshake_hash_{};

    link(std::unique_ptr<stream> s, link_options const& o);
    std::size_t text_max() const;
    std::size_t arrived() const { return to_ - from_; }
    std::size_t frame_size() const;
    awaitable<void> arrive(std::size_t least);
    std::optional<frame> next_frame();
    void put_frame(kind what, bytes_view text);
    void put_parts();
    bool has_room(bytes_view bytes) const;
    [[noreturn]] void broken(net_error e);
};

/// The handshake of the caller. Like respond(), it closes the stream and throws if the other node is not accepted.
awaitable<std::unique_ptr<link>> initiate(std::unique_ptr<stream> connected, link_options options);
/// Runs the answerer's side of the handshake, for a connection that handshake_limiter has let in. `admit` is called
/// when the first frame has passed its checks, before any key is made. If it returns false, the stream is closed. All
/// handshakes share `options`, so that an unknown caller costs at most 4 KiB.
awaitable<std::unique_ptr<link>> respond(std::unique_ptr<stream> accepted, std::shared_ptr<link_options const> options,
                                         std::function<bool()> admit = {});
/// Connects, then calls initiate(). Each of the two steps may take handshake_time. The addresses of a name are tried
/// one after the other, each with its own time limit. The lookup of the name does not count towards the limit.
awaitable<std::unique_ptr<link>> dial(transport& by, std::string address, link_options options);

} // namespace dunlin
