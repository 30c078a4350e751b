// Generation: finds out whether this cluster may write to the archive, and what the newest mark and base are.
//
// A generation is the part of the archive that one cluster has written. It begins with a conditional write of the next
// mark, whose random id the cluster has saved in its roster before. So each member can tell whether the newest mark is
// of its own cluster.
// Threads  Used only on the executor of the node.
#pragma once
#include "archive_peers.hpp"
#include "visit.hpp"

namespace dunlin::archiving {

/// What all parts of the archive of a node use.
struct archive_parts {
    node_parts node;
    procedures& tasks;
    archive_files& files;
    archive_peers& peers;

    nanoseconds now() const { return node.context.now(); }
    milliseconds wall_now() const { return node.context.seams.clock.wall_now(); }
    thresholds const& limits() const { return node.context.thresholds(); }
    /// True if this node has a file, and may write to the archive.
    bool uploads() const { return node.context.has_file() && !node.context.settings.archive_read_only(); }
    /// Of its sharded space; 0 for an ordinary space.
    std::uint32_t shard_count(std::string const& space) const {
        auto const shard = read_shard_name(space);
        auto const count = shard ? node.members.catalog().count_of(shard->first) : 0;
        return count && shard->second < count ? count : 0;
    }
    /// What the programs have asked for a named space. The roster has that, and is not archived.
    std::uint32_t copies_of(std::string const& space) const;
    /// The sharded spaces for which an operator has chosen the number of copies.
    std::map<std::string, std::uint32_t> shard_copies() const;
};

class generation {
public:
    explicit generation(archive_parts parts) : parts_(parts) {}

    /// Called when the id, the mark or the base has changed.
    std::function<void()> on_change;

    /// Of the last generation that this node has known as that of its cluster, also in an earlier run. 0: none.
    std::uint64_t id() const { return id_; }
    void recall(std::uint64_t id) { id_ = id; }
    /// Null unless the newest mark that this node has read is of its cluster.
    mark const* newest() const { return own_ ? &*own_ : nullptr; }
    manifest const* base() const { return own_ && base_ ? &*base_ : nullptr; }
    /// Not empty if the newest mark is of another cluster.
    std::string const& refusal() const { return refusal_; }
    /// True if a peer knows a later mark or base.
    bool is_behind(peer_status const& peer) const;
    /// False if the newest mark describes the cluster wrongly.
    bool is_described_well() const;

    /// Reads the newest mark, and begins a generation if the cluster may do so. Throws if it is of another cluster.
    awaitable<void> refresh();
    /// True if no mark follows this one. An upload counts only after that.
    awaitable<bool> is_newest(std::uint64_t number);
    /// Writes the mark of a new base. Returns its number, or nothing if another node was first.
    awaitable<std::optional<std::uint64_t>> begin_base();
    void take_base(manifest made);
    /// For a node that is about to found a cluster. Returns true if it takes the archive from another service, and
    /// nothing if another node was first. Throws if it may not take it.
    awaitable<std::optional<bool>> begin_for_founding(bool is_alone);
    /// True if the roster says that the cluster has had a generation.
    awaitable<bool> has_had_one();

private:
    struct claims {
        std::set<std::uint64_t> ids;
        bool has_succeeded = false;
        bool has_used_place = false; // at the address that this node has
    };
    archive_parts const parts_;
    std::uint64_t id_ = 0, last_mark_ = 0, last_reading_ = 0, last_applied_ = 0;
    std::optional<mark> own_;
    std::optional<manifest> base_;
    std::string refusal_;
    nanoseconds listed_at_{};

    std::uint64_t place() const;
    mark described(mark m) const;
    bool is_asked_to_take(mark const& other) const;
    bool may_begin(std::optional<mark> const& newest) const;
    awaitable<std::uint64_t> greatest_used_mark();
    awaitable<void> require_manifest(std::optional<mark> newest);
    awaitable<claims> read_claims();
    awaitable<void> save_claim(std::uint64_t id, bool has_succeeded);
    awaitable<std::optional<mark>> claim(std::optional<mark> newest);
    awaitable<std::optional<manifest>> read_base(std::uint64_t of_generation);
};

/// Of an archive. A slash at its end does not count.
std::uint64_t hash_of_address(std::string address);
/// The addresses that name a service: the host names in `join`, or else its addresses that are not loopback.
std::set<std::string> service_of(std::vector<std::string> const& join);
bool is_same_service(std::set<std::string> const& a, std::set<std::string> const& b);

} // namespace dunlin::archiving
