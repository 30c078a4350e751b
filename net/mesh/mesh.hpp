// Mesh: the links of a node. It dials and accepts, keeps one link to each node that it knows, and carries the messages
// between spaces.
//
// A message takes this way from a space on one node to the same space on another node:
//   space ── space_line::send ──▶ session, link ──▶ ... ──▶ link, session ── space_side::receive ──▶ space
//
// If a link is idle, a message is encoded, encrypted and written at once, with one system call. A link with more than
// 256 KiB of unsent bytes is congested, and its spaces are told so. Above 4 MiB, messages of spaces are dropped. The
// peer later pulls the entries that it has missed.
//
// A space is told of a peer when the peer says that it has the space too. A link that was silent for 30 s gets a ping.
// After 90 s it is closed, and then dialled again with a growing pause. Tools, such as the program `dunlin`, have links
// too. They are not peers: they only ask questions and get answers.
//
// While detect_failures() is on, a silent peer is suspected within two seconds (failure_detector.hpp).
//
// State   Each link has its buffers and two tables of names. Each address takes 200 bytes.
// Threads Everything except space_line is used on the mesh's executor. If a space has another executor, calls between
//         the two are posted. After stop() no code of the mesh runs any more. If the mesh is destroyed without stop(),
//         its coroutines end at their next step.
// Errors  start() throws if it cannot listen. Network errors go to on_fault. They are only for people to read, and no
//         logic depends on them.
//
// Folder net/mesh/: which nodes are linked, and what goes over these links. Read next: peers.hpp (whom to dial),
// mesh_links.hpp (the life of a link) and tool.hpp (questions of the program dunlin).
#pragma once
#include "../link/handshake_limiter.hpp"
#include "../link/link.hpp"
#include "../wire/message.hpp"
#include "affiliation.hpp"
#include "foreign_node.hpp"
#include "peers.hpp"
#include <set>

namespace dunlin {

using peer_number = std::uint32_t;

/// The interface through which the mesh calls a space. The calls run on the executor of the space.
class space_side {
public:
    virtual ~space_side() = default;
    virtual void peer_up(peer_number p, node_id const& node) = 0;
    virtual void peer_down(peer_number p) = 0;
    virtual void receive(peer_number from, space_message&& content) = 0;
    virtual void congested(peer_number p, bool is) = 0;
    /// Called after space_line::when_idle(), as soon as the link has nothing to send.
    virtual void idle(peer_number) {}
    /// The failure detector suspects the peer, or does not any more.
    virtual void suspected(peer_number, bool /*is*/) {}
};

/// The node at the other end of a handshake.
struct met_node {
    node_id node{};
    std::vector<std::string> addresses; // all by which it may be named; never empty
    bool was_dialled = false;
};

/// Decides whether a node that has the key gets a link (affiliation.hpp).
class link_guard {
public:
    virtual affiliation towards(met_node const& other) const = 0;
    virtual bool accepts(met_node const& other, affiliation const& theirs) = 0;

protected:
    ~link_guard() = default;
};

/// Which nodes may use a space.
enum class space_access : std::uint8_t {
    everybody,  // all that are linked
    registered, // those that register_nodes() has named
    holders     // registered nodes that admit() has named
};

struct mesh_options {
    identity own;
    std::optional<cluster_key> key;
    std::vector<cluster_key> other_keys; // accepted too
    std::string name;
    std::string listen;   // empty: nobody can connect
    std::string announce; // the address that other nodes are told, instead of `listen`
    std::vector<std::string> join;
    std::uint32_t protocol = protocol_number;
    handshake_limits strangers;
    peers_bounds peers;
    std::chrono::seconds ask_after{30}, close_after{90};
    std::size_t congested_bytes = 256 << 10, queue_bytes = 4 << 20;
    std::size_t busy_entries = 12, gathered_bytes = 64 << 10; // as in replication_bounds, for gather_pushes()
    std::chrono::milliseconds push_delay{5};                  // the same
    std::size_t tools = 32;
    std::size_t questions = 16; // the most unanswered questions of one tool; each may read a whole space

    explicit mesh_options(identity const& i) : own(i) {}
};

struct link_status {
    link_number number = 0;
    node_id node{};
    std::string name, address;
    bool dialled = false, tool = false, secure = false, congested = false, suspected = false;
    std::size_t unsent_bytes = 0;
    std::uint64_t messages_in = 0, messages_out = 0;
    std::string key, remote_keys; // the id of the cluster key of the link, and those of all keys of the other node
    std::optional<std::vector<node_id>> remote_links; // its last answer to ask_for_links()
    std::chrono::milliseconds clock_ahead{};          // of its wall clock, at that answer
};

struct tool_question {
    link_number from = 0;
    std::uint64_t id = 0;
    std::string text;
};

/// A space sends its messages through this object, from its own executor. After the mesh is destroyed, it does nothing.
class space_line {
    struct inside;
    std::unique_ptr<inside> in_;
    friend class mesh;
    explicit space_line(std::unique_ptr<inside> in);

public:
    ~space_line();
    void send(peer_number to, space_message&& content);
    /// For spaces of which each is seldom busy, but all together are. While they are, their pushes wait a moment on the
    /// link, to share one system call (push_pace.hpp). Call it before the first send().
    void gather_pushes();
    /// Calls space_side::idle() once, when the link has nothing to send. Use it for messages that are not urgent.
    void when_idle(peer_number p);
};

class mesh {
    class inside;
    struct connection;
    friend class space_line;
    std::shared_ptr<inside> in_;

