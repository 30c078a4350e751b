#include "leave.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../node/membership/space_keeper.hpp"
#include "../shards/sharded_spaces.hpp"
#include "../space/features/ended_pockets.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

using namespace std::chrono_literals;

namespace {
constexpr auto leave_pause = 20ms;
constexpr auto last_round_patience = 2s; // the program's changes are refused meanwhile

[[noreturn]] void refuse_leave(node_errc code, std::string const& why) {
    throw boost::system::system_error(reworded(code, "this node has not left: " + why));
}

bool is_of_program(std::string const& space) { return !space.starts_with("dunlin"); }
} // namespace

boost::json::object node_leave::status() const {
    bool const has_left = node_.members.links() && links().departures.has_left();
    auto const* stage = failure_ ? "failed" : "none";
    if (node_.members.links() && links().departures.is_removing_self()) stage = has_left ? "left" : "unconfirmed";
    return {{"stage", is_under_way_ ? "leaving" : stage},
            {"heir", heir_ ? boost::json::value(hex_of(*heir_)) : nullptr},
            {"waits_for", json_name(waits_for_)},
            {"problem", failure_ && !has_left ? json_name(failure_.message()) : ""}};
}

void node_leave::begin(std::chrono::nanoseconds deadline) {
    if (node_.context.state.has_ended()) throw boost::system::system_error(node_errc::stopped);
    if (!node_.members.links()) refuse_leave(node_errc::last_copy, "it has no links, so nobody can take its data");
    deadline_ = node_.context.now() + std::clamp<std::chrono::nanoseconds>(deadline, 0s, 365 * 24h);
    if (std::exchange(is_under_way_, true)) return;
    node_.spaces.use_detector("dunlin.leave", true);
    links().roster.set_ending(true);
    failure_ = {};
    node_.context.tasks.spawn(attempt());
}

awaitable<void> node_leave::run(std::chrono::nanoseconds deadline) {
    begin(deadline);
    std::function const has_ended = [this] { return !is_under_way_; };
    co_await node_.members.news.wait(has_ended);
    if (failure_) throw boost::system::system_error(failure_.code());
}

awaitable<void> node_leave::attempt() {
    auto const& removals = links().departures;
    try {
        while (!removals.is_removing_self()) {
            if (is_cancelled_) throw boost::system::system_error(node_errc::stopped);
            if (node_.context.now() >= deadline_)
                refuse_leave(node_errc::timed_out,
                             "it remains a member" + (waits_for_.empty() ? "" : "; it has waited for " + waits_for_));
            auto const obstacle = co_await hand_over();
            if (obstacle.empty()) break;
            co_await wait_for(obstacle);
        }
        co_await remove_self();
    } catch (boost::system::system_error const& e) { failure_ = e.code(); }
    is_under_way_ = false;
    node_.members.news.notify();
    node_.spaces.use_detector("dunlin.leave", false);
    waits_for_.clear();
    if (removals.is_removing_self()) co_return;
    links().roster.set_ending(is_disk_ending_);
    heir_.reset();
    resume_spaces();
    drain(false);
    decisions_.cancel_hand_over();
}

awaitable<void> node_leave::wait_for(std::string what) {
    waits_for_ = std::move(what);
    if (!node_.file.can_save()) waits_for_ += "; it cannot save, so check its disk";
    if (auto const& absent = node_.members.view().absent; !absent.empty() && !links().departures.is_removing_self())
        waits_for_ += "; member " + node_.members.name_of(*absent.begin()) +
                      " is unreachable: start it, or `dunlin remove` it if it is gone for good";
    if (auto const now = node_.context.now(); now >= next_report_) {
        next_report_ = now + 5s;
        node_.context.alarm({alarm_kind::event, "the node is leaving, and waits for " + waits_for_, severity::note});
    }
    // Each try visits all spaces.
    co_await node_.context.tasks.sleep(leave_pause + 100us * std::ssize(node_.spaces.all()));
}

// ---- conditions

