#include "backup_source.hpp"
#include "../../net/explain.hpp"
#include "../decide/commit_feed.hpp"
#include "../space/heads_poll.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::milliseconds backup_look_pause{100};
constexpr int looks_between_questions = 10, looks_of_patience = 50;
constexpr std::chrono::seconds backup_catch_up_max{40}; // a tool waits for a minute

/// The shards that the node has whole. With `before`, only those that it had then too, and so in between.
backup_contents whole_shards(shard_lister const& list, node_parts node, backup_contents const* before = nullptr) {
    backup_contents all;
    for (auto const& one : list()) {
        if (!one.problem.empty()) continue;
        auto& shards = all[one.name] = {std::uint32_t(one.shards.size()), {}};
        for (std::uint32_t k = 0; k < shards.count; ++k)
            if (std::ranges::count(one.shards[k].holders, node.file.id())) shards.whole.insert(k);
    }
    // The program may no longer name a space of which the file has shards.
    for (auto const& [name, records] : node.members.catalog().all()) {
        auto const& own = records.of(node.file.id());
        if (all.contains(name) || own.shards.empty() || own.count != node.members.catalog().count_of(name)) continue;
        auto& shards = all[name] = {own.count, own.shards};
        std::erase_if(shards.whole, [&, &of = name](auto k) {
            return k >= own.count || !node.spaces.all().contains(of + "#" + std::to_string(k));
        });
    }
    for (auto& one : all)
        std::erase_if(one.second.whole, [&](auto k) {
            return before && !(before->contains(one.first) && before->at(one.first).whole.contains(k));
        });
    return all;
}

std::string snapshot_problem(boost::system::error_code ec) {
    if (ec == store_errc::busy)
        return "the node aborted the backup, because its disk became full or it wrote 1 GiB meanwhile; try again, "
               "perhaps at another member";
    return "the data file cannot be copied; ask another member. The cause is " + ec.message();
}

/// Throws if waiting would not help.
void require_fit_for_backup(node_parts node) {
    auto const& state = node.context.state;
    if (state.has_ended()) refuse_backup("this node is stopping; ask another member");
    if (!node.file.store()) refuse_backup("this node has no data file; ask a member");
    if (!state.is(node_health::sound) || !state.is(repair_stage::none))
        refuse_backup("this node was removed, is being repaired or must be restarted; ask another member");
}

bool cannot_save(node_parts node) { return node.file.store()->state() == store_state::disk_full; }

/// Returns false if the disk is full.
awaitable<bool> save_for_backup(node_parts node) {
    auto const result = std::make_shared<std::optional<boost::system::error_code>>();
    node.file.when_written([result](boost::system::error_code ec) { *result = ec; });
    while (!*result) {
        if (cannot_save(node)) co_return false;
        co_await node.context.tasks.sleep(std::chrono::milliseconds(5));
    }
    if (**result) refuse_backup(snapshot_problem(**result));
    co_return true;
}

/// Compares the spaces with those of the other holders, and notes in the result what the backup may lack.
class holder_survey {
public:
    holder_survey(node_parts node, backup_source& result, std::set<node_id> away = {})
        : node_(node), result_(result), away_(std::move(away)) {}

    /// Returns false if it must look again. Throws if the node cannot catch up.
    awaitable<bool> look() {
        for (auto const& [name, s] : node_.spaces.all())
            if (!polls_.contains(name)) polls_[name] = std::make_shared<heads_poll>(node_.context.seams.chance.next());
        auto const report = [polls = polls_, looks = looks_](space_body& s) {
            auto& poll = *polls.at(s.name());
            if (looks >= looks_of_patience) poll.waive_tickets();
            s.turns().try_seal(); // so that the backup has the running turn
            return space_report{poll.look(s, looks % looks_between_questions == 0),
                                s.context().state.is(rows_stage::matching) && !s.objects().cold().has_unknown(),
                                s.synced()};
        };
        auto const all = co_await node_.spaces.each(report);
        require_fit_for_backup(node_);
        co_return judge(all);
    }

private:
    struct space_report {
        heads_poll::standing peers;
        bool has_all_objects = false, is_synced = false;
    };

    node_parts const node_;
    backup_source& result_;
    std::set<node_id> const away_;
    std::chrono::nanoseconds const begun_ = node_.context.now();
    int looks_ = 0; // silence is measured in looks, so that a pause of this process does not count
    std::map<std::string, std::shared_ptr<heads_poll>> polls_;
    std::map<node_id, int> last_heard_;

    bool judge(std::map<std::string, space_report> const& all) {
        for (auto const& [name, r] : all)
            for (auto const& n : r.peers.heard) last_heard_[n] = looks_;
        auto* const links = node_.members.links();
        bool expects_more = links && (!node_.members.view().is_known || !links->lines.directory().is_current());
        std::string lag, never_filled;
        result_.unreached.clear();
        for (auto const& [name, r] : all) {
            auto missing = other_holders(name);
            for (auto const& n : r.peers.level)
                if (!result_.is_disk_full) missing.erase(n);
            if (!missing.empty()) result_.unreached[name] = missing;
            if (lag.empty()) lag = lag_of(name, r);
            if (!r.is_synced && has_never_caught_up(name)) never_filled = name;
            expects_more = expects_more || !std::ranges::includes(away_, missing) ||
                           !std::ranges::includes(away_, r.peers.silent) || !never_filled.empty();
        }
        bool const waits = (expects_more && !result_.is_disk_full && looks_ <= looks_of_patience) || !lag.empty();
        if (links && waits && node_.context.now() - begun_ < backup_catch_up_max) {
            ++looks_;
            return false;
        }
        if (!lag.empty()) refuse_backup(lag);
        if (!never_filled.empty())
            refuse_backup("this node has never caught up with the cluster in the space '" + printable(never_filled) +
                          "'; wait, or ask another member. If there is no other, start it once without DUNLIN_JOIN");
        note_other_spaces();
        return true;
    }

