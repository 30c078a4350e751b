// Base maker: makes a base of all spaces of the cluster, and the part of it that another node asks for.
//
//   1. It writes a mark. Segments with lower marks are complete from then on.
//   2. It asks all members which entries they have. These include all that they have uploaded.
//   3. For each space, a holder waits until it has these entries too, and uploads its state. A space that has not
//      changed keeps its base.
//   4. It writes the manifest. If a member has not answered, or its entries have not arrived, the manifest names the
//      segments that are still needed for that member.
//
// The decisions come first, and each other space must then have all their commits. So no transaction has to wait.
// Threads  Used only on the executor of the node.
#pragma once
#include "../backup/backup_file.hpp"
#include "shipper.hpp"

namespace dunlin::archiving {

class base_maker {
public:
    base_maker(archive_parts parts, generation& current, shipper const& ledgers)
        : parts_(parts), generation_(current), shipper_(ledgers), spaces_(parts.node, parts.tasks) {}

    /// Returns false if another node has begun a base meanwhile. With `renews_all`, no space keeps its base.
    /// With `forgets_lost`, it leaves out the spaces that have gone with their last holder (lost_spaces.hpp).
    awaitable<bool> make(bool renews_all, bool forgets_lost);
    /// For a node that founds a cluster, and has all spaces.
    awaitable<bool> make_first(backup_contents sharded, std::set<std::string> closed);
    /// False if the newest base lacks a file, or if it and the log would restore changes of this node that the node no
    /// longer has. That happens if its file was replaced by an older copy.
    awaitable<bool> is_base_usable();
    /// The last one of this node that is_base_usable() has found.
    std::string const& last_segment() const { return last_segment_; }
    /// Reads all files of the base, and throws if one is missing or damaged.
    awaitable<void> check(manifest base);

    // ---- for the questions of another node
    std::string survey() const;
    /// The answer is a base, or why there is none.
    awaitable<std::string> make_for_peer(std::string question);

private:
    struct space_order {
        std::string space{};
        std::uint64_t mark = 0;
        std::uint64_t position = 0; // it must have all commits up to this one
        extent wanted{};            // it waits some time for these entries
    };
    struct holding {
        extent has{};
        bool is_whole = false, is_open = false;
    };
    using holdings = std::map<std::string, std::map<node_id, holding>>; // by space
    struct draft {
        manifest made{};
        std::optional<manifest> previous{};
        holdings held{};
        std::set<node_id> silent{}; // members that have not answered
        std::uint64_t position = 0;
    };

    archive_parts const parts_;
    generation& generation_;
    shipper const& shipper_;
    space_visitor spaces_;
    std::string last_segment_;

    bool is_whole(std::string const& space) const;
    awaitable<bool> has_all_files(manifest base);
    bool has_lost(std::string const& space, extent const& archived) const;
    awaitable<void> ask_members(draft& work);
    awaitable<std::optional<space_base>> ask_holder(draft const& work, std::string space, extent wanted);
    awaitable<void> add_space(draft& work, std::string space, bool renews);
    void note_absent(draft& work, node_id const& n) const;
    void require_all_shards(draft const& work) const;
    void handle_losses(draft& work, bool forgets_lost) const;
    awaitable<bool> finish(manifest made);

    awaitable<space_base> copy(space_order order);
    awaitable<std::uint64_t> await_commits(std::string space, std::uint64_t position, extent of_base);
    awaitable<space_base> upload_state(std::string space, std::uint64_t mark);
};

} // namespace dunlin::archiving
