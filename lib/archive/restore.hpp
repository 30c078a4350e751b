// Restore: fills the spaces of an empty node from an archive. The archive plays the part of a peer: each space gets the
// pieces of its base, and then entries (restore_plan.hpp).
//
// The spaces make no changes of their own meanwhile, and must have no links.
// Errors  It throws archiving::failure. A node that has got a part of the data may only try again.
#pragma once
#include "../backup/backup_file.hpp"
#include "visit.hpp"

namespace dunlin::archiving {

struct restore_order {
    milliseconds at = milliseconds::max();
    bool skips_damage = false;             // in the log, and spaces that the base lacks
    std::uint64_t below_mark = UINT64_MAX; // later bases are used only if there is no other, without damaged spaces
    /// `done` is from 0 to 1.
    std::function<void(std::string const& what, double done)> on_progress = [](auto const&, double) {};
    /// Called when the base is chosen, before the first space is changed.
    std::function<void(manifest_name const&)> on_base = [](auto const&) {};
};

struct restore_report {
    milliseconds earliest{};    // that the archive can restore
    milliseconds last_change{}; // or the time of the base, if that is later
    std::uint64_t newest_generation = 0;
    std::uint64_t left_out = 0; // entries whose causes are not archived
    backup_contents sharded{};
    std::set<std::string> closed{}; // these spaces were closed, and are open now
    std::vector<std::string> warnings{};
    std::map<std::string, std::uint32_t> named{}; // the named spaces, and the copies that each has asked for
};

/// Nothing if the archive has no base.
awaitable<std::optional<restore_report>> restore(node_parts node, procedures& tasks, archive_files& files,
                                                 restore_order order);

} // namespace dunlin::archiving
