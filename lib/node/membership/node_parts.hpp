// Node parts: what the decisions, the shards, a backup, a purge and a repair use of their node.
#pragma once
#include "membership.hpp"

namespace dunlin {

struct node_parts {
    node_context& context;
    data_file& file;
    space_set& spaces;
    membership& members;

    /// True if the node has read all that it has heard of its cluster, and is a part of it. An old roster would lack
    /// holders, so no shard moves before that.
    bool knows_holders() const {
        auto* const links = members.links();
        if (!members.catalog().is_current()) return false;
        return !links || (members.view().is_known && members.is_founded() && links->lines.directory().is_current() &&
                          (members.is_member(file.id()) || !context.has_file()));
    }

    dunlin::readiness readiness() const {
        using is = dunlin::readiness;
        auto const& state = context.state;
        if (state.has_ended()) return is::stopped;
        if (members.links() && members.links()->departures.is_removing_self()) return is::left;
        if (state.is(node_health::removed)) return is::removed;
        if (state.is(node_health::needs_restart) || state.is(node_stage::failed)) return is::needs_restart;
        if (!state.is(node_stage::running)) return is::starting;
        auto const saving = file.store() ? file.store()->state() : store_state::open;
        if (saving != store_state::open && saving != store_state::disk_full) return is::file_failed;
        if (state.repair() > repair_stage::checking) return is::repairing;
        auto const* const links = members.links();
        if (links && links->health.is_left_out()) return is::other_protocol;
        if (links && links->alarms.refusal() != is::ready && !links->health.reaches_cluster())
            return links->alarms.refusal();
        if (context.waits_for_cluster() && !members.is_founded()) return is::awaiting_cluster;
        bool const has_waited = context.now() - context.started_at >= context.sync_deadline();
        auto& main = *spaces.at("main");
        return (has_waited && !main.gossip().lacks_first_state()) || main.synced() ? is::ready : is::awaiting_cluster;
    }
};

} // namespace dunlin