/// Without its keeper, a shard cannot make another copy whole. Strays have no keeper at all. For a space that the
/// program does not name, the node has begun to stand in when it has noted that it is ending.
void node_leave::require_keepers() const {
    for (auto const& [name, records] : node_.members.catalog().all()) {
        auto const keeper = shards_ && shards_->keepers().contains(name) ? shards_->keepers().at(name) : nullptr;
        if (keeper && keeper->is_misnamed()) throw boost::system::system_error(keeper->refusal());
        if (!keeper && records.has_data() && !records.of(node_.file.id()).shards.empty())
            refuse_leave(node_errc::last_copy,
                         "it has shards of '" + printable(name) + "'; let its program declare that sharded space");
        if (!cleaner_.strays(name).empty())
            refuse_leave(node_errc::last_copy,
                         "it has objects of '" + printable(name) + "' outside of their shards; see `dunlin health`");
    }
}

void node_leave::require_sound() const {
    auto const& state = node_.context.state;
    if (state.is(node_health::removed)) throw boost::system::system_error(node_.spaces.removed_error());
    if (state.is(node_health::needs_restart)) refuse_leave(node_errc::bad_call, "it must be restarted first");
    if (!state.is(repair_stage::none)) refuse_leave(node_errc::bad_call, "its repair must end first");
    if (node_.readiness() == readiness::wrong_key)
        refuse_leave(node_errc::bad_call, "the other members refuse it; give it the key of the cluster");
}

// ---- handing over

/// Does all that is possible now. Returns what it has to wait for, or an empty text when others have everything.
awaitable<std::string> node_leave::hand_over() {
    require_sound();
    if (!node_.members.view().is_known || !links().lines.directory().is_current() ||
        !node_.members.catalog().is_current())
        co_return "news of its cluster";
    require_keepers();
    choose_heir();
    if (!heir_) co_return "a link to a member that stays";
    while (!node_.spaces.ended().closed().empty()) {
        auto const name = node_.spaces.ended().closed().begin()->first;
        if (node_.spaces.open(name, node_.context.executor)->stopped()) co_return "its file, which has failed";
    }
    decisions_.begin_hand_over();
    drain(true);
    auto obstacle = co_await hand_over_spaces(false);
    auto const is_shard = [this](auto const& one) { return node_.spaces.is_shard(one.first); };
    if (auto const left = std::ranges::count_if(node_.spaces.all(), is_shard)) {
        std::string reason;
        for (auto const& [name, keeper] : shards_->keepers())
            for (auto const& s : keeper->stats().shards)
                if (s.is_here && !s.waits_for.empty()) reason = "; one waits for " + s.waits_for;
        co_return std::to_string(left) + " shards to move" + reason;
    }
    if (!decisions_.has_handed_over()) co_return "the other voters to take over its vote and its queues";
    if (!obstacle.empty()) co_return obstacle;
    auto const patience = last_round_patience + 500us * std::ssize(node_.spaces.all());
    for (auto const until = node_.context.now() + patience; node_.context.now() < until;) {
        obstacle = co_await hand_over_spaces(true);
        require_sound();
        if (obstacle.empty()) co_return obstacle;
        co_await wait_for(obstacle);
    }
    resume_spaces();
    co_return obstacle;
}

void node_leave::choose_heir() {
    auto const& self = node_.file.id();
    auto const& view = node_.members.view();
    bool const needs_file = node_.context.has_file() || !view.members.empty();
    auto others = needs_file ? view.members : view.others;
    others.erase(self);
    // A linked node may not have said yet that it has a file.
    if (others.empty() && links().roster.linked().empty())
        refuse_leave(node_errc::last_copy, "it is the last member, so nobody can take its data; add a member first");
    // If all members leave at once, one of them has to give way.
    auto const leaves = [&](node_id const& n) {
        return view.ending.contains(n) && links().roster.linked().contains(n);
    };
    if (!others.empty() && std::ranges::all_of(others, leaves) && self < *others.begin())
        refuse_leave(node_errc::last_copy, "all other members are leaving too, so it stays and takes their data");
    std::erase_if(others, [&](node_id const& n) {
        return view.ending.contains(n) || !links().roster.linked().contains(n) ||
               (needs_file && !node_.members.is_member(n));
    });
    for (auto const& link : links().mesh.links())
        if (link.suspected) others.erase(link.node);
    for (auto const& n : links().departures.stopped()) others.erase(n);
    // The best heir can save, shares the disk of this node, and holds most of its spaces already.
    if (auto const unable = links().health.unable_to_save(); !std::ranges::includes(unable, others))
        for (auto const& n : unable) others.erase(n);
    if (heir_ && others.contains(*heir_)) return;
    auto const merit = [&](node_id const& n) {
        auto const is_held = [&](auto const& one) { return links().lines.directory().holders(one.first).contains(n); };
        return std::pair(shares_disk(n), std::ranges::count_if(node_.spaces.all(), is_held));
    };
    heir_ = others.empty() ? std::nullopt : std::optional(std::ranges::max(others, {}, merit));
}

