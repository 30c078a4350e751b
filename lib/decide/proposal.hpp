// Proposal: what the decider asks the voters to accept, and the term in which it does that.
//
// Both are stored in a `maximum`, so their bytes sort like the values (notation: crdt/bytes/codec.hpp):
//   term     := u number, writer 24
//   proposal := term, u index, u8 inherited, u64 founding, u epoch, voters, voters, writes
//   voters   := u n, n x node 16
//   writes   := {bytes key, bytes value}, up to the end
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include "../../crdt/causal/writer.hpp"
#include <optional>
#include <set>

namespace dunlin::deciding {

using node_set = std::set<node_id>;

/// One time in office of one run. Number 0 is before all terms.
struct term {
    std::uint64_t number = 0;
    writer_id run;
    auto operator<=>(term const&) const = default;

    void write(encoder& out) const;
    static term read(decoder& in);
};

struct proposal {
    deciding::term term;
    std::uint64_t index = 0;    // grows with each proposal that follows a confirmed one
    bool is_inherited = false;  // an earlier decider has made it, and may have applied it too
    std::uint64_t founding = 0; // a random number that names the group
    std::uint64_t epoch = 0;    // grows when voters are forced or a backup is restored (epoch.hpp)
    node_set voters;            // empty before the founding: then all members must agree
    node_set next_voters;       // not empty while the voters change: then both sets must agree
    std::string writes;         // the new values of records; an empty value deletes one

    bool operator==(proposal const&) const = default;
    bool names(node_id const& n) const { return voters.contains(n) || next_voters.contains(n); }

    std::string bytes() const;
    /// Returns nothing for bytes that do not follow the format.
    static std::optional<proposal> read(bytes_view bytes);
};

/// Calls f(key, value) for each write. Returns false if the bytes do not follow the format.
template <class F> bool each_write(bytes_view writes, F f) {
    decoder in(writes);
    while (!in.done()) {
        auto const key = in.bytes();
        auto const value = in.bytes();
        if (in.ok()) f(key, value);
    }
    return in.ok();
}

void write_node(encoder& out, node_id const& n);
node_id read_node(decoder& in);

} // namespace dunlin::deciding
