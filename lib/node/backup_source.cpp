#include "backup_source.hpp"
#include "../../net/explain.hpp"
#include "ask_spaces.hpp"
#include "heads_poll.hpp"
#include "node_links.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::milliseconds backup_look_pause{100};
constexpr int looks_between_questions = 10, looks_of_patience = 50;
constexpr std::chrono::seconds backup_catch_up_max{40}; // a tool waits for a minute

/// The shards that the node has whole. With `before`, only those that it had then too, and so in between.
backup_contents whole_shards(node_body const& node, backup_contents const* before = nullptr) {
    backup_contents all;
    for (auto const& one : node.shard_figures()) {
        auto& shards = all[one.name] = {std::uint32_t(one.shards.size()), {}};
        for (std::uint32_t k = 0; k < shards.count; ++k) {
            bool const was_whole = !before || (before->contains(one.name) && before->at(one.name).whole.contains(k));
            if (was_whole && std::ranges::count(one.shards[k].holders, node.id())) shards.whole.insert(k);
        }
    }
    return all;
}
} // namespace

boost::system::error_code backup_error(std::string const& text) {
    return reworded(node_errc::backup_failed, text, explained_by_others);
}

std::string snapshot_problem(boost::system::error_code ec) {
    if (ec == store_errc::busy)
        return "the node gave the backup up, because its disk is full or it wrote 1 GiB meanwhile; try again, perhaps "
               "at another member";
    return "the data file cannot be copied; ask another member. The cause is " + ec.message();
}

struct backup_source::space_report {
    heads_poll::standing peers;
    bool has_all_objects = false, is_synced = false;
};

backup_source::backup_source(node_body& node, std::function<void(result)> done)
    : node_(node), done_(std::move(done)), timer_(node.seams().clock.make_timer(node.executor())),
      begun_(node.seams().clock.steady_now()) {}

/// Answers, and returns true, if waiting would not help. Each step begins with this.
bool backup_source::refuses() {
    auto const is = node_.readiness();
    if (is == readiness::stopped)
        done_({"this node stops; ask another member"});
    else if (!node_.file())
        done_({"this node has no data file; ask a member"});
    else if (is == readiness::removed || is == readiness::needs_restart || node_.repair().is_under_way())
        done_({"this node was removed, is being repaired or must be restarted; ask another member"});
    else if (node_.file()->state() == store_state::disk_full)
        done_({snapshot_problem(store_errc::disk_full)});
    else
        return false;
    return true;
}

void backup_source::look() {
    if (refuses()) return;
    for (auto const& [name, s] : node_.spaces())
        if (!polls_.contains(name)) polls_[name] = std::make_shared<heads_poll>(node_.seams().chance.next());
    result_.head.sharded = whole_shards(node_);
    auto const report = [polls = std::make_shared<decltype(polls_)>(polls_), looks = looks_](space_body& s) {
        auto& poll = *polls->at(s.name());
        if (looks >= looks_of_patience) poll.waive_tickets();
        s.turns().try_seal(); // so that the backup has the running turn
        return space_report{poll.look(s, looks % looks_between_questions == 0),
                            s.context().state.is(rows_stage::matching) && !s.objects().cold().has_unknown(),
                            s.synced()};
    };
    ask_spaces(node_, report, while_alive(weak_from_this(), [this](reports const& all) { judge(all); }));
}

