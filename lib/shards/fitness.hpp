// Fitness: how sure a holder is that its copy of a shard is current. Calls go to the fittest holders that answer.
//
// A copy gets worse as soon as it may have missed changes. It gets better only by comparing itself with other holders.
// The grades matter when no holder is fit: the one that stayed up must win over one that has just returned.
// Threads  These functions only compute.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include <map>
#include <optional>
#include <span>

namespace dunlin::sharding {

/// The best comes first. The numbers are part of the protocol.
enum class fitness : std::uint8_t {
    fit,
    alone,   // it has been without the other holders of the shard
    cut_off, // it has been without most nodes
    behind,  // its node has started, was paused, or could not save
    empty,   // it has founded the shard, which others may have with data
    unable,  // its node cannot save, or only stands in
    absent   // it takes no calls
};

/// What a node tells its peers about one sharded space. It counts only for the shards in the record of that node.
///
///   report := u8 usual | u n, n x (u shard, u8 fitness)
struct fitness_report {
    fitness usual = fitness::absent;
    std::map<std::uint32_t, fitness> exceptions{};

    fitness of(std::uint32_t shard) const;
    bool operator==(fitness_report const&) const = default;
    std::string bytes() const;
    static std::optional<fitness_report> read(bytes_view bytes);
};

/// What a holder sees of the others.
struct fitness_view {
    std::span<fitness const> others; // the other holders of the shard; `absent` for those that do not answer
    bool is_in_minority = false;
    bool is_patient = false; // it has just started or woken, and expects more links

    /// No copy is better than this now.
    fitness limit() const;
    /// What a copy becomes when it has all that the other holders have, except those that are unable or absent.
    fitness after_comparing(fitness own) const;
};

} // namespace dunlin::sharding
