// Writers: the ids of writers, and the small numbers (slots) that stand for them in memory.
//
// A writer_id names one run of one node, and is never used again. It has 24 bytes: 16 for the node id, 4 for the number
// of the run, and 4 for a nonce.
//
// A slot is the number of a writer in one space of one process. It is never sent or stored. While a process runs, its
// table of slots only grows, up to 2^19 writers. When it is full, `intern` returns `none`, and the space refuses all
// data that names a new writer. For entries of other nodes, the limit is a little lower (foreign_max).
// Source  Treating each run of a node as a writer of its own is similar to Riak's actor epochs.
#pragma once
#include "by_slot.hpp"
#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <compare>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dunlin {

using node_id = std::array<std::uint8_t, 16>;
/// The id as 32 hex digits. People, JSON and the keys of the roster all name a node in this way.
std::string hex_of(node_id const& n);

struct writer_id {
    node_id node{};
    std::uint32_t run = 0;
    std::uint32_t nonce = 0;
    auto operator<=>(writer_id const&) const = default;
    bool operator==(writer_id const& other) const { return std::memcmp(this, &other, sizeof other) == 0; }
};
static_assert(std::has_unique_object_representations_v<writer_id>);

/// The writer of the entries that transactions make in a space (lib/decide/commit.hpp). It belongs to no node.
inline writer_id common_writer(std::uint64_t random, std::uint64_t more) {
    writer_id w{{}, 0x636f6d6d, 0x6f6e2121};
    std::memcpy(w.node.data(), &random, 8);
    std::memcpy(w.node.data() + 8, &more, 8);
    return w;
}
inline bool is_common(writer_id const& w) { return writer_id{{}, w.run, w.nonce} == common_writer(0, 0); }

inline std::size_t hash_value(writer_id const& w) {
    std::uint64_t a, b;
    std::memcpy(&a, w.node.data(), 8);
    std::memcpy(&b, w.node.data() + 8, 8);
    return std::size_t((a ^ b * 0x9E3779B97F4A7C15u ^ (std::uint64_t(w.run) << 32 | w.nonce)) * 0xFF51AFD7ED558CCDu);
}

class writers {
    struct hash_of_node {
        std::size_t operator()(node_id const& n) const { return hash_value(writer_id{n, 0, 0}); }
    };
    by_slot<writer_id> ids_;
    std::vector<std::uint32_t> before_; // for each slot: the previous slot of the same node, or `none`
    boost::unordered_flat_map<writer_id, std::uint32_t> slots_;
    boost::unordered_flat_map<node_id, std::uint32_t, hash_of_node> last_of_;

public:
    static constexpr std::uint32_t none = ~std::uint32_t(0);
    static constexpr std::size_t writers_max = 1u << 19;
    /// The table accepts new writers from other nodes only until it has this size. The remaining slots are for our own
    /// runs, so that no member can stop us from writing.
    static constexpr std::size_t foreign_max = writers_max - (1u << 12);

    /// The writer's slot, a new one if it has none. `none` when the table is full.
    std::uint32_t intern(writer_id const& w);
    /// Like intern(), for a writer that another node names. Returns `none` if only the slots for our own runs are left.
    std::uint32_t intern_foreign(writer_id const& w) { return ids_.size() < foreign_max ? intern(w) : find(w); }
    std::uint32_t find(writer_id const& w) const;
    /// True if there is room for all these writers. Known ones need no room.
    bool has_room(std::vector<writer_id> const& named, std::size_t most = foreign_max) const;
    writer_id const& id(std::uint32_t slot) const { return ids_[slot]; }
    /// Calls f(slot) for each run of the node.
    template <class F> void each_run(node_id const& n, F f) const {
        for (auto slot = last_run(n); slot != none; slot = before_[slot]) f(slot);
    }
    std::size_t size() const { return ids_.size(); }

private:
    std::uint32_t last_run(node_id const& n) const;
};

} // namespace dunlin
