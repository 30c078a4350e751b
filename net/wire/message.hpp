// Messages: all messages that two nodes can send each other over a link, and their codec.
//
// A link carries one frame at a time. A frame is a sequence of messages, and has at most frame_max bytes:
//   frame   := message*
//   message := u length | kind u8 | payload
// The payload of a message about a space begins with the number of that space.
//
// docs/internals/wire.md has the fields. Each link has its own numbers for spaces and writers (dictionary.hpp). Before
// the first message that needs a number, `name_space` or `name_writer` defines it. A vector in a message is sorted by
// writer, has each writer once, and no number 0.
// State   A link has numbers for up to 65,536 writers and 4,096 spaces in each direction, and a buffer for one message.
// Threads The codec is used on the executor of its link.
// Errors  A `refusal` says why a message was refused. If the kind of the message was unknown, it names that kind. The
//         link must then be closed. No part of a refused message is used.
#pragma once
#include "dictionary.hpp"
#include "entry.hpp"
#include <boost/unordered/unordered_flat_map.hpp>
#include <chrono>
#include <map>
#include <string>
#include <variant>
#include <vector>

namespace dunlin {

namespace wire_bounds {
constexpr std::size_t frame_max = entry_bounds::body_max + (1u << 18);
constexpr std::size_t chunk_max = 1u << 20;
constexpr std::size_t vector_max = 1u << 14;
constexpr std::size_t series_max = 1u << 12;
constexpr std::size_t cursor_max = 1024;
constexpr std::size_t name_max = 512;
constexpr std::size_t address_max = 256;
constexpr std::size_t addresses_max = 8;
constexpr std::size_t key_ids_max = 32;
constexpr std::size_t peers_max = 1024;
constexpr std::size_t text_max = 1u << 16;
constexpr std::size_t json_max = 4u << 20;
constexpr std::size_t ephemerals_max = 1024;
constexpr std::size_t ephemeral_value_max = 16u << 10;
constexpr std::size_t ephemeral_path_max = 17u << 10;
constexpr std::size_t ephemeral_links_max = 1024;
constexpr std::size_t digests_max = 1024;
constexpr std::uint64_t hash_max = (std::uint64_t(1) << 41) - 1; // the greatest hash of an object
constexpr std::chrono::milliseconds pause_max{3'600'000};
constexpr std::uint32_t writers_max = 1u << 16;
constexpr std::uint32_t spaces_max = 1u << 12; // that have a number on a link; further ones take turns
constexpr std::size_t held_spaces_max = 1u << 16;
} // namespace wire_bounds

/// What a node says about itself in the handshake (link.hpp: `hello`), before any message. The first three fields keep
/// their bytes in all releases, so that a node can name one with another protocol (net/mesh/foreign_node.hpp).
struct hello {
    bool tool = false; // the sender is a tool: it only asks questions, and is not a node
    std::string name;
    std::vector<std::string> addresses; // where the sender listens
    std::string keys{};             // the ids of the sender's cluster keys, 4 bytes each; empty unless it has several
    bool tells_affiliation = false; // see net/mesh/affiliation.hpp
    bool operator==(hello const&) const = default;
    std::string write() const;
    [[nodiscard]] bool read(bytes_view bytes);
    /// Reads only the first three fields.
    void read_beginning(decoder& in);
};

/// The description of a node that is passed on to other nodes.
struct known_peer {
    node_id node{};
    std::string name;
    std::vector<std::string> addresses;
    bool operator==(known_peer const&) const = default;
};

/// A value that is sent outside of the entries (ephemeral_table.hpp). `field` is a hash of the field's name and kind; 0
/// means that the whole object was erased, and then `held` is false. If the field is a map or a list, `below` is the
/// path from the field to the value.
struct ephemeral_value {
    std::string type, key;
    std::uint32_t field = 0;
    std::uint64_t stamp = 0;
    writer_id writer;
    bool held = false; // whether the field has a value; false after reset() or an erase
    std::string value;
    std::string below{};
    bool operator==(ephemeral_value const&) const = default;
};

/// The name of an object, and the first 8 bytes of its digest.
struct object_digest {
    std::string type, key;
    std::uint64_t digest = 0;
    bool operator==(object_digest const&) const = default;
};

namespace word {

// Messages about the link itself.
struct ping {
    std::uint64_t token = 0;
    bool operator==(ping const&) const = default;
};
struct pong {
    std::uint64_t token = 0;
    bool operator==(pong const&) const = default;
};
/// `removed`: the receiver was removed from the cluster permanently.
enum class reason : std::uint8_t { stopping, duplicate, refused, too_many, silent, removed };
struct close {
    word::reason reason = reason::stopping;
    std::string text;
    bool operator==(close const&) const = default;
};
struct peers {
    std::vector<known_peer> list;
    bool operator==(peers const&) const = default;
};
/// Says that the sender has this space, or no longer has it. Messages about a space go only to nodes that have it.
struct holds {
    std::string space;
    bool here = true;
    bool operator==(holds const&) const = default;
};
struct tool_request {
    std::uint64_t id = 0;
    std::string text;
    bool operator==(tool_request const&) const = default;
};
struct tool_answer {
    std::uint64_t id = 0;
    std::string json;
    bool operator==(tool_answer const&) const = default;
};

// Messages about one space.
/// "These are the digests of my heads and of my durable vector. Compare them with yours."
struct digest {
    std::uint64_t heads = 0, durable = 0;
    bool synced = false; // the sender has caught up with the cluster
    bool operator==(digest const&) const = default;
};
/// The answer to `digest`: "My heads are the same. This is the digest of my durable vector."
struct same {
    std::uint64_t durable = 0;
    bool synced = false;
    bool operator==(same const&) const = default;
};
struct claim {
    writer_id writer;
    std::uint64_t number = 0;
    std::uint64_t mark = 0; // the first half of the entry's hash
    bool operator==(claim const&) const = default;
};
struct heads {
    bool complete = false; // the sender has no entries of writers that are not listed
    bool reply = false;    // the sender asks the receiver to answer with its own heads
    bool synced = false;
    std::vector<claim> list;
    id_vector durable;
    bool whole = false; // only in a shard, and with `complete`: whoever has these entries has all of the shard
    bool operator==(heads const&) const = default;
};
struct pull {
    std::uint64_t ticket = 0;
    id_vector have;
    std::uint64_t budget_bytes = 0;
    bool operator==(pull const&) const = default;
};
/// The answer to a pull: entries above `basis`, which is the pull's `have`, in an order in which they can be applied.
struct range {
    std::uint64_t ticket = 0;
    id_vector basis;
    std::vector<series> list;
    bool more = false;
    bool operator==(range const&) const = default;
};
struct push {
    dunlin::series series;
    bool operator==(push const&) const = default;
};
struct durable {
    id_vector vector;
    bool operator==(durable const&) const = default;
};
/// "My log no longer has the entries that you lack. Ask for the state."
struct behind {
    std::uint64_t ticket = 0;
    id_vector last_dropped;
    bool operator==(behind const&) const = default;
};
/// Asks for the next piece of a state. Token 0 begins a transfer.
struct state_pull {
    std::uint64_t token = 0;
    std::string cursor;
    bool operator==(state_pull const&) const = default;
};
/// The answer to a state_pull: the piece of the state that begins at `cursor`. `token` identifies the transfer.
struct state_chunk {
    std::uint64_t token = 0;
    std::string cursor;
    std::string bytes;
    std::string next;
    bool last = false;
    bool operator==(state_chunk const&) const = default;
};
/// The answer to a request that cannot be served now. `ticket` is that of the pull, or 0 for a state_pull.
struct busy {
    std::uint64_t ticket = 0;
    std::chrono::milliseconds retry_after{0};
    bool operator==(busy const&) const = default;
};
/// Carries the newest ephemeral values. It also lists the nodes to which the sender is linked in this space, if that
/// list has changed. The receiver may ignore this message.
struct ephemerals {
    bool has_links = false;
    std::vector<node_id> links; // ascending
    std::vector<ephemeral_value> list;
    bool operator==(ephemerals const&) const = default;
};

/// Says how many closings the sender knows (closed_runs.hpp). Once a space has had a closing, this is the first message
/// that a node sends about that space, and the other node answers it. A node that does not answer cannot take part in
/// the space any more.
struct closed {
    // `closing` is the number of closings, `mark` is a hash of all of them, and `origin` is a hash of the first one.
    std::uint64_t closing = 0, mark = 0, origin = 0;
    // True if the receiver's copy of the space is too old to be joined: it comes from an old file that missed closings.
    bool outdated = false;
    bool operator==(closed const&) const = default;
};
/// Names the sender's present run and the entries that it has (progress_poll.hpp). The receiver may ignore it.
struct progress {
    bool reply = false; // the sender asks for the receiver's progress
    writer_id writer;
    std::uint64_t last = 0;    // the last entry that this run has made
    std::uint64_t closing = 0; // how many closings the sender knows; `saved` omits the runs that they closed
    id_vector saved;           // the entries on the sender's disk; all its entries if it has no file
    bool operator==(progress const&) const = default;
};
/// "When you have the entries of `vector`, send me the digests of your objects in this range of hashes." The receiver
/// may ignore it.
struct compare {
    std::uint64_t ticket = 0;
    bool wants_names = false; // the answer must list the objects
    bool is_hurried = false;  // an operator waits, so the sender makes no pauses
    std::uint64_t from = 0, last = 0;
    std::uint64_t closings = 0; // the `mark` of the sender's closings; the receiver must have the same
    id_vector vector;
    bool operator==(compare const&) const = default;
};
/// `not_level`: the node lacks entries that the question names, or has other closings.
enum class page_status : std::uint8_t { read, unreadable, not_level };
/// The answer to `compare`. It covers the hashes up to `last`, which may be less than was asked for.
struct compared {
    std::uint64_t ticket = 0;
    page_status status = page_status::read;
    std::chrono::milliseconds pause{0}; // how long to wait before the next question
    std::uint64_t last = 0;
    std::uint64_t sum = 0; // of the digests, modulo 2^64
    id_vector vector;      // the objects contain exactly these entries
    std::vector<object_digest> objects;
    bool operator==(compared const&) const = default;
};
/// "Somebody waits until this entry is on your disk, so commit at once." The receiver may ignore it.
struct hurry {
    writer_number entry;
    bool operator==(hurry const&) const = default;
};
/// "I want to drop this space. Answer when you have these closings and entries on disk" (drop_round.hpp).
struct keep {
    std::uint64_t ticket = 0, closing = 0;
    id_vector vector;
    bool operator==(keep const&) const = default;
};
/// The answer to `keep`.
struct kept {
    std::uint64_t ticket = 0;
    bool operator==(kept const&) const = default;
};
/// "Answer when you have these closings and entries on disk" (rounds.hpp). The user of the round defines the flags.
struct ask {
    std::uint64_t ticket = 0, flags = 0, closing = 0;
    id_vector vector;
    bool operator==(ask const&) const = default;
};
/// The answer to `ask`: "I have. I am this run, and this is all that my disk has."
struct answer {
    std::uint64_t ticket = 0, flags = 0;
    writer_id writer;
    std::uint64_t closing = 0;
    id_vector vector;
    bool operator==(answer const&) const = default;
};
/// Requests for the decider, and its results (lib/decide/request.hpp).
struct call {
    std::string bytes;
    bool operator==(call const&) const = default;
};
struct reply {
    std::string bytes;
    bool operator==(reply const&) const = default;
};
/// A part of a message about the archive (lib/archive/archive_peers.hpp).
struct archive {
    bool has_more = false;
    std::string bytes;
    bool operator==(archive const&) const = default;
};
/// Answers a pull with a part of an entry that is much larger than its budget. Without a ticket and bytes, it precedes
/// a pull, and says how much of that entry the sender has.
struct slice {
    std::uint64_t ticket = 0;
    std::uint64_t hash = 0; // of the whole, which is a series with this one entry
    std::uint64_t size = 0, offset = 0;
    std::string bytes;
    bool operator==(slice const&) const = default;
};

} // namespace word

using space_message =
    std::variant<word::digest, word::same, word::heads, word::pull, word::range, word::push, word::durable,
                 word::behind, word::state_pull, word::state_chunk, word::busy, word::ephemerals, word::closed,
                 word::progress, word::compare, word::compared, word::hurry, word::keep, word::kept, word::ask,
                 word::answer, word::call, word::reply, word::archive, word::slice>;
/// `space` is the name of the space. In a message that was read, it points into the session, and is valid until the
/// next read.
struct in_space {
    std::string_view space;
    space_message content;
};
using message = std::variant<in_space, word::ping, word::pong, word::close, word::peers, word::tool_request,
                             word::tool_answer, word::holds>;

struct refusal {
    enum class fault : std::uint8_t { none, malformed, unknown_kind, unknown_number, oversized } what = fault::none;
    std::uint8_t kind = 0;
    explicit operator bool() const { return what != fault::none; }
    std::string text() const;
};

/// Encodes the messages that a node sends over one link.
class message_writer {
    using space_numbers = boost::unordered_flat_map<std::string, std::uint32_t, name_hash, std::equal_to<>>;
    using writer_numbers = boost::unordered_flat_map<writer_id, std::uint32_t>;
    sender_dictionary<space_numbers, wire_bounds::spaces_max> spaces_;
    sender_dictionary<writer_numbers, wire_bounds::writers_max> writers_;
    encoder payload_, definitions_;
    struct fields;

public:
    /// Appends the message to the frame, and before it the definitions of the numbers that it needs.
    void write(std::string_view space, space_message const& content, encoder& frame);
    void write(message const& content, encoder& frame);
};

/// Decodes the messages that a node receives over one link.
class message_reader {
    receiver_dictionary<std::string, wire_bounds::spaces_max> spaces_;
    receiver_dictionary<writer_id, wire_bounds::writers_max> writers_;
    struct fields;

public:
    /// Reads the next message of a frame. False at the end of the frame, or if the message is refused: then `why` is
    /// set.
    [[nodiscard]] bool read(decoder& frame, message& content, refusal& why);
};

/// Both directions of one link.
struct session : message_writer, message_reader {};

} // namespace dunlin
