#include "metrics.hpp"
#include "../crdt/bytes/value.hpp"
#include "../crdt/json/json_text.hpp"
#include "figures/space_labels.hpp"

namespace dunlin {

namespace {

std::string text_of(double d) { return number_text(d); }
std::string text_of(std::unsigned_integral auto n) { return std::to_string(n); }

std::string escaped(std::string const& value) {
    std::string out;
    for (char c : json_name(value)) {
        if (c == '\\' || c == '"') out += '\\';
        c == '\n' ? out += "\\n" : out += c;
    }
    return out;
}

/// Prometheus' text format, version 0.0.4. A family is all samples of one metric. They must be written together.
class exposition {
    std::string name_;

public:
    using labels = std::vector<std::pair<char const*, std::string>>;
    std::string text;

    void family(char const* name, char const* type, char const* help) {
        name_ = name;
        text += "# HELP " + name_ + " " + help + "\n# TYPE " + name_ + " " + type + "\n";
    }
    template <class Number> void add(labels const& of, Number value, char const* suffix = "") {
        text += name_ + suffix;
        char before = '{';
        for (auto& [label, content] : of) {
            text += before + std::string(label) + "=\"" + escaped(content) + "\"";
            before = ',';
        }
        text += (of.empty() ? " " : "} ") + text_of(value) + "\n";
    }
    /// A gauge without labels.
    void gauge(char const* name, char const* help, std::uint64_t value) {
        family(name, "gauge", help);
        add({}, value);
    }
    void histogram(labels of, duration_histogram const& h) {
        auto by_bound = of;
        auto& bound = by_bound.emplace_back("le", "").second;
        std::uint64_t sum = 0;
        for (std::size_t k = 0; k < h.counts.size(); ++k) {
            sum += h.counts[k];
            bound = k < h.bounds_seconds.size() ? text_of(h.bounds_seconds[k]) : "+Inf";
            add(by_bound, sum, "_bucket");
        }
        add(of, h.sum_seconds, "_sum");
        add(of, sum, "_count");
    }
};

void add_node(exposition& out, node_stats const& s) {
    out.family("dunlin_node_info", "gauge", "Always 1; the labels say which node this is.");
    out.add({{"id", hex_of(s.node)}, {"name", s.name}, {"address", s.address}}, std::uint64_t(1));
    out.gauge("dunlin_ready", "Whether the node is ready, as /readyz says.", s.readiness == readiness::ready);
    out.gauge("dunlin_can_save", "Whether the disk works, has room, and does not hang.", s.health.can_save);
    out.gauge("dunlin_caught_up", "Whether the node has caught up with its cluster since its start.",
              s.health.has_caught_up);
    out.gauge("dunlin_gets_decisions", "Whether the node gets decisions, or none are used.", s.health.gets_decisions);
    out.gauge("dunlin_founded", "Whether the node has found or founded its cluster.", s.health.is_founded);
    out.gauge("dunlin_one_loss_away", "Whether the loss of one more machine would lose data or stop decisions.",
              !s.one_loss_away.empty());
    out.gauge("dunlin_file_bytes", "Size of the data file with its WAL.", s.file_bytes);
    out.gauge("dunlin_log_bytes", "Size of the past changes that are kept for peers.", s.log_bytes);
    out.gauge("dunlin_log_budget_bytes", "The option log_budget.", s.log_budget_bytes);
    out.gauge("dunlin_save_queue_bytes", "Bytes that wait to be written to the data file.", s.save_queue_bytes);
    out.gauge("dunlin_memory_limit_bytes", "The option memory. It applies to each space.", s.memory_limit_bytes);
    out.gauge("dunlin_node_memory_limit_bytes", "The option node_memory. 0 means no limit.", s.node_memory_limit_bytes);
    out.gauge("dunlin_closed_spaces", "Spaces that are in the data file, but not open.", s.closed_spaces);
    out.gauge("dunlin_detects_failures", "Whether the failure detector is on.", s.detects_failures);
    if (s.archive) {
        out.family("dunlin_archive_lag_seconds", "gauge", "Age of the oldest change that the archive lacks.");
        out.add({}, s.archive->lag_seconds);
        out.gauge("dunlin_archive_failing", "Whether the archive cannot be written, or gets no base.",
                  !s.archive->problem.empty());
        out.family("dunlin_archive_requests_total", "counter", "Requests to the store of the archive.");
        out.add({}, s.archive->requests);
    }
    out.family("dunlin_alarms_total", "counter", "Alarms by what they are about.");
    for (auto& [kind, times] : s.alarms) out.add({{"kind", kind}}, times);
}

void add_spaces(exposition& out, std::vector<space_stats> const& spaces) {
    out.family("dunlin_operations_total", "counter",
               "Changes made here (change) and received from peers (receive), objects opened (open) and read from the "
               "data file (load).");
    for (auto& s : spaces) {
        out.add({{"space", s.name}, {"operation", "change"}}, s.changes_made);
        out.add({{"space", s.name}, {"operation", "receive"}}, s.changes_received);
        out.add({{"space", s.name}, {"operation", "open"}}, s.opens);
        out.add({{"space", s.name}, {"operation", "load"}}, s.loads);
    }
    out.family("dunlin_synced", "gauge", "Whether the space has caught up with the cluster at least once.");
    for (auto& s : spaces) out.add({{"space", s.name}}, std::uint64_t(s.synced));
    out.family("dunlin_comparisons_total", "counter", "Complete comparisons of the space with a peer.");
    for (auto& s : spaces) out.add({{"space", s.name}}, s.comparisons);
    out.family("dunlin_compared_objects_total", "counter", "Objects that this node has compared with those of a peer.");
    for (auto& s : spaces) out.add({{"space", s.name}}, s.objects_compared);
    out.family("dunlin_memory_bytes", "gauge", "Size of the objects in memory.");
    for (auto& s : spaces) out.add({{"space", s.name}}, s.memory_bytes);
    out.family("dunlin_memory_objects", "gauge", "Objects in memory.");
    for (auto& s : spaces) out.add({{"space", s.name}}, s.objects_in_memory);
    out.family("dunlin_stranded_rights", "gauge", "Rights to spend that earlier runs of this node have left behind.");
    for (auto& s : spaces) {
        out.add({{"space", s.name}, {"until", "closing"}}, s.rights_stranded);
        out.add({{"space", s.name}, {"until", "release"}}, s.rights_withheld);
    }
    out.family("dunlin_save_duration_seconds", "histogram",
               "Time from the end of a turn until its change was on the disk.");
    for (auto& s : spaces) out.histogram({{"space", s.name}}, s.saves);
}

void add_peers(exposition& out, std::vector<peer_stats> const& peers) {
    auto each = [&](char const* name, char const* help, auto value) {
        out.family(name, "gauge", help);
        for (auto& p : peers)
            out.add({{"peer", hex_of(p.node)}, {"peer_name", p.name.empty() ? p.address : p.name}}, value(p));
    };
    each("dunlin_peer_linked", "Whether the peer is linked to this node.",
         [](auto& p) { return std::uint64_t(p.linked); });
    each("dunlin_peer_suspected", "Whether the peer is linked, but does not answer the failure detector.",
         [](auto& p) { return std::uint64_t(p.suspected); });
    each("dunlin_peer_lag_changes", "Changes that the peer has not confirmed to have.",
         [](auto& p) { return p.lag_changes; });
    each("dunlin_peer_lag_seconds", "Age of the oldest change that the peer has not confirmed to have.",
         [](auto& p) { return p.lag_seconds; });
    each("dunlin_peer_unsent_bytes", "Bytes that wait to be sent to the peer.", [](auto& p) { return p.unsent_bytes; });
    each("dunlin_peer_differing_objects", "Objects that differ from those of the peer, despite the same changes.",
         [](auto& p) { return p.differing_objects; });
}

void add_sharded(exposition& out, std::vector<sharded_stats> const& all) {
    out.family("dunlin_shards", "gauge", "Shards of a sharded space that are in this state, as this node sees them.");
    for (auto const& one : all) {
        auto const add = [&](char const* state, auto is) {
            out.add({{"sharded", one.name}, {"state", state}}, std::uint64_t(std::ranges::count_if(one.shards, is)));
        };
        add("here", [](shard_stats const& s) { return s.is_here; });
        add("moving", [](shard_stats const& s) { return !s.waits_for.empty(); });
        add("too_few_copies", [&](shard_stats const& s) { return s.answering < one.copies; });
        add("unreachable", [](shard_stats const& s) { return !s.answering; });
    }
}

void add_decisions(exposition& out, decision_stats const& d, node_id const& self) {
    out.gauge("dunlin_decision_term", "Grows with each election of a leader.", d.term);
    out.gauge("dunlin_decision_voters", "Members that vote on decisions.", d.voters.size());
    out.gauge("dunlin_decider", "Whether this node is the most recently elected leader.", d.decider == self);
    out.gauge("dunlin_decision_trouble", "Whether a voter does not answer this node.", !d.trouble.empty());
    out.gauge("dunlin_decisions_waiting", "Calls of this node that wait for a decision.", d.waiting);
    out.gauge("dunlin_owned_names", "Names, queues and periodic work that this node owns.", d.owned);
    out.family("dunlin_decisions_total", "counter", "Calls of this node for claims, numbers, stock and owners.");
    out.add({{"result", "answered"}}, d.answered);
    out.add({{"result", "failed"}}, d.failed);
    out.family("dunlin_commits_total", "counter", "Transactions of this node that have changed something.");
    out.add({}, d.commits);
    out.family("dunlin_conflicts_total", "counter",
               "Runs of transactions that ended in a conflict, by the type of the object.");
    for (auto const& [type, count] : d.conflicts) out.add({{"type", type}}, count);
    out.family("dunlin_commit_window_bytes", "gauge", "Recent commits of all nodes. At 32 MiB, transactions wait.");
    out.add({}, d.commit_bytes);
    out.family("dunlin_jobs", "gauge", "Jobs of a queue. Each node counts those that it is to run.");
    for (auto const& q : d.queues) {
        out.add({{"queue", q.name}, {"state", "waiting"}}, q.waiting);
        out.add({{"queue", q.name}, {"state", "running"}}, q.running);
        out.add({{"queue", q.name}, {"state", "set_aside"}}, q.set_aside);
    }
    out.family("dunlin_job_runs_total", "counter", "Runs of jobs that have ended on this node.");
    for (auto const& q : d.queues) {
        out.add({{"queue", q.name}, {"result", "done"}}, q.done);
        out.add({{"queue", q.name}, {"result", "failed"}}, q.failures);
    }
}

} // namespace

std::string metrics_text(node_stats const& s) {
    exposition out;
    add_node(out, s);
    add_spaces(out, labelled_spaces(s));
    add_peers(out, s.peers);
    if (s.decisions) add_decisions(out, *s.decisions, s.node);
    if (!s.sharded.empty()) add_sharded(out, s.sharded);
    return std::move(out.text);
}

probe_answer live_answer(readiness r) {
    if (r == readiness::stopped || r == readiness::removed || r == readiness::needs_restart) return ready_answer(r);
    return {true, "ok\n"};
}

probe_answer ready_answer(readiness r) {
    switch (r) {
    case readiness::ready:
        return {true, "ok\n"};
    case readiness::starting:
        return {false, "the node has not opened its data file yet\n"};
    case readiness::awaiting_cluster:
        return {false, "the node waits until it hears from the cluster, at most for sync_deadline unless it needs its "
                       "first data\n"};
    case readiness::file_failed:
        return {false, "the data file has failed; the alarms of the node say why\n"};
    case readiness::left:
        return {false, "the node has left its cluster; stop it\n"};
    case readiness::removed:
        return {false, "the node was removed from its cluster; restart it as a new node\n"};
    case readiness::needs_restart:
        return {false, "the node must be restarted; its alarms say why\n"};
    case readiness::repairing:
        return {false, "the node is being repaired\n"};
    case readiness::wrong_key:
        return {false, "the node has no link, and its cluster key is refused; its alarms say by whom\n"};
    case readiness::refused:
        return {false, "the nodes that this one joins belong to another cluster; its alarms say which\n"};
    case readiness::cannot_save:
        return {false, "the disk of the node is full or hangs, and that of a peer works\n"};
    case readiness::catching_up:
        return {false, "the node is catching up with its peers\n"};
    case readiness::no_decisions:
        return {false,
                "the node cannot get decisions from the voters, but a peer can; check its links to the voters\n"};
    case readiness::stopping:
        return {false, "the node stops when its running jobs have ended, and other nodes have taken over its shards\n"};
    case readiness::wrong_shards:
        return {false, "the program declares a sharded space differently from the cluster; its alarms say how\n"};
    case readiness::other_protocol:
        return {false,
                "the cluster runs a release with another protocol; see the alarms, and docs/operating/upgrading.md\n"};
    case readiness::stopped:
        break;
    }
    return {false, "the node has stopped\n"};
}

} // namespace dunlin
