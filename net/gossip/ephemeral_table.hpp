// Ephemeral table: holds the values of one space that are sent but never stored (crdt/ephemeral.hpp), and decides what
// to send to which peer. It keeps the newest value of each field. For each link, it knows which fields are due, that
// is, still to be sent. It is a state machine that uses no clock, no coroutines and no I/O.
//
// Each value that is written or received goes to take(). If it is newer than the known value, it becomes due on the
// other links, and next() later returns it for each of them. If it is older, its sender is sent the newer value.
//
// Each link has a set of fields that are due, not a queue. A newer value replaces one that still waits. So a slow link
// costs no memory, and gets the newest values. The due fields of a link are sent round-robin. A link gets its next
// frame when it has nothing else to send, so entries go first.
//
// A node passes a value on only if it was newer than the known one, so the flooding ends. If every node is linked to
// every other, all get a value from its author. Nodes tell each other to whom they are linked. If a peer has its own
// link to the sender of a value, this node passes the value on to that peer only at the next tick, so at most once a
// second. That repairs losses.
//
// A peer gets no values until it has sent an `ephemerals` message itself. So an older program, which does not know this
// message, gets only one short message of this type.
//
// The erase of an object is kept as a value of the field number 0 (`erased`). It removes all older values of the
// object, and rejects older values that arrive later.
// State   The number of values and their bytes are limited. When the table is full, the value with the oldest stamp is
//         dropped. A value that was reset or erased counts as a minute older, which leaves enough time to send it. A
//         stamp ahead of our clock counts as the time at which it was received, so a wrong clock does not fill the
//         table for ever. A link needs 50 bytes for each field that is due.
// Cost    take() is O(log n).
// Threads Used only on the executor of the space.
// Errors  It reports no errors. A value that does not fit is dropped.
// Source  It combines conflation, round-robin sending, and flooding with a table in which the newest value wins.
#pragma once
#include "../wire/message.hpp"
#include <map>
#include <optional>
#include <set>

namespace dunlin {

using peer_number = std::uint32_t;

struct ephemeral_bounds {
    std::size_t count = 1u << 17;
    std::size_t bytes = 32u << 20;
    std::size_t frame_bytes = 32u << 10; // size limit of one message; its last value may exceed the limit
};

class ephemeral_table {
public:
    /// Where a value is: type, key, field, and the path below the field.
    struct place {
        std::string type, key;
        std::uint32_t field = 0;
        std::string below{};
        friend auto operator<=>(place const&, place const&) = default;
    };
    struct value {
        std::uint64_t stamp = 0;
        writer_id writer;
        bool held = false;
        std::string bytes;
        std::int64_t heard_ms = 0;
    };
    static constexpr std::uint32_t erased = 0; // the field number that marks the erase of a whole object
    // Memory estimates, without strings. Each value takes value_bytes. One in a map or list takes row_bytes more.
    static constexpr std::size_t value_bytes = 400, row_bytes = 200;
    static constexpr peer_number here = 0;
    static constexpr std::size_t links_max = 1024;
    static constexpr std::int64_t gone_ages_ms = 60'000;

    explicit ephemeral_table(ephemeral_bounds b = {}) : bounds_(b) {}
    ephemeral_table(ephemeral_table const&) = delete;
    ephemeral_table& operator=(ephemeral_table const&) = delete;

    void peer_up(peer_number p, node_id const& node);
    void peer_down(peer_number p);

    /// Notes that peer `p` accepts ephemeral values, and to which nodes it is linked. Does not read the values in `w`:
    /// the caller passes each of them to take().
    void note_sender(peer_number p, word::ephemerals const& w);
    /// Keeps the value if it is newer than the known one. It will then be sent on the other links. The places of
    /// values that were removed because of it are added to `dropped`.
    bool take(ephemeral_value&& c, peer_number from, std::int64_t now_ms, std::vector<place>& dropped);
    /// Records that an entry has erased the object. Other nodes get that entry too. Returns false if this erase, or a
    /// later one, was already known.
    bool erase(std::string_view type, std::string_view key, std::uint64_t stamp, writer_id const& by,
               std::int64_t now_ms, std::vector<place>& dropped);

