// Node stats: collects the statistics of a node, and says whether the node is ready.
#include "node_body.hpp"
#include "node_links.hpp"

namespace dunlin {

readiness node_body::readiness() const {
    using is = dunlin::readiness;
    if (stopped_) return is::stopped;
    if (removed_) return is::removed;
    if (needs_restart_ || cannot_start_) return is::needs_restart;
    if (!started_) return is::starting;
    auto file = store_ ? store_->state() : store_state::open;
    if (file != store_state::open && file != store_state::disk_full) return is::file_failed;
    if (repair_.keeps_from_serving()) return is::repairing;
    if (links_ && links_->is_locked_out()) return is::wrong_key;
    bool waited = seams_->clock.steady_now() - figures_.started >= sync_deadline();
    return waited || spaces_.at("main")->synced() ? is::ready : is::awaiting_cluster;
}

node_alarm node_body::started_event() const {
    node_alarm a{alarm_kind::event, "the node has started", severity::note};
    a.fields = {{"run", std::to_string(writer_.run)}, {"file", options_.data()}, {"address", address()}};
    return a;
}

namespace {
/// The other nodes that this one knows.
std::vector<peer_stats> peers_of(node_links const& links, node_id const& self) {
    std::map<node_id, peer_stats> all;
    for (auto& p : links.roster())
        all[p.node] = {p.node, p.name, p.addresses.empty() ? std::string() : p.addresses.front()};
    for (auto& l : links.links()) {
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

node_stats node_body::stats() {
    thread_check::scope inside(*threads_);
    node_stats out;
    out.node = id_;
    out.name = options_.name();
    out.address = address();
    out.readiness = readiness();
    out.log_budget_bytes = options_.log_budget();
    out.memory_limit_bytes = options_.memory();
    out.node_memory_limit_bytes = options_.node_memory();
    out.closed_spaces = ended_.closed.size();
    out.detects_failures = links_ && links_->detects_failures();
    out.decisions = decision_figures();
    out.sharded = shard_figures();
    for (std::size_t k = 0; k < alarm_kinds; ++k) out.alarms[name_of(alarm_kind(k))] = figures_.alarms[k];
    if (store_) {
        out.file_bytes = store_->file_bytes();
        out.log_bytes = store_->log_bytes();
        out.save_queue_bytes = store_->queued_bytes();
    }
    if (links_) out.peers = peers_of(*links_, id_);
    std::set<node_id> were_linked;
    std::vector<space_figures> all;
    for (auto& [name, s] : spaces_) {
        auto f = s->executor() == executor_ ? s->figures() : figures_.elsewhere[name];
        f.shown.name = name; // a space on another executor may not have sent figures yet
        for (auto& [node, lag] : f.lags) were_linked.insert(node);
        for (auto& p : out.peers)
            if (auto it = f.differing.find(p.node); it != f.differing.end()) p.differing_objects += it->second;
        if (name != "dunlin") all.push_back(std::move(f));
    }
    auto now = std::chrono::duration<double>(seams_->clock.wall_now()).count();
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
        if (!store_) out.log_bytes += f.shown.log_in_memory_bytes;
        out.spaces.push_back(std::move(f.shown));
    }
    return out;
}

} // namespace dunlin