void node_leave::drain(bool drains) {
    if (shards_)
        for (auto const& [name, keeper] : shards_->keepers()) keeper->leave(drains);
}

/// For each space of the program but the shards: the nodes that must confirm it.
std::map<std::string, std::set<node_id>> node_leave::successors() {
    keeper_.look_at_members();
    std::map<std::string, std::set<node_id>> all;
    for (auto const& [name, s] : node_.spaces.all()) {
        if (!is_of_program(name) || node_.spaces.is_shard(name)) continue;
        auto& some = all[name];
        if (name != "main") some = keeper_.successors(name);
        if (some.empty()) some.insert(*heir_);
    }
    return all;
}

awaitable<std::string> node_leave::hand_over_spaces(bool is_last) {
    enum class progress : std::uint8_t { waits, withholds, done };
    auto const advance = [wanted = successors(), is_last](space_body& s) {
        auto const own = wanted.find(s.name());
        if (own == wanted.end() || s.stopped() || !s.features().pockets.has_counted()) return progress::waits;
        if (s.features().pockets.withheld().objects) return progress::withholds;
        bool const is_saved = std::ranges::includes(s.ending().saved_by(own->second, is_last), own->second);
        return is_saved ? progress::done : progress::waits;
    };
    auto all = co_await node_.spaces.each(advance);
    // The program may have opened or closed a space meanwhile.
    std::vector<std::string> left;
    for (auto const& [name, held] : node_.spaces.ended().closed()) left.push_back(name);
    for (auto const& [name, s] : node_.spaces.all()) {
        if (all[name] == progress::withholds)
            refuse_leave(
                node_errc::bad_call,
                "it withholds rights in space '" + printable(name) +
                    "', which the member that inherits them could spend; check them, and run `dunlin release`");
        if (is_of_program(name) && all[name] != progress::done) left.push_back(name);
    }
    if (left.empty()) co_return std::string();
    auto const more = left.size() > 1 ? " and " + std::to_string(left.size() - 1) + " more" : "";
    co_return "members to save the space '" + printable(left.front()) + "'" + more;
}

void node_leave::resume_spaces() {
    node_.spaces.tell([](space_body& s) { s.ending().end_handover(); });
}

awaitable<void> node_leave::remove_self() {
    auto& removals = links().departures;
    node_.spaces.tell([](space_body& s) { // this ends its presences at once
        if (!is_of_program(s.name()) || !s.context().state.is(run_stage::leaving)) return;
        s.end_changes();
        s.has_sent_all();
    });
    if (heir_) removals.remove_self(*heir_);
    // There is no way back, so a deadline that passes just now does not count.
    for (auto const earliest = node_.context.now() + 5s; !removals.has_left();) {
        if (node_.context.now() >= std::max(deadline_, earliest))
            refuse_leave(node_errc::timed_out, "it has handed everything over, but no member has confirmed its "
                                               "removal; let it run on, or stop it and use `dunlin remove`");
        std::string const obstacle = node_.file.can_save() ? "a member to confirm its removal" : "its own disk";
        co_await wait_for(obstacle);
    }
    co_await node_.file.written(5s);
}

} // namespace dunlin