    /// Call it about once a second. Releases the values that were held back from a peer because that peer should get
    /// them from another node.
    void tick();
    /// The links that have something to send. A link is not returned again until next() was called for it.
    std::vector<peer_number> wanting();
    /// The next message for a link that has nothing else to send.
    std::optional<word::ephemerals> next(peer_number p);

    value const* find(std::string_view type, std::string_view key, std::uint32_t field,
                      std::string_view below = {}) const;
    /// Calls f(place, value) for each known value of an object. The erase, if there is one, comes first.
    template <class F> void each(std::string_view type, std::string_view key, F f) const {
        for (auto it = rows_.lower_bound(view{type, key, 0, {}});
             it != rows_.end() && it->first.type == type && it->first.key == key; ++it)
            f(it->first, it->second.known);
    }
    /// Calls f(place, value) for all values, ordered by place.
    template <class F> void each(F f) const {
        for (auto& [at, its] : rows_) f(at, its.known);
    }
    bool knows(std::string_view type, std::string_view key) const;
    std::size_t size() const { return rows_.size(); }
    std::size_t bytes() const { return bytes_; }
    std::vector<peer_number> links() const;
    /// True if no value is ready to be sent to any peer that accepts values.
    bool has_sent_all() const;
    /// True if values wait for the next tick().
    bool needs_tick() const;
    /// How many values still have to be sent on this link.
    std::size_t due(peer_number p) const;

private:
    struct view {
        std::string_view type, key;
        std::uint32_t field;
        std::string_view below;
    };
    struct by_place {
        using is_transparent = void;
        static auto tie(auto const& p) {
            return std::tuple<std::string_view, std::string_view, std::uint32_t, std::string_view>(p.type, p.key,
                                                                                                   p.field, p.below);
        }
        bool operator()(auto const& a, auto const& b) const { return tie(a) < tie(b); }
    };
    struct row {
        std::uint64_t id = 0; // names the row in by_id_ and in the links' sets; never reused
        value known;
    };
    using table = std::map<place, row, by_place>;
    struct link {
        peer_number number = 0;
        node_id node{};
        bool speaks = false, asked = false;
        std::uint64_t told_links = 0; // the last version of our list of links that we sent to this peer
        std::vector<node_id> linked;  // the nodes to which this peer is linked
        std::set<std::uint64_t> due, later;
        std::uint64_t after = 0; // the id that was sent last; the round-robin goes on after it
    };

    ephemeral_bounds bounds_;
    table rows_;
    std::map<std::uint64_t, table::iterator> by_id_;
    std::set<std::pair<std::uint64_t, std::uint64_t>> by_age_; // age() of the rows: the first is dropped first
    std::size_t bytes_ = 0;
    std::uint64_t last_id_ = 0;
    std::vector<link> links_;
    std::uint64_t links_version_ = 1;
    bool active_ = false; // a value was ever written or received

    link* find_link(peer_number p);
    /// Whether to send our list of links to the peer. A peer that has sent no `ephemerals` message yet gets the list
    /// only once. This shows the peer that we know the message, so it begins to send its values.
    bool hears_of_links(link const& l) const {
        return active_ && (l.speaks ? l.told_links != links_version_ : l.told_links == 0);
    }
    static std::pair<std::uint64_t, std::uint64_t> age(row const& r);
    bool is_full(place const& for_one, value const& v) const;
    std::uint64_t put(place&& at, value&& v, peer_number from);
    void pass_on(std::uint64_t id, peer_number from);
    void drop_older(view of, value const& than, std::vector<place>& dropped);
    void keep_bounds(std::vector<place>& dropped);
    void drop(table::iterator it);
    static std::size_t size_of(place const& at, value const& v) {
        auto bytes = value_bytes + at.type.size() + at.key.size() + v.bytes.size();
        return at.below.empty() ? bytes : bytes + row_bytes + 2 * at.below.size() + v.bytes.size();
    }
};

} // namespace dunlin
