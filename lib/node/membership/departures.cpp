#include "departures.hpp"
#include "../../../net/explain.hpp"
#include "../../space/features/space_waits.hpp"
#include "../../space/own_objects.hpp"
#include "probation_rule.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

using namespace std::chrono_literals;

namespace {
constexpr auto retry = 1000ms, commit = 50ms, look_interval = 10'000ms;
constexpr std::chrono::milliseconds disposable_silence = 5min;

auto const erase_if_there = [](auto const& object) {
    if (object.exists()) object.erase();
};

void erase_from_roster(std::shared_ptr<space_body> const& in, std::string const& key, after_change then = {}) {
    change_object<silent_entry>(in, key, erase_if_there);
    change_object<reader_entry>(in, key, erase_if_there);
    change_object<guest_entry>(in, key, erase_if_there);
    change_object<disk_entry>(in, key, erase_if_there);
    change_object<program_entry>(in, key, erase_if_there);
    change_object<roster_entry>(in, key, erase_if_there, std::move(then));
}
} // namespace

departures::departures(link_part const& base)
    : link_part(base), removed_type_(roster_space_->type_of(struct_of<removed_entry>(), true)),
      attendance_(file_.id(), now()), timer_(node_.make_timer()) {
    roster_space_->type_of(struct_of<silent_entry>(), true);
    look_at_clock();
}

std::chrono::milliseconds departures::now() const { return node_.seams.clock.wall_now(); }

/// Detects a jump of the wall clock. Silence is measured with the wall clock, so that all nodes agree on it. After a
/// jump, peers could wrongly seem to have been silent for days. This happens, for example, when a machine starts
/// without a network and gets the correct time later.
void departures::look_at_clock() {
    auto steady = std::chrono::duration_cast<std::chrono::milliseconds>(node_.now());
    auto ahead = now() - steady, before = std::exchange(clock_ahead_, ahead).value_or(ahead);
    if (std::chrono::abs(ahead - before) > std::chrono::seconds(20)) attendance_.clock_was_set(now());
}

void departures::stop() {
    stopped_ = true;
    timer_->cancel();
}

// ---- records

static removals::record record_of(removed_entry const& e) {
    removals::record r{};
    node_id by;
    if (!read_hex(e.heir.value(), r.heir)) return {};
    for (auto [key, text] : e.answers)
        if (read_hex(key, by)) r.answers[by] = text.value();
    for (auto [key, text] : e.ends)
        if (read_hex(key, by)) r.ends[by] = text.value();
    r.has_estate = e.has_estate.value();
    return r;
}

awaitable<void> departures::follow_records(std::function<void()> then) {
    object_watch watch(roster_space_, nullptr, &removed_type_, object_watch::when::applied);
    for (std::string key;;) {
        node_records<removals::record> found;
        if (node_id n; read_hex(key, n)) {
            auto const load = [&](auto done) {
                roster_space_->open(removed_type_, key, [done, in = roster_space_](auto ec, object* o) {
                    done(ec, ec ? removals::record() : record_of(*ref<removed_entry>(in, o)));
                });
            };
            auto const one = co_await node_.tasks.call<error_and<removals::record>>(load);
            std::tie(found.error, found.all[n]) = one;
        } else { // at the start, or more records have changed than the watch can list
            found = co_await read_by_node<removed_entry>(node_.tasks, roster_space_, record_of);
        }
        auto const is_leaving = [this](auto const& one) {
            return one.first != file_.id() && one.second.answers.contains(one.first) && !is_removed(one.first);
        };
        // read() turns such a node away, which tells it that a member that stays has saved its record.
        boost::system::error_code unsaved;
        if (!then && std::ranges::any_of(found.all, is_leaving)) {
            roster_space_->log().hurry();
            unsaved = co_await file_.written(5s);
        }
        if (unsaved || is_removing_self()) std::erase_if(found.all, is_leaving);
        for (auto const& [n, r] : found.all)
            if (r.heir != node_id()) read(n, r);
        for (auto const& [n, r] : found.all)
            if (r.has_estate && removals_.ended_by(n) == file_.id() && estates_.insert(n).second) on_inheritance();
        if (then) std::exchange(then, nullptr)();
        advance();
        if (found.error || unsaved) { // the space may wait for the state of a peer
            key.clear();
            co_await node_.tasks.sleep(retry);
            continue;
        }
        auto const next =
            co_await node_.tasks.call<error_and<std::optional<change_record>>>(&object_watch::next, &watch);
        if (!next.second) co_return;
        key = next.second->key;
    }
}

