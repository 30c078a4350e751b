// Health report: the answer to `dunlin health`. It lists what is wrong with the node and its cluster, and what to do.
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../archive/node_archive.hpp"
#include "../call/awaited.hpp"
#include "../decide/decisions_body.hpp"
#include "../decide/pause.hpp"
#include "../jobs/job_entry.hpp"
#include "../leave/leave.hpp"
#include "../metrics.hpp"
#include "../node/node_status.hpp"
#include "commands.hpp"

namespace dunlin::tooling {

namespace {
constexpr char const* disk_advice = "make room on that disk, or replace it; the alarms of the node say more";

struct problem_list {
    boost::json::array all;

    void add(char const* scope, std::string const& problem, std::string const& advice) {
        all.push_back(
            boost::json::object{{"scope", scope}, {"problem", json_name(problem)}, {"advice", json_name(advice)}});
    }
};

void add_own_problems(problem_list& out, node_stats const& s, bool is_only_member) {
    if (s.readiness != readiness::ready) {
        std::string const why = ready_answer(s.readiness).text;
        out.add("node", "it is not ready", why.substr(0, why.find('\n')));
    }
    if (!s.health.can_save) out.add("node", "it cannot save: its disk is full, hangs or has failed", disk_advice);
    if (s.health.has_caught_up || s.readiness == readiness::left || s.readiness == readiness::removed) return;
    if (is_only_member)
        out.add("node", "no member can confirm its file, so bounded counters wait",
                "if it is the last member, start it without DUNLIN_JOIN and DUNLIN_FOUNDERS");
    else
        out.add("node", "it has not caught up with its cluster", "wait, or check its links with `dunlin members`");
}

void add_peer_problems(problem_list& out, node_stats const& s, membership const& members) {
    auto const unable = members.links()->health.unable_to_save();
    auto const foreign = members.links()->mesh.foreign_nodes();
    for (auto const& p : s.peers) {
        if (!members.is_member(p.node)) continue;
        auto const name = "member " + members.name_of(p.node);
        if (std::ranges::count(foreign, p.node, &foreign_node::node))
            out.add("cluster", name + " gets no link", "run one release on all nodes: see docs/operating/upgrading.md");
        else if (!p.linked || p.suspected)
            out.add("cluster", name + " does not answer",
                    members.links()->roster.disposable().contains(p.node)
                        ? "a majority removes it after some minutes, unless it is the last holder of some data"
                        : "start it, or check the network; if it is gone for good, `dunlin remove` it");
        if (unable.contains(p.node)) out.add("cluster", name + " cannot save", disk_advice);
        if (p.differing_objects) out.add("cluster", name + " has objects that differ", "run `dunlin verify`");
    }
}

/// A member seems replaced if another has its address, or if it went before this new node came. So do several that
/// have stopped in order.
void add_replaced_members(problem_list& out, node_body& node) {
    auto const& links = *node.members.links();
    auto const& context = node.context;
    auto const began = context.seams.clock.wall_now() -
                       std::chrono::ceil<std::chrono::milliseconds>(context.now() - context.started_at);
    auto away = node.members.view().absent;
    std::erase_if(
        away, [&](node_id const& n) { return !node.members.is_member(n) || links.roster.disposable().contains(n); });
    auto stopped = links.departures.stopped();
    std::erase_if(stopped, [&](node_id const& n) { return !away.contains(n); });
    auto const is_replaced = [&, displaced = links.roster.displaced()](node_id const& n) {
        return displaced.contains(n) || (node.file.began_empty() && !links.departures.was_heard_since(n, began));
    };
    if (std::ranges::any_of(away, is_replaced) || node.members.view().disks_of(stopped) > 1)
        out.add("cluster", "members seem to be replaced by new machines, but stay in the member list",
                "if disks are deleted with their machines, set DUNLIN_DISPOSABLE=1 on all nodes, and `dunlin remove` "
                "the members that are gone");
}

void add_stalled_transfers(problem_list& out, node_stats const& s, membership const& members) {
    constexpr double patience = 60;
    auto const is_stalled = [&](space_stats const& one) {
        return one.stalled_seconds > patience && members.is_member(one.stalled_peer);
    };
    auto const first = std::ranges::find_if(s.spaces, is_stalled);
    if (first == s.spaces.end()) return;
    auto const others = std::ranges::count_if(s.spaces, is_stalled) - 1;
    out.add("node",
            "the transfer of the space '" + printable(first->name) + "' from node " +
                members.name_of(first->stalled_peer) + " has made no progress for " +
                std::to_string(std::int64_t(first->stalled_seconds)) + " s" +
                (others ? ", like those of " + std::to_string(others) + " other spaces" : ""),
            "check the link to that node, and its disk");
}

void add_link_problems(problem_list& out, membership const& members) {
    for (auto const& l : members.links()->mesh.links())
        if (auto const ahead = std::chrono::round<std::chrono::seconds>(l.clock_ahead).count(); std::abs(ahead) >= 30)
            out.add("cluster",
                    "the clock of node " + members.name_of(l.node) + " is " + std::to_string(std::abs(ahead)) +
                        (ahead > 0 ? " s ahead of" : " s behind") + " that of this node",
                    "synchronize both clocks, preferably with NTP");
    for (auto const& address : members.links()->identity.strangers())
        out.add("cluster", "the node at " + printable(address) + " belongs to another cluster with the same key",
                "give each cluster its own key, or merge the two for good with `dunlin join`");
}

void add_archive_problems(problem_list& out, node_body const& node, archive_stats const& of) {
    constexpr double usual_lag_max = 10;
    auto const age = "the oldest change that it lacks is " + std::to_string(std::int64_t(of.lag_seconds)) + " s old";
    if (!of.problem.empty())
        out.add("cluster", "the archive fails" + (of.lag_seconds >= 1 ? ", and " + age : ""), of.problem);
    else if (of.lag_seconds > usual_lag_max)
        out.add("cluster", "the archive is behind: " + age,
                of.base_time.count() ? "check the link to its store, and the disk of this node"
                                     : "wait until its first base is complete");
    for (auto const& n : node.archive->members_without())
        out.add("cluster",
                "member " + node.members.name_of(n) + " does not write to the archive, which may lack its spaces",
                "give all nodes the same DUNLIN_ARCHIVE");
}

/// A disk that hangs must not hold up the report.
awaitable<bool> are_jobs_paused(node_body& node) {
    auto const limit = node.context.make_timer();
    auto const read = [&](auto done) {
        limit->expires_after(std::chrono::seconds(1), [done] { done(false); });
        auto const main = node.spaces.at("main");
        main->open(main->type_of(struct_of<deciding::pause_entry>(), true), deciding::pause_key,
                   [main, done](boost::system::error_code, object* o) {
                       done(o && ref<deciding::pause_entry>(main, o).exists());
                   });
    };
    co_return co_await node.context.tasks.call<bool>(read);
}

/// The next jobs in the order of their keys, each with whether it is due. Empty at the end, after a failure, and after
/// `patience`.
awaitable<std::map<std::string, bool>> jobs_after(node_body& node, std::string key, std::chrono::nanoseconds patience) {
    using jobs = std::map<std::string, bool>;
    constexpr std::size_t page_jobs = 64;
    auto const limit = node.context.make_timer();
    auto const read = [&](auto done) {
        limit->expires_after(patience, [done] { done(jobs()); });
        auto const main = node.spaces.at("main");
        auto listed = [done, now = main->context().now_ms()](boost::system::error_code, objects_page const& page) {
            jobs found;
            if (!page.end && !page.last_key.empty()) found[page.last_key] = false;
            for (auto const& o : page.objects) {
                if (!o->live()) continue;
                auto const& job = *static_cast<job_entry const*>(std::as_const(*o).value());
                auto const progress = job.present_progress();
                found[o->key] = job.order->serial && !progress.is_set_aside && progress.next_ms <= now;
            }
            done(std::move(found));
        };
        main->lister().list(main->type_of(struct_of<job_entry>(), true), key_range{{}, key}, page_jobs, listed);
    };
    co_return co_await node.context.tasks.call<jobs>(read);
}

/// False also if the voters do not answer. A node has no decisions as long as no node has called work().
awaitable<bool> lacks_worker(node_body& node, std::string queue, std::chrono::nanoseconds patience) {
    if (!node.decisions.figures()) co_return node.context.has_file() || node.context.is_unlinked();
    auto const ask = [&](auto done) {
        auto const& decisions = node.decisions.body();
        decisions->ask({deciding::operation::find_owner, "queue/" + queue}, decisions->deadline_after(patience),
                       [done](boost::system::error_code failed, deciding::result const& owner) {
                           done(!failed && !owner.is_yes());
                       });
    };
    co_return co_await node.context.tasks.call<bool>(ask);
}

/// The queues with a due job that no node works on, as far as they are found in two seconds.
awaitable<std::vector<std::string>> neglected_queues(request const& r) {
    auto const deadline = r.node().context.now() + std::chrono::seconds(2);
    auto const time_left = [&] { return deadline - r.node().context.now(); };
    std::vector<std::string> found;
    std::string after, without_worker;
    while (time_left().count() > 0) {
        auto const jobs = co_await jobs_after(r.node(), after, time_left());
        if (jobs.empty()) break;
        for (auto const& [key, is_due] : jobs) {
            if (key <= after) continue;
            after = key;
            auto const queue = key.substr(0, key.find('/'));
            if (queue != without_worker) {
                bool const lacks = co_await lacks_worker(r.node(), queue, time_left());
                if (lacks) without_worker = queue;
            }
            if (queue == without_worker && !is_due) continue;
            if (queue == without_worker) found.push_back(queue);
            after = queue + char('/' + 1); // beyond all keys of this queue
        }
    }
    co_return found;
}

void add_decision_problems(problem_list& out, decision_stats const& d, bool are_answered) {
    if (!are_answered)
        out.add("cluster", "this node gets no decisions, and runs no jobs",
                d.trouble.empty() ? "no leader responds; wait for the election, and check the disks of the voters"
                                  : d.trouble);
    else if (!d.trouble.empty())
        out.add("cluster", "decisions go on, but may not survive another failure", d.trouble);
    for (auto const& one : d.backlogs)
        out.add("cluster", "commits in the space '" + printable(one.space) + "' wait for the disks of its holders",
                "the voters keep " + std::to_string(one.bytes / 1024 + 1) +
                    " KiB, and its transactions stop at 64 MiB; " +
                    (one.missing_holders.empty() ? "open the space at a node, and check the disks of its holders"
                                                 : "start or remove " + one.missing_holders));
}

void add_shard_problems(problem_list& out, sharded_stats const& one, std::size_t nodes) {
    if (!one.problem.empty())
        return out.add("node", "it cannot use the sharded space '" + printable(one.name) + "'", one.problem);
    auto const below = [&](std::size_t copies) {
        return std::ranges::count_if(one.shards, [&](shard_stats const& s) { return s.answering < copies; });
    };
    auto const of_space = " shards of '" + printable(one.name) + "' have ";
    constexpr char const* advice = "start their holders, or wait until they have moved; `dunlin shards` shows them";
    auto const unreachable = below(1), scarce = below(std::min(one.copies, nodes)) - unreachable;
    if (unreachable)
        out.add("cluster", std::to_string(unreachable) + of_space + "no holder that answers",
                "start their holders; if these are gone for good, see `dunlin shards restore --help`");
    if (scarce) out.add("cluster", std::to_string(scarce) + of_space + "too few copies", advice);
}

/// The workers of a Python folder take the name of their disk as their zone, unless they are given one.
void add_zone_problems(problem_list& out, membership const& members, std::string const& named,
                       sharding::shard_records const& records) {
    auto const& disks = members.view().disks;
    std::vector<node_id> with, without;
    for (auto const& [n, r] : records.of_nodes)
        if (members.is_member(n))
            (r.zone.empty() || (disks.contains(n) && disks.at(n) == r.zone) ? without : with).push_back(n);
    if (with.empty()) return;
    for (auto const& n : without)
        out.add("cluster",
                "member " + members.name_of(n) + " has no zone, so all copies of a shard of " + named +
                    " may be in one",
                "set DUNLIN_ZONE on all nodes, or on none");
}

void add_catalog_problems(problem_list& out, node_body& node) {
    if (auto const& lost = node.spaces.lost(); !lost.empty())
        out.add("cluster",
                "the space '" + printable(*lost.begin()) + "' is lost, so no program can open it" +
                    (lost.size() > 1 ? ", like " + std::to_string(lost.size() - 1) + " more in `dunlin spaces`" : ""),
                "bring it back with `dunlin spaces restore`, or give it up with `dunlin spaces drop`");
    for (auto const& [name, records] : node.members.catalog().all()) {
        auto const named = "'" + printable(name) + "'";
        if (records.common.is_restoring && records.has_data())
            out.add("cluster", "the restore of " + named + " has not ended, so objects are missing",
                    "repeat `dunlin shards restore` if it does not run, or give them up with `dunlin shards refound`");
        add_zone_problems(out, node.members, named, records);
        auto const nodes = node.shard_cleaner.nodes_with_strays(name);
        if (!nodes.empty() || (records.common.is_misplaced && records.has_data()))
            out.add("cluster",
                    (nodes.empty() ? "some node may have" : "node " + node.members.name_of(*nodes.begin()) + " has") +
                        " objects of " + named + " outside of their shards",
                    "`dunlin shards adopt` moves them there; if the sharded space itself is the mistake, use `dunlin "
                    "shards drop`");
    }
}

/// The link to a paused peer stays for minutes. This waits until each peer has sent something, or is suspected.
awaitable<void> check_peers(node_body& node, std::string asker) {
    auto& net = node.members.links()->mesh;
    net.ask_for_links(); // the answers tell the clocks
    auto const before = net.links();
    auto const is_unclear = [&](link_status const& l) {
        auto const it = std::ranges::find(before, l.number, &link_status::number);
        return !l.tool && !l.suspected && it != before.end() && it->messages_in == l.messages_in;
    };
    node.spaces.use_detector(asker, true);
    for (int k = 0; k < 60 && std::ranges::any_of(net.links(), is_unclear); ++k)
        co_await node.context.tasks.sleep(std::chrono::milliseconds(50));
}
} // namespace

awaitable<std::string> health(request const& r) {
    bool const is_paused = co_await are_jobs_paused(r.node());
    std::vector<std::string> neglected;
    if (!is_paused) neglected = co_await neglected_queues(r);
    auto const asker = "dunlin.tool " + std::to_string(r.from);
    co_await awaited([&](auto done) { r.node().context.tasks.spawn(check_peers(r.node(), asker), done); });
    auto& node = r.node();
    auto const s = stats_of(node);
    node.spaces.use_detector(asker, false);
    problem_list found;
    add_own_problems(found, s,
                     s.health.is_founded && node.members.links()->roster.members() == std::set{node.file.id()});
    if (auto const leave = node.leave.status(); leave.at("stage") == "leaving")
        found.add("node", "it is leaving the cluster, and waits for " + std::string(leave.at("waits_for").as_string()),
                  "it leaves as soon as it can; `dunlin leave --cancel` lets it stay");
    bool const belongs = !node.context.state.is(node_health::removed);
    if (belongs) add_peer_problems(found, s, node.members);
    if (belongs) add_replaced_members(found, node);
    if (belongs) add_stalled_transfers(found, s, node.members);
    add_link_problems(found, node.members);
    if (is_paused)
        found.add("cluster", "jobs and periodic work are paused since the restore",
                  "check that the old cluster has stopped, and run `dunlin jobs start`");
    if (!s.health.is_founded) {
        found.add("cluster", "it is not founded", node.members.links()->roster.founding().obstacle());
    } else if (belongs) {
        if (s.decisions) add_decision_problems(found, *s.decisions, s.health.gets_decisions);
        for (auto const& queue : neglected)
            found.add(
                "cluster", "the queue '" + printable(queue) + "' has due jobs, and no node works on it",
                "run a program that calls work() for it; in Python, that must be a web server or call node.start()");
        auto const members = std::max<std::size_t>(node.members.links()->roster.members().size(), 1);
        for (auto const& one : s.sharded) add_shard_problems(found, one, members);
        add_catalog_problems(found, node);
        if (s.archive) add_archive_problems(found, node, *s.archive);
        if (!s.one_loss_away.empty())
            found.add("cluster", "it may not survive the loss of another machine, because " + s.one_loss_away,
                      "keep three machines running, and stop none until this has passed");
    }
    co_return json_text(
        boost::json::object{{"ready", s.readiness == readiness::ready}, {"problems", std::move(found.all)}});
}

} // namespace dunlin::tooling