    static awaitable<void> stop(std::shared_ptr<inside> in);

public:
    mesh(seams const& world, any_io_executor executor, mesh_options options);
    /// If stop() was not called, this is like a crash: the links break off, and no more callbacks are called.
    ~mesh();
    /// Keeps `what` alive as long as any code of the mesh runs.
    void keep(std::shared_ptr<void const> what);
    mesh(mesh const&) = delete;
    mesh& operator=(mesh const&) = delete;

    /// Listens and begins to dial.
    void start();
    awaitable<void> stop();
    /// The address on which the mesh listens, with the real port. Empty if it does not listen.
    std::string local_address() const;

    /// Opens a space. Peers that are already linked are reported to `side` only after this call has returned.
    std::unique_ptr<space_line> open_space(std::string name, any_io_executor executor, std::shared_ptr<space_side> side,
                                           space_access access = space_access::everybody);
    void close_space(std::string const& name);
    /// The handler is called when a peer says that it has a space which is not open here.
    void on_unopened_space(std::function<void(node_id const&, std::string const& name)> handler);
    /// True if that node is linked, and has said that it has the space open.
    bool has_open(node_id const& n, std::string_view space) const;
    /// Sets all nodes that may use spaces with space_access::registered. A node that is no longer in the set keeps its
    /// present link.
    void register_nodes(std::set<node_id> all);
    /// Sets all nodes that may use this space with space_access::holders.
    void admit(std::string const& name, std::set<node_id> const& holders);
    /// A node for which `has_room` returns false gets no link, and is told that the cluster is full.
    void limit_nodes(std::function<bool(node_id const&)> has_room);
    /// Switches the failure detector on or off. Switching it off ends all suspicions.
    void detect_failures(bool on);

    /// From now on, a node for which `is` returns true gets no link, and is told that it was removed.
    void refuse(std::function<bool(node_id const&)> is);
    /// Tells the node that it was removed, ends its links and forgets its addresses. refuse() prevents new links.
    void turn_away(node_id const& n);
    /// The handler is called when another node reports that this node was removed.
    void on_removed(std::function<void(node_id const& by)> handler);

    /// Ends the links that were made before `older_than`, a time of steady_now(). The nodes then link again, and tell
    /// each other their spaces and known peers anew.
    void renew(std::chrono::nanoseconds older_than);

    /// Replaces the cluster keys, and renews all links. The first key is used for dialling.
    void use_keys(std::vector<cluster_key> const& keys);
    /// `own` is asked before each link. If it has no id yet and a peer has one, `adopt` gets that. Without this call,
    /// the id is 0.
    void identify_cluster(std::function<cluster_id()> own, std::function<void(std::uint64_t)> adopt);
    /// Call it before start(). The guard is not called after the mesh was destroyed.
    void guard_links(link_guard& guard);
    /// The nodes with another protocol that were met in the last minute, and have not linked since.
    std::vector<foreign_node> foreign_nodes() const;
    /// The handler is called after each such meeting.
    void on_foreign_node(std::function<void()> handler);
    /// Asks each peer which nodes it is linked to, but at most once a second.
    void ask_for_links();

    /// Tells each peer this number, also those that link later.
    void tell_health(std::uint64_t flags);
    /// What the linked peers that are not suspected have told.
    std::map<node_id, std::uint64_t> health_of_peers() const;
    void on_health(std::function<void(node_id const&, std::uint64_t flags)> handler);

    seed_answers answers_at(std::string const& seed) const;
    /// True if the seed is one of these addresses, or has resolved to one.
    bool leads_to(std::string const& seed, std::vector<std::string> const& addresses) const;
    void look_up_again();
    /// Ends the pauses after failed dials.
    void dial_again();
    void learn(known_peer const& p, peers::source from);
    void forget(node_id const& n);
    std::vector<known_peer> known() const;
    /// True if each address that this node joins or has learned leads to itself.
    bool knows_only_itself() const;
    std::vector<link_status> links() const;

    void on_tool(std::function<void(tool_question)> handler);
    void answer(link_number to, std::uint64_t id, std::string json);
    /// The time (of steady_now()) at which the link that has just ended last received data. Call it in on_peer.
    std::chrono::nanoseconds last_heard() const;
    /// The handler is called when a node becomes linked (`up` is true), and when its last link ends.
    void on_peer(std::function<void(known_peer const&, bool up)> handler);
    /// The handler is called for an error at an address. An empty error code means that the address works again.
    void on_fault(
        std::function<void(std::string const& address, boost::system::error_code, std::string const& text)> handler);
};

/// Lets a tool ask a node one question over a new link. The answer must fit into one message. See also tool.hpp.
awaitable<std::string> ask(seams const& world, std::string address, identity own, std::optional<cluster_key> key,
                           std::string text);

} // namespace dunlin