void departures::read(node_id const& n, removals::record r) {
    auto heir = r.heir;
    bool fresh = !removals_.contains(n);
    bool const has_removed_itself = r.answers.contains(n);
    removals_.read(n, std::move(r));
    leaving_.erase(n);
    under_way_.erase(n);
    if (removals_.ended_by(n))
        open_.erase(n);
    else
        open_.insert(n);
    if (n == file_.id() && has_removed_itself) return begin_own_removal();
    if (n == file_.id()) return on_own_removal(heir);
    if (fresh) {
        mesh_.turn_away(n);
        ids_.erase(n);
        on_removed();
    }
    apply(n);
}

// ---- the steps of a removal

/// Takes the next step of every removal that is not complete. Each step relies on the earlier ones. So this function
/// waits until the roster is on this node's disk, where a crash cannot undo the earlier steps.
void departures::advance() {
    if (stopped_ || open_.empty()) return;
    if (!roster_space_->synced() || roster_space_->overloaded()) return wake(retry);
    roster_space_->log().hurry();
    if (!roster_space_->log().all_saved()) return wake(commit);
    auto all = open_;
    for (auto& n : all)
        if (auto what = removals_.next(n, file_.id(), ids_);
            what != removals::step::none && under_way_.insert(n).second)
            node_.tasks.spawn(answer(n, what));
}

/// The removed nodes may have inherited from others.
std::optional<std::set<std::string>> departures::estate() const {
    if (estates_.empty()) return std::nullopt;
    std::map<node_id, std::vector<node_id>> by_heir;
    for (auto const& one : removals_.all())
        if (auto const heir = removals_.ended_by(one)) by_heir[*heir].push_back(one);
    std::set<std::string> spaces;
    for (std::vector<node_id> open(estates_.begin(), estates_.end()); !open.empty();) {
        auto const one = open.back();
        open.pop_back();
        if (auto const found = accepted_.find(one); found != accepted_.end())
            for (auto const& [space, runs] : found->second)
                if (!runs.empty()) spaces.insert(space);
        if (auto const earlier = by_heir.extract(one))
            open.insert(open.end(), earlier.mapped().begin(), earlier.mapped().end());
    }
    return spaces;
}

/// If a write fails, the next start looks at the spaces again, which does no harm.
void departures::settle_estate() {
    for (auto const& n : std::exchange(estates_, {}))
        change_object<removed_entry>(roster_space_, hex_of(n), [](auto const& e) { e->has_estate = false; });
}

/// Writes this node's next step into the record. That change starts the step after it.
awaitable<void> departures::answer(node_id n, removals::step what) {
    bool const tells = what == removals::step::tell;
    std::string text;
    bool is_possible = true;
    if (what != removals::step::know) {
        auto const here = co_await gather(n, tells);
        is_possible = here && (tells || covers(*here, removals_.has_been_told(n)));
        if (is_possible) text = removals::write(tells ? *here : removals_.has_been_told(n));
    }
    if (text.size() > (512u << 10)) { // too large for the record, so the removal stays incomplete
        node_.alarm({alarm_kind::membership, "the removal of node " + hex_of(n) +
                                                 " cannot end, because it has written in too many spaces; "
                                                 "drop some of them here, and restart this node"});
        co_return;
    }
    // The record may have changed meanwhile, so check that this step is not written yet.
    auto const write = [in = roster_space_, key = hex_of(n), self = hex_of(file_.id()), what, tells,
                        text](ref<removed_entry> const& e) {
        auto const mine = e->answers.find(self);
        if (e->ends.contains(self)) return;
        if (what != removals::step::know && !tells) {
            e->ends[self] = text;
            e->has_estate = true;
            if (e->answers.contains(key)) erase_from_roster(in, key); // a node that leaves cannot do that
            e->answers.clear();
        } else if (!mine || !mine->value().starts_with(removals::told)) {
            e->answers[self] = tells ? removals::told + text : std::string(removals::known);
        }
    };
    auto const change = [&](auto done) { change_object<removed_entry>(roster_space_, hex_of(n), write, done); };
    if (is_possible) {
        auto const failed = co_await node_.tasks.call<boost::system::error_code>(change);
        if (!failed) co_return;
    }
    under_way_.erase(n);
    wake(retry);
}

