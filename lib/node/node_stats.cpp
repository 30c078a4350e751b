// Node stats: collects the statistics of a node.
#include "../archive/node_archive.hpp"
#include "../decide/node_decisions.hpp"
#include "node_status.hpp"
#include "resilience.hpp"

namespace dunlin {

namespace {
/// The other nodes that this one knows.
std::vector<peer_stats> peers_of(node_links const& links, node_id const& self) {
    std::map<node_id, peer_stats> all;
    for (auto& p : links.roster.nodes())
        all[p.node] = {p.node, p.name, p.addresses.empty() ? std::string() : p.addresses.front()};
    for (auto& l : links.mesh.links()) {
        if (l.tool) continue;
        auto& p = all[l.node];
        if (!p.linked) p = {l.node, l.name, p.address.empty() ? l.address : p.address, true};
        p.unsent_bytes += l.unsent_bytes;
        p.suspected = l.suspected;
    }
    all.erase(self);
    std::vector<peer_stats> list;
    for (auto& [node, p] : all) list.push_back(std::move(p));
    return list;
}
} // namespace

node_stats stats_of(node_body& node) {
    auto const* const links = node.members.links();
    thread_check::scope inside(*node.context.threads);
    node_stats out;
    out.node = node.file.id();
    out.name = node.context.settings.name();
    out.address = node.members.address();
    out.readiness = node.probed_readiness();
    out.health = node.health();
    out.log_budget_bytes = node.context.settings.log_budget();
    out.memory_limit_bytes = node.context.settings.memory();
    out.node_memory_limit_bytes = node.context.settings.node_memory();
    out.closed_spaces = node.spaces.ended().closed().size();
    out.detects_failures = links && node.spaces.needs_detector();
    out.decisions = node.decisions.figures();
    if (node.archive) out.archive = node.archive->figures();
    out.sharded = node.shard_figures();
    for (std::size_t k = 0; k < alarm_kinds; ++k) out.alarms[name_of(alarm_kind(k))] = node.context.alarms.counts[k];
    if (node.file.store()) {
        out.file_bytes = node.file.store()->file_bytes();
        out.log_bytes = node.file.store()->log_bytes();
        out.save_queue_bytes = node.file.store()->queued_bytes();
    }
    if (links) out.peers = peers_of(*links, node.file.id());
    out.one_loss_away = why_one_loss_away(node, out);
    std::set<node_id> were_linked;
    std::vector<space_figures> all;
    for (auto& [name, s] : node.spaces.all()) {
        auto f = node.spaces.figures_of(*s);
        f.shown.name = name; // a space on another executor may not have sent figures yet
        if (f.stalled_since)
            f.shown.stalled_seconds = std::chrono::duration<double>(node.context.now() - *f.stalled_since).count();
        for (auto& [n, lag] : f.lags) were_linked.insert(n);
        for (auto& p : out.peers)
            if (auto it = f.differing.find(p.node); it != f.differing.end()) p.differing_objects += it->second;
        if (name != "dunlin") all.push_back(std::move(f));
    }
    auto now = std::chrono::duration<double>(node.context.seams.clock.wall_now()).count();
    for (auto& p : out.peers)
        for (auto& f : all) {
            auto it = f.lags.find(p.node); // not found if the peer lacks this space or was never linked
            auto lag = it != f.lags.end() ? it->second : space_figures::lag();
            if (!were_linked.contains(p.node)) lag = f.lag_of_others;
            p.lag_changes += lag.changes;
            if (lag.oldest_stamp)
                p.lag_seconds = std::max(p.lag_seconds, now - hybrid_clock::seconds(lag.oldest_stamp));
        }
    for (auto& f : all) {
        if (!node.file.store()) out.log_bytes += f.shown.log_in_memory_bytes;
        out.spaces.push_back(std::move(f.shown));
    }
    return out;
}

} // namespace dunlin
