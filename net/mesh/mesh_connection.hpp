// Connection: one link, and what the mesh knows about it. Only the implementation of the mesh uses it.
#pragma once
#include "failure_detector.hpp"
#include "mesh.hpp"
#include "remote_spaces.hpp"

namespace dunlin {

struct mesh::connection {
    link_number number;
    std::unique_ptr<link> over;
    remote_spaces spaces;
    session names;
    hello remote;
    std::string address;
    bool dialled = false, congested = false, flushing = false, ended = false;
    bool has_gathered = false; // it is in gathered_pushes::links
    encoder frame;
    std::string buffer;
    std::unique_ptr<timer> watch;
    failure_detector detector;
    std::uint64_t bytes_heard = 0;                        // the received bytes that the detector was told of
    std::uint64_t bytes_watched = 0;                      // the received bytes at `carried`
    std::chrono::nanoseconds heard{}, carried{}, since{}; // `heard`: its last whole message
    std::chrono::nanoseconds answered{};                  // a tool asks its next question only after this
    std::uint64_t messages_in = 0, messages_out = 0;
    std::size_t questions = 0; // a tool's questions that are not answered yet
    std::optional<std::vector<node_id>> remote_links;
    std::optional<std::uint64_t> health;
    std::chrono::milliseconds clock_ahead{};
    std::chrono::nanoseconds links_asked{};

    connection(link_number n, std::unique_ptr<link> made, local_spaces& open, std::set<node_id> const& registered)
        : number(n), over(std::move(made)),
          spaces(open, n, over->remote_node(), registered.contains(over->remote_node())) {}

    static bool is_bulk(message const&) { return false; }
    static bool is_bulk(std::string_view, space_message const& content) {
        return std::holds_alternative<word::range>(content) || std::holds_alternative<word::state_chunk>(content) ||
               std::holds_alternative<word::slice>(content);
    }
    /// Encodes a message and adds it to the queue of the link. If the queue has no room, ends the link and returns
    /// false.
    template <class... M> bool write(M const&... said_now) {
        frame.clear();
        names.write(said_now..., frame);
        ++messages_out;
        // A tool takes one answer from each frame. And on a slow link, large messages must not wait for each other.
        constexpr std::size_t large_bytes = 512;
        bool const is_alone = remote.tool || (is_bulk(said_now...) && frame.size() >= large_bytes);
        if (is_alone ? over->queue(frame.view()) : over->queue_part(frame.view())) return true;
        // The lost frame may have assigned numbers to names. The peer could not read later frames that use them.
        over->drop();
        return false;
    }
};

} // namespace dunlin