// ---- which nodes are present

void departures::linked(node_id const& n, bool up) {
    auto ago = std::chrono::duration_cast<std::chrono::milliseconds>(node_.now() - mesh_.last_heard());
    up ? attendance_.linked(n, now()) : attendance_.unlinked(n, now() - ago);
    if (!up) wake(look_interval);
}

std::set<node_id> departures::stopped() const {
    auto all = attendance_.stopped();
    if (is_stopping_) all.insert(file_.id());
    return all;
}

void departures::look(std::vector<known_peer> const& roster, std::set<node_id> const& members,
                      std::set<node_id> const& disposable) {
    disposable_ = disposable;
    members_ = members;
    ids_.clear();
    for (auto& p : roster) ids_.insert(p.node);
    node_.tasks.spawn(read_lines());
    advance();
}

/// Passes the records of silent nodes ("lines") to attendance_. Each record says since when a node is silent.
awaitable<void> departures::read_lines() {
    auto line_of = [](silent_entry const& e) {
        return attendance::line{std::chrono::milliseconds(e.since_ms.value()), e.others.value(), e.stopped.value()};
    };
    auto const lines = co_await read_by_node<silent_entry>(node_.tasks, roster_space_, line_of);
    if (stopped_ || lines.error) co_return;
    attendance_.read_roster(ids_, lines.all, now());
    if (!attendance_.all_there()) wake(look_interval);
}

void departures::write_lines() {
    for (auto& [n, line] : attendance_.news(now()))
        change_object<silent_entry>(roster_space_, hex_of(n), [line = line](ref<silent_entry> const& e) {
            if (!line.since.count()) return erase_if_there(e);
            e->since_ms = line.since.count();
            e->others = line.others;
            if (e->stopped.value() != line.has_stopped) e->stopped = line.has_stopped;
        });
}

bool departures::outranks_absent() const {
    auto const& view = roster_space_->context().cluster;
    return view.is_known && speaks_for_proven(view, node_.expected_machines(), voters);
}

/// Of the disks. Members that have stopped in order, or are ending, do not count.
bool departures::reaches_majority() const {
    auto const& view = roster_space_->context().cluster;
    if (outranks_absent()) return true;
    if (is_cut_off_from_proven(view, node_.expected_machines(), voters)) return false;
    auto running = members_;
    for (auto const& n : attendance_.stopped()) running.erase(n);
    for (auto const& n : view.ending) running.erase(n);
    auto reached = running;
    for (auto const& n : view.absent) reached.erase(n);
    return view.is_known && 2 * view.disks_of(reached) > view.disks_of(running);
}

void departures::warn_if_cut_off() {
    constexpr char const* cause = "cut off";
    if (!node_.settings.disposable() || !node_.has_file() || !node_.state.is(node_health::sound)) return;
    if (is_stopping_ || reaches_majority()) return node_.alarm(end_of_alarm(alarm_kind::membership, cause));
    node_alarm a("this disposable node reaches no majority of the members. If they are running, they will remove this "
                 "node and never receive its new changes; repair the network, or take this node out of service",
                 severity::error, cause, 20s);
    a.kind = alarm_kind::membership;
    node_.alarm(std::move(a));
}

/// True if decisions stand still, and could go on only if this node came back.
bool departures::is_needed_voter(node_id const& n) const {
    auto const all = voters();
    auto const& view = roster_space_->context().cluster;
    auto const runs = [&](node_id const& one) { return members_.contains(one) && !view.absent.contains(one); };
    return std::ranges::count(all, n) && 2 * std::ranges::count_if(all, runs) <= std::ssize(all);
}

/// A member that is ending has said that it goes, so it is no side of a partition.
bool departures::may_remove_disposable(node_id const& n, bool is_on_larger_side) const {
    bool const is_ending = roster_space_->context().cluster.ending.contains(n);
    return (is_on_larger_side || is_ending || outranks_absent()) && reaches_majority() && !is_needed_voter(n);
}