void backup_source::judge(reports const& all) {
    if (refuses()) return;
    for (auto const& [name, r] : all)
        for (auto const& n : r.peers.heard) last_heard_[n] = looks_;
    auto* const links = node_.links();
    bool expects_more = links && (!links->cluster().is_known || !links->directory().is_current());
    std::string lag, never_filled;
    result_.unreached.clear();
    for (auto const& [name, r] : all) {
        auto missing = other_holders(name);
        for (auto const& n : r.peers.level) missing.erase(n);
        if (!missing.empty()) result_.unreached[name] = missing;
        if (lag.empty()) lag = lag_of(name, r);
        if (!r.is_synced && has_never_caught_up(name)) never_filled = name;
        expects_more = expects_more || !missing.empty() || !r.peers.silent.empty() || !never_filled.empty();
    }
    bool const waits = (expects_more && looks_ <= looks_of_patience) || !lag.empty();
    if (links && waits && node_.seams().clock.steady_now() - begun_ < backup_catch_up_max) {
        ++looks_;
        return timer_->expires_after(backup_look_pause, while_alive(weak_from_this(), [this] { look(); }));
    }
    if (!lag.empty()) return done_({lag});
    if (!never_filled.empty())
        return done_({"this node has never caught up with the cluster in the space '" + printable(never_filled) +
                      "'; wait, or ask another member. If there is no other, start it once without DUNLIN_JOIN"});
    note_other_spaces();
    take_snapshot();
}

/// Why the space cannot be copied yet; empty if it can.
std::string backup_source::lag_of(std::string const& space, space_report const& r) const {
    auto const named = "the space '" + printable(space) + "'";
    if (!r.has_all_objects)
        return "this node is fetching objects of " + named + " from its peers; wait, or ask another member";
    if (!r.peers.ahead.empty())
        return "this node is behind node " + hex_of(*r.peers.ahead.begin()).substr(0, 8) + " in " + named +
               "; wait, or ask another member";
    for (auto const& n : r.peers.silent)
        if (auto const heard = last_heard_.find(n);
            heard != last_heard_.end() && looks_ < heard->second + looks_of_patience)
            return "node " + hex_of(n).substr(0, 8) + " runs, but does not say what it has of " + named +
                   "; read its alarms, and wait or stop it";
    return {};
}

std::set<node_id> backup_source::other_holders(std::string const& space) const {
    auto* const links = node_.links();
    if (!links) return node_.members() ? node_.members()->absent : std::set<node_id>();
    std::set<node_id> all;
    if (space_directory::lists(space))
        for (auto const& [n, stay] : links->directory().holders(space)) all.insert(n);
    else
        for (auto const& p : links->roster()) all.insert(p.node);
    auto const& may_have_file = links->cluster().members; // with new nodes that have not said it yet
    std::erase_if(
        all, [&](node_id const& n) { return n == node_.id() || !(links->is_member(n) || may_have_file.contains(n)); });
    return all;
}

/// Files of 0.3 and before have no mark. But a node becomes a member only when it has met its cluster.
bool backup_source::has_never_caught_up(std::string const& space) const {
    if (node_.links() && node_.links()->joins_only_itself()) return false;
    bool const is_marked = node_.first_syncs().is_awaited(space) && !node_.is_shard(space);
    if (space != "main") return is_marked && result_.unreached.contains(space);
    return is_marked || (node_.links() && !node_.links()->is_member(node_.id()));
}

/// A closed space cannot catch up, and only the program may open it.
void backup_source::note_other_spaces() {
    if (!node_.links()) return;
    for (auto const& [name, stays] : node_.links()->directory().all()) {
        if (name.empty() || name.starts_with("dunlin") || (node_.spaces().contains(name) && polls_.contains(name)))
            continue;
        auto holders = other_holders(name);
        if (holders.empty()) continue;
        if (node_.holds(name))
            result_.unreached[name] = std::move(holders);
        else
            result_.unheld.push_back(name);
    }
}

void backup_source::take_snapshot() {
    auto const held = while_alive(weak_from_this(), [this](boost::system::error_code ec, store::snapshot_handle made) {
        if (ec == store_errc::busy) return done_({"another backup or export of this node runs; wait for it"});
        if (ec) return done_({snapshot_problem(ec)});
        result_.head = {made->bytes, node_.seams().clock.wall_now(), whole_shards(node_, &result_.head.sharded)};
        result_.snapshot = std::move(made);
        done_(std::move(result_));
    });
    node_.when_written(while_alive(weak_from_this(), [this, held](boost::system::error_code unsaved) {
        if (unsaved) return done_({snapshot_problem(unsaved)});
        if (!refuses()) node_.file()->snapshot(held);
    }));
}

} // namespace dunlin
