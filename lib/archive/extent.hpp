// Extent: says which entries of a space something has, such as a node, a base or the archive. Unlike a version vector,
// it has the same meaning on all nodes and at all times.
//
//   extent := bytes closed runs | u n, n x {writer 24, u number}
#pragma once
#include "../../net/gossip/heads.hpp"
#include <map>

namespace dunlin::archiving {

using entry_numbers = std::map<writer_id, std::uint64_t>;

struct extent {
    closed_runs closed{};
    entry_numbers numbers{};

    static extent of(heads const& known);

    std::uint64_t operator[](writer_id const& w) const;
    bool has(writer_id const& w, std::uint64_t number) const { return (*this)[w] >= number || closed.contains(w); }
    /// Both ignore the common writers, whose entries are archived as a part of the decisions.
    bool has_all(entry_numbers const& others) const;
    bool covers(extent const& other) const {
        return closed.closing() >= other.closed.closing() && has_all(other.numbers);
    }
    /// False for a later space of the same name.
    bool shares_history_with(extent const& other) const;

    void raise(writer_id const& w, std::uint64_t number);
    void join(extent const& other);
    /// Takes the closing that follows ours, if we have all entries of its runs.
    void follow(closed_runs const& next);

    void write(encoder& out) const;
    static extent read(decoder& in);
};

} // namespace dunlin::archiving