void departures::remove_silent() {
    std::chrono::milliseconds most = time_span<std::chrono::milliseconds>(node_.settings.remove_after());
    if (most == 0s && disposable_.empty()) return;
    if (spaces_.at("main")->gossip().lacks_first_state()) return; // the silent nodes may have the only data
    roster_space_->gossip().check_suspension();
    // Remove nobody while this node lacks entries of its peers. These entries may show that a silent node is back.
    if (!roster_space_->machine().linked().empty() && !roster_space_->gossip().contact().hears_somebody())
        return wake(retry);
    auto const time = most == 0s ? disposable_silence : most;
    // A member that waits for its upgrade is not gone, and may have changes that no other has.
    for (auto const& other : mesh_.foreign_nodes())
        if (ids_.contains(other.node)) attendance_.unlinked(other.node, now());
    auto const outnumbered = attendance_.gone(now(), time);
    for (auto& n : attendance_.gone(now(), time, true)) {
        bool const is_disposable = disposable_.contains(n) || roster_space_->context().cluster.on_probation.contains(n);
        bool const may_go =
            is_disposable ? may_remove_disposable(n, outnumbered.contains(n)) : most != 0s && outnumbered.contains(n);
        if (may_go && ids_.contains(n) && leaving_.insert(n).second) node_.tasks.spawn(remove_unasked(n));
    }
}

/// Only linked members count as holders, because another node may be removing the silent ones. If it fails, the next
/// look tries again.
awaitable<void> departures::remove_unasked(node_id n) {
    std::set<node_id> present{file_.id()};
    for (auto const& l : mesh_.links()) present.insert(l.node);
    auto const lost = co_await loss_without(n, present);
    auto const silence = now() - attendance_.last_heard(n, now());
    if (!lost.problem.empty())
        node_.alarm(
            {alarm_kind::membership, "node " + hex_of(n) + " is silent, but is not removed: it " + lost.problem});
    if (!lost.problem.empty() || is_removed(n) || std::ranges::count(mesh_.links(), n, &link_status::node)) {
        leaving_.erase(n);
        co_return;
    }
    auto const minutes = std::to_string(std::chrono::duration_cast<std::chrono::minutes>(silence).count());
    node_.alarm(
        {alarm_kind::membership,
         "node " + hex_of(n) + " was silent for " + minutes +
             " minutes and is removed from the cluster for good; changes that it has not sent are only on its disk",
         disposable_.contains(n) ? severity::warning : severity::note});
    co_await write_removal(n);
}

/// Makes sure that the timer fires within `after`.
void departures::wake(std::chrono::milliseconds after) {
    auto at = node_.now() + after;
    if (stopped_ || timer_at_ <= at) return;
    timer_at_ = at;
    timer_->expires_after(after, [this] {
        timer_at_ = std::chrono::nanoseconds::max();
        look_at_clock();
        warn_if_cut_off();
        if (!roster_space_->synced() || roster_space_->overloaded()) return wake(retry);
        write_lines();
        remove_silent();
        advance();
        if (attendance_.all_there()) return;
        wake(look_interval);
        if (on_silence) on_silence();
    });
}

// ---- removing

std::string departures::problem_with(std::string const& member, node_id& found) const {
    auto text = "member '" + printable(member) + "' ";
    auto match = match_member(member, {ids_.begin(), ids_.end()}, removals_.all());
    if (!match.problem.empty()) return text + match.problem;
    found = match.node;
    if (found == file_.id()) return text + "is the node that was asked: ask another one";
    for (auto& l : mesh_.links())
        if (l.node == found && !l.tool)
            return text +
                   "is connected right now: stop it first; a machine that is gone counts as connected for 90 seconds";
    if (!roster_space_->synced())
        return text + "cannot be removed yet: this node has not heard from the others; try again";
    if (roster_space_->overloaded())
        return text + "cannot be removed now: the disk of this node has a backlog of writes; try again";
    return {};
}

