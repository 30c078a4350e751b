// Archive peers: the messages between the nodes that use the same archive. They travel in the roster's space, which all
// nodes have. docs/internals/archive.md has their bytes.
// Threads  Used only on the executor of the node.
#pragma once
#include "../node/membership/node_parts.hpp"

namespace dunlin::archiving {

/// What a node tells all peers, at each new link and after each change.
struct peer_status {
    enum class founding_stage : std::uint8_t { none, wants, restores };

    std::uint64_t archive = 0; // a hash of its address
    std::uint64_t generation_id = 0, mark = 0, base_mark = 0;
    std::uint64_t weight = 0; // of the segments since that base
    bool uploads = false, takes_uploads = false, makes_base = false;
    founding_stage founding = founding_stage::none;

    bool operator==(peer_status const&) const = default;
};

enum class topic : std::uint8_t {
    // These get no answer:
    status,
    archived,      // the archive has these entries of these spaces
    tell_archived, // send `archived` for these spaces
    answer,
    // Questions:
    upload,    // these portions, with your next segment
    flush,     // answer when all that you have now is archived
    survey,    // which spaces do you hold?
    make_base, // of one space
};

class archive_peers final : public space_observer, public std::enable_shared_from_this<archive_peers> {
public:
    /// Nothing means that the peer has refused, or that the link has ended.
    using answerer = std::function<void(std::optional<std::string>)>;

    archive_peers(node_parts node, procedures& tasks, std::uint64_t archive)
        : node_(node), tasks_(tasks), own_{archive} {}

    std::function<void(node_id const&)> on_status; // also when the peer is gone
    std::function<void(node_id const&, topic, std::string const&, answerer)> on_message;

    std::map<node_id, peer_status> const& all() const { return statuses_; }
    peer_status const& own() const { return own_; }
    /// Changes the status of this node.
    void announce(std::function<void(peer_status&)> const& change);
    void tell(node_id const& to, topic what, bytes_view bytes);
    void ask(node_id const& to, topic what, bytes_view bytes, std::chrono::nanoseconds patience, answerer done);
    /// Asks them at once. The result lacks those that have given no answer.
    awaitable<std::map<node_id, std::string>> ask_all(std::set<node_id> nodes, topic what, std::string bytes,
                                                      std::chrono::nanoseconds patience);
    /// Those that have a file, and may write to the archive.
    std::set<node_id> uploaders() const;

    void peer_up(peer_number p, node_id const& n) override;
    void peer_down(peer_number p) override;
    bool receive(peer_number from, space_message& content) override;

private:
    struct link {
        node_id node;
        std::string received{}; // the parts of a message so far
    };
    struct question {
        peer_number to;
        answerer done;
        std::unique_ptr<timer> deadline;
    };

    node_parts const node_;
    procedures& tasks_;
    peer_status own_;
    std::map<peer_number, link> links_;
    std::map<node_id, peer_status> statuses_;
    std::map<std::uint64_t, question> questions_;
    std::uint64_t last_ticket_ = 0;

    std::optional<peer_number> link_to(node_id const& n) const;
    void send(peer_number to, topic what, std::uint64_t ticket, bytes_view bytes);
    void send_status(peer_number to);
    void take(peer_number from, std::string const& message);
    void end_question(std::uint64_t ticket, std::optional<std::string> answer);
    void post(std::function<void()> f);
};

} // namespace dunlin::archiving