    /// Why the space cannot be copied yet; empty if it can.
    std::string lag_of(std::string const& space, space_report const& r) const {
        auto const named = "the space '" + printable(space) + "'";
        if (!r.has_all_objects)
            return "this node is fetching objects of " + named + " from its peers; wait, or ask another member";
        if (result_.is_disk_full) return {};
        if (!r.peers.ahead.empty())
            return "this node is behind node " + hex_of(*r.peers.ahead.begin()).substr(0, 8) + " in " + named +
                   "; wait, or ask another member";
        for (auto const& n : r.peers.silent)
            if (auto const heard = last_heard_.find(n);
                heard != last_heard_.end() && looks_ < heard->second + looks_of_patience)
                return "node " + hex_of(n).substr(0, 8) + " runs, but does not report which changes it has of " +
                       named + "; read its alarms, and wait or stop it";
        return {};
    }

    std::set<node_id> other_holders(std::string const& space) const {
        auto* const links = node_.members.links();
        if (!links) return node_.members.view().absent;
        std::set<node_id> all;
        if (space_directory::lists(space))
            for (auto const& [n, stay] : links->lines.directory().holders(space)) all.insert(n);
        else
            for (auto const& p : links->roster.nodes()) all.insert(p.node);
        auto const& may_have_file = node_.members.view().members; // with new nodes that have not said it yet
        std::erase_if(all, [&](node_id const& n) {
            return n == node_.file.id() || !(node_.members.is_member(n) || may_have_file.contains(n));
        });
        return all;
    }

    /// Files of 0.3 and before have no mark. But a node becomes a member only when it has met its cluster.
    bool has_never_caught_up(std::string const& space) const {
        auto const* const links = node_.members.links();
        if (links && links->roster.nodes().empty() && links->mesh.knows_only_itself()) return false; // it joins itself
        bool const is_marked = node_.spaces.first_syncs().is_awaited(space) && !node_.spaces.is_shard(space);
        if (space != "main") return is_marked && result_.unreached.contains(space);
        return is_marked || (links && !node_.members.is_member(node_.file.id()));
    }

    /// A closed space cannot catch up, and only the program may open it.
    void note_other_spaces() {
        if (!node_.members.links()) return;
        for (auto const& [name, stays] : node_.members.links()->lines.directory().all()) {
            if (name.empty() || name.starts_with("dunlin") ||
                (node_.spaces.all().contains(name) && polls_.contains(name)))
                continue;
            auto holders = other_holders(name);
            if (holders.empty()) continue;
            if (node_.spaces.holds(name))
                result_.unreached[name] = std::move(holders);
            else
                result_.unheld.push_back(name);
        }
    }
};
} // namespace

void refuse_backup(std::string const& why) {
    throw boost::system::system_error(reworded(node_errc::backup_failed, why));
}

awaitable<std::set<node_id>> find_away_members(node_parts node) {
    backup_source found;
    for (holder_survey survey(node, found);;) {
        require_fit_for_backup(node);
        found.is_disk_full = cannot_save(node);
        bool const is_ready = co_await survey.look();
        if (is_ready) co_return found.unreached["main"];
        co_await node.context.tasks.sleep(backup_look_pause);
    }
}

awaitable<backup_source> take_snapshot(node_parts node, shard_lister shards, std::function<bool()> is_wanted,
                                       std::set<node_id> away) {
    backup_source made;
    backup_contents whole_before;
    for (holder_survey survey(node, made, away);;) {
        require_fit_for_backup(node);
        if (is_wanted && !is_wanted()) refuse_backup("the tool has left");
        whole_before = whole_shards(shards, node);
        made.is_disk_full = cannot_save(node);
        bool is_ready = co_await survey.look();
        if (is_ready && !made.is_disk_full) is_ready = co_await save_for_backup(node);
        if (is_ready && node.file.lent.expired()) break;
        co_await node.context.tasks.sleep(backup_look_pause);
    }
    std::shared_ptr<void> paused;
    if (auto const commits = made.is_disk_full ? nullptr : node.context.commits()) {
        paused = co_await node.context.tasks.await(commits, &deciding::commit_feed::pause);
        if (auto const* const log = commits->decisions().commits(); log && paused) made.position = log->window().last();
        co_await save_for_backup(node);
    }
    require_fit_for_backup(node);
    auto const held =
        co_await node.context.tasks.call<error_and<store::snapshot_handle>>(&store::snapshot, node.file.store().get());
    if (held.first == store_errc::busy)
        refuse_backup("another backup or export of this node is running; wait for it to finish");
    if (held.first) refuse_backup(snapshot_problem(held.first));
    made.snapshot = held.second;
    made.head = {made.snapshot->bytes, node.context.seams.clock.wall_now(), whole_shards(shards, node, &whole_before)};
    co_return made;
}

awaitable<std::string> read_snapshot(node_parts node, store::snapshot_handle of, std::uint64_t offset) {
    auto read = co_await node.context.tasks.call<error_and<std::string>>(&store::read_snapshot, node.file.store().get(),
                                                                         of, offset);
    if (read.first) refuse_backup(snapshot_problem(read.first));
    co_return std::move(read.second);
}

} // namespace dunlin