awaitable<member_match> departures::remove(std::string member, bool is_forced) {
    member_match found;
    found.problem = problem_with(member, found.node);
    if (!found.problem.empty()) co_return found;
    auto const lost = co_await loss_without(found.node, members_);
    found.problem = lost.problem.empty() || is_forced ? problem_with(member, found.node)
                                                      : "member '" + printable(member) + "' " + lost.problem;
    if (!found.problem.empty()) co_return found;
    for (auto const& space : lost.named) co_await on_loss(space); // first, so that nobody begins it empty
    found.problem = co_await write_removal(found.node);
    co_return found;
}

void departures::remove_self(node_id const& heir) {
    if (is_removing_self()) return;
    begin_own_removal();
    node_.tasks.spawn(write_own_removal(heir));
}

/// Peers may get the record before it is saved here. Without the mark, a crash would then bring back a node that takes
/// changes which they reject.
awaitable<void> departures::write_own_removal(node_id heir) {
    auto const key = hex_of(file_.id());
    auto const write = [in = roster_space_, key, heir](ref<removed_entry> const& e) {
        if (e.exists()) return;
        e->heir = hex_of(heir);
        e->answers[key] = std::string(removals::known);
        in->seal();
        in->log().hurry();
    };
    while (!stopped_ && !has_left() && !is_removed(file_.id())) {
        file_.note_heir(heir);
        auto const unsaved = co_await file_.written(5s);
        if (!unsaved && !stopped_) change_object<removed_entry>(roster_space_, key, write);
        co_await node_.tasks.sleep(retry);
    }
}

void departures::begin_own_removal() {
    if (is_removing_self()) return;
    own_ = own_removal::begun;
    on_removing_self();
}

bool departures::confirm_leaving(node_id const& by) {
    if (has_left() || is_removed(by)) return false;
    if (ids_.contains(by) && !members_.empty() && !members_.contains(by)) return false;
    own_ = own_removal::confirmed;
    return true;
}

/// Writes the removal record of `n`, and erases `n` from the roster. The heir is a node with a file, if there is one.
/// Once the record is written, the other nodes can complete the removal without this node.
awaitable<std::string> departures::write_removal(node_id n) {
    leaving_.insert(n);
    auto heir = file_.id();
    for (auto& m : members_)
        if (!members_.contains(heir) && m != n && !is_removed(m)) heir = m;
    auto const key = hex_of(n);
    // This is one step, so that a stop cannot come between the record and the erases.
    auto const write = [&](auto done) {
        auto const record_and_erase = [in = roster_space_, key, heir, done](ref<removed_entry> const& e) {
            if (e->heir.value().empty()) e->heir = hex_of(heir);
            erase_from_roster(in, key, [done](auto) { done(true); });
        };
        change_object<removed_entry>(roster_space_, key, record_and_erase, [done](auto failed) {
            if (failed) done(false);
        });
    };
    bool const is_written = co_await node_.tasks.call<bool>(write);
    if (!is_written || is_removed(n)) leaving_.erase(n);
    if (!is_written)
        co_return "member '" + key +
            "' cannot be removed now: the disk of this node has a backlog of writes; try again";
    roster_space_->seal();
    dot const last(roster_space_->self(), roster_space_->known()[roster_space_->self()].number);
    auto const unsaved =
        co_await node_.tasks.call<boost::system::error_code>(&space_waits::for_saving, &roster_space_->waits(), last);
    if (unsaved) co_return "the removal is known to the cluster, but was not saved here: " + unsaved.message();
    co_return std::string();
}

// ---- status

void departures::show(boost::json::object& status) const {
    for (auto& one : status["roster"].as_array()) {
        auto& o = one.as_object();
        node_id n;
        if (!read_hex(o["node"].as_string().c_str(), n)) continue;
        auto heard = attendance_.last_heard(n, now());
        o["last_heard"] = heard.count() ? boost::json::value(time_text(heard)) : boost::json::value();
    }
    status["removed"] = removals_.size();
    auto& list = status["being_removed"].emplace_array();
    for (auto& n : open_) {
        if (list.size() == 64) break;
        auto& one = list.emplace_back(boost::json::object()).as_object();
        one["node"] = hex_of(n);
        auto& waits = one["waits_for"].emplace_array();
        for (auto& m : removals_.missing(n, ids_)) waits.push_back(boost::json::string(hex_of(m)));
    }
}

} // namespace dunlin
