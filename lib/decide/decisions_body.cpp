#include "decisions_body.hpp"
#include "../../net/explain.hpp"

namespace dunlin::deciding {

using namespace std::chrono_literals;

decisions_body::decisions_body(std::shared_ptr<space_body> main, std::function<void()> start_node)
    : main_(std::move(main)), start_node_(std::move(start_node)), timer_(context().make_timer()),
      open_again_(context().make_timer()) {}

// ---- life

void decisions_body::cluster_is(cluster_facts facts) {
    facts_ = std::move(facts);
    if (group_) group_->wake();
}

void decisions_body::begin(std::shared_ptr<space_body> space, voter_file file) {
    space_ = std::move(space);
    file_ = std::move(file);
    space_->waits().for_start(while_alive(weak_from_this(), [this](error_code) { open_group(); }));
    for (auto const& d : duties_) d->begin();
}

void decisions_body::open_group() {
    if (refusal()) return;
    auto opened = [this, weak = weak_from_this(), space = space_](error_code failed, object* o) {
        ref<group_entry> entry(space, o);
        auto const alive = weak.lock();
        if (!alive || !takes_owners_ || refusal()) return;
        if (failed) return open_again_->expires_after(1s, [this] { open_group(); });
        auto const changed = [this](std::string_view key) { owned_.record_changed(key); };
        group_ = std::make_shared<group>(
            space, std::move(entry),
            group::host{facts_.electorate, calls_, plan_, file_, changed, [this] { yield(); }, on_commits});
        space->features().attach(group_);
        group_->wake();
        plan(context().now() + 1s);
    };
    space_->open(space_->type_of(struct_of<group_entry>(), true), "group", std::move(opened));
}

/// A request may name a lease, whose number means something else in the senior group.
void decisions_body::yield() {
    ++yields_;
    for (auto* const lane : calls_.both()) lane->forget_leases();
    owned_.give_up_lease();
}

void decisions_body::refuse_waiting(error_code why) {
    owned_.close(why);
    for (auto* const lane : calls_.both()) lane->fail(instant::max(), why);
}

void decisions_body::refuse(error_code why) {
    if (!refusal_) refusal_ = why;
    refuse_waiting(why);
    if (why != node_errc::stopped && plan_ != intent::leaves && !is_stopping_ && !duties_.empty())
        context().setup.alarm({alarm_kind::job, "no job runs on this node: " + why.message(), severity::error});
}

bool decisions_body::begin_stop() {
    plan_ = std::max(plan_, intent::pauses);
    is_stopping_ = true;
    for (auto const& d : duties_) d->halt();
    return std::ranges::any_of(duties_, &duty::is_busy);
}

awaitable<void> decisions_body::end_duties(procedures& tasks, std::chrono::milliseconds grace) {
    auto const until = context().now() + grace;
    while (std::ranges::any_of(duties_, &duty::is_busy) && context().now() < until + 1s) {
        for (auto const& d : duties_) d->stand_down(true); // a long job must not hold up the other queues
        if (context().now() >= until)
            for (auto const& d : duties_) d->cancel();
        co_await tasks.sleep(5ms);
    }
}

awaitable<void> decisions_body::release_names(procedures& tasks) {
    // If a job still runs, the other nodes must wait until the lease is over.
    bool const may_release = std::ranges::none_of(duties_, &duty::is_busy);
    // The next owner of a queue should see which jobs are done.
    main_->push();
    takes_owners_ = false;
    request const behind_late{operation::read, token_key};
    if (calls_.usual.ends_with_late())
        co_await tasks.call<error_and<result>>(&decisions_body::ask, this, behind_late, deadline_after(1s));
    request const release{.operation = operation::end_lease, .lease = owned_.close(node_errc::stopped)};
    if (release.lease && may_release)
        co_await tasks.call<error_and<result>>(&decisions_body::ask, this, release, deadline_after(1s));
}

awaitable<void> decisions_body::stop(procedures& tasks) {
    co_await release_names(tasks);
    for (auto const until = context().now() + 1s;
         has_vote() && group_->has_peer_on_disk() && context().now() < until;) {
        co_await tasks.call<error_and<result>>(&decisions_body::probe, this, 100ms); // a round tells the decider
        co_await tasks.sleep(2ms);
    }
    if (group_) group_->retire();
    refuse(node_errc::stopped);
}

bool decisions_body::has_vote() const {
    return group_ && (group_->values().latest().names(context().setup.node) || group_->votes().leads());
}

bool decisions_body::can_pass_vote(node_set const& sound) const {
    if (!has_vote() || refusal() || sound.empty() || group_->trouble().lacks_majority) return false;
    auto const& all = facts_.electorate;
    auto const& latest = group_->values().latest();
    auto const is_spare = [&](node_id const& n) {
        auto const votes_for_it = [&](node_id const& v) { return v != context().setup.node && all.share_disk(n, v); };
        if (all.on_probation.contains(n) && all.restarting.contains(context().setup.node)) return false;
        return all.candidates.contains(n) && std::ranges::none_of(latest.voters, votes_for_it);
    };
    return !latest.next_voters.empty() || !latest.names(context().setup.node) || std::ranges::any_of(sound, is_spare);
}

void decisions_body::leave(bool leaves) {
    plan_ = leaves ? intent::leaves : is_stopping_ ? intent::pauses : intent::stays;
    check_duties();
    if (leaves && has_vote()) probe(1s, [](error_code, result const&) {});
}

/// A node that lags may not know of its vote.
bool decisions_body::has_left() const {
    return group_ && space_->synced() && !has_vote() && std::ranges::none_of(duties_, &duty::is_busy);
}

/// A coroutine that waits for a hanging disk would keep its queue for ever.
void decisions_body::check_duties() {
    constexpr std::chrono::seconds patience{5};
    if (is_stopping_ || !group_) return;
    bool const is_unable = !file_.can_save() && voters() != node_set{context().setup.node};
    unable_since_ = is_unable ? std::optional(unable_since_.value_or(context().now())) : std::nullopt;
    for (auto const& d : std::vector(duties_)) {
        d->stand_down(is_unable || plan_ == intent::leaves);
        if (is_unable && context().now() >= *unable_since_ + patience) d->give_up();
    }
}

void decisions_body::drop() {
    for (auto const& d : duties_) d->halt();
    refuse(node_errc::stopped);
    for (auto const& d : std::exchange(duties_, {})) d->cancel();
    group_.reset();
    timer_->cancel();
    open_again_->cancel();
}

// ---- requests

decisions_body::error_code decisions_body::refusal() const {
    if (refusal_) return refusal_;
    return space_ ? space_->context().ended() : context().ended();
}

instant decisions_body::deadline_after(std::chrono::nanoseconds wait) const {
    constexpr std::chrono::hours for_ever{24 * 365 * 100};
    return wait >= for_ever ? instant::max() : context().now() + std::max<instant>(wait, {});
}

void decisions_body::ask(request r, instant deadline, result_handler done) {
    constexpr std::size_t calls_max = 100'000;
    thread_check::scope const inside(context().threads());
    auto& lane = calls_.of(r);
    auto why = refusal();
    if (!why && lane.size() >= calls_max)
        why = reworded(node_errc::overloaded, "100,000 calls wait for decisions on this node; try again later");
    auto counted = while_alive(weak_from_this(), [this, done = std::move(done)](error_code ec, result answer) mutable {
        ++(ec ? failed_ : answered_);
        std::move(done)(ec, std::move(answer));
    });
    if (why) {
        auto keep = [self = shared_from_this(), counted = std::move(counted)](error_code ec) mutable {
            counted(ec, result());
        };
        return post_answer(context().setup.executor, std::move(keep), why);
    }
    lane.add(std::move(r), deadline, std::move(counted), context().now());
    plan(deadline);
    if (group_) group_->wake();
    if (!has_begun()) start_node_();
}

void decisions_body::ask_until_answered(request r, std::function<void(result&&)> then) {
    if (refusal_) return;
    auto done = [then = std::move(then)](error_code ec, result answer) {
        if (!ec) then(std::move(answer));
    };
    auto& lane = calls_.of(r);
    lane.add(std::move(r), instant::max(), std::move(done), context().now());
    if (group_ && !lane.ends_with_late()) group_->wake();
}

void decisions_body::own(std::string const& key, std::chrono::nanoseconds deadline, tenure_handler handler) {
    thread_check::scope const inside(context().threads());
    if (auto const why = takes_owners_ ? refusal() : node_errc::stopped)
        return post_answer(context().setup.executor, std::move(handler), why, std::shared_ptr<tenure>());
    bool const is_endless = deadline_after(deadline) == instant::max();
    owned_.own(key, is_endless ? std::chrono::nanoseconds::max() : deadline, std::move(handler));
    if (!has_begun()) start_node_();
}

void decisions_body::next_number(std::string const& key, instant deadline, number_blocks::number_handler handler) {
    thread_check::scope const inside(context().threads());
    if (auto const why = refusal())
        return post_answer(context().setup.executor, std::move(handler), why, std::uint64_t(0));
    numbers_.next(key, deadline, std::move(handler));
}

std::optional<std::uint64_t> decisions_body::epoch() const {
    if (!group_ || group_->values().has_two_foundings()) return std::nullopt;
    return group_->values().latest().epoch + (yields_ << 32);
}

void decisions_body::add(std::shared_ptr<duty> const& d) {
    thread_check::scope const inside(context().threads());
    if (std::ranges::any_of(duties_, [&](auto const& other) { return other->key() == d->key(); }))
        throw_bad_call("this node has a handler for '" + printable(d->key()) + "' already: set it only once");
    if (refusal_ == node_errc::stopped) return;
    duties_.push_back(d);
    if (refusal_) return refuse(refusal_);
    if (space_) d->begin();
}

/// It names no lease and changes nothing, but it does not wait behind other requests.
void decisions_body::probe(std::chrono::nanoseconds wait, result_handler then) {
    ask({operation::renew_lease}, deadline_after(wait), std::move(then));
}

/// The entry goes to the decider before the second probe, over the same link.
void decisions_body::trust_files(bool trusts, done_handler handler) {
    auto const answer = [to = context().setup.executor, h = std::make_shared<done_handler>(std::move(handler))](
                            error_code ec) { post_answer(to, std::move(*h), ec); };
    probe(10s, [this, trusts, answer](error_code failed, result const&) {
        if (failed) return answer(failed);
        if (!group_->trust_files(trusts))
            return answer(reworded(node_errc::bad_call, "this node cannot save, or the voters are still being chosen; "
                                                        "try again at a node whose disk works"));
        probe(10s, [answer](error_code ec, result const&) { answer(ec); });
    });
}

void decisions_body::force(done_handler handler) {
    auto const answer = [to = context().setup.executor, h = std::make_shared<done_handler>(std::move(handler))](
                            error_code ec) { post_answer(to, std::move(*h), ec); };
    probe(5s, [this, answer](error_code failed, result const&) {
        if (!failed) return answer(reworded(node_errc::bad_call, "the voters can decide, so nothing was forced"));
        if (failed != node_errc::timed_out && failed != node_errc::no_majority) return answer(failed);
        if (refusal_) return answer(refusal_);
        if (facts_.awaits_member)
            return answer(reworded(node_errc::bad_call,
                                   "this node waits for another member, because it has join addresses; if "
                                   "none is left, start it without them, and force again"));
        if (!group_ || !facts_.electorate.members.contains(context().setup.node) || !group_->force())
            return answer(reworded(node_errc::bad_call,
                                   "this node cannot vote, because it has no data file that works; "
                                   "force the decisions at another node"));
        context().setup.alarm({alarm_kind::membership, "an operator has made this node the only voter"});
        probe(10s, [answer](error_code ec, result const&) { answer(ec); });
    });
}

// ---- deadlines and trouble

void decisions_body::plan(instant at) {
    if (at >= timer_at_) return;
    timer_at_ = at;
    timer_->expires_after(at - context().now(), [this] { look(); });
}

void decisions_body::look() {
    thread_check::scope const inside(context().threads());
    auto const now = context().now();
    timer_at_ = instant::max();
    if (auto const why = refusal()) return refuse(why);
    for (auto* const lane : calls_.both())
        if (lane->first_deadline() <= now) lane->fail(now, why_undecided());
    auto const since = calls_.waits_since();
    check_duties();
    // A junior group looks like that while it catches up.
    bool const is_split = group_ && group_->values().has_two_foundings();
    split_since_ = is_split ? std::optional(split_since_.value_or(now)) : std::nullopt;
    if (((is_split && now >= *split_since_ + 10s) || (since && now >= *since + 10s)) && now >= next_alarm_) {
        next_alarm_ = now + 1min;
        auto const text = trouble();
        context().setup.alarm({alarm_kind::membership,
                               "nothing can be decided: " + (text.empty() ? "no leader responds" : text),
                               severity::error});
    }
    plan(std::min({calls_.usual.first_deadline(), calls_.urgent.first_deadline(), now + 1s}));
}

decisions_body::error_code decisions_body::why_undecided() const {
    constexpr char const* advice = ". The call may still take effect, and is safe to repeat";
    auto const text = trouble();
    if (text.empty() || !group_->trouble().blocks())
        return reworded(node_errc::timed_out, std::string("no decision came before the deadline") + advice);
    return reworded(node_errc::no_majority, text + advice);
}

std::string decisions_body::names_of(node_set const& nodes) const {
    constexpr std::size_t names_max = 5;
    std::string text;
    std::size_t count = 0;
    for (auto const& n : nodes) {
        if (count++ == names_max) return text + " and " + std::to_string(nodes.size() - names_max) + " more";
        auto const it = facts_.names.find(n);
        text += (text.empty() ? "" : ", ") + (it == facts_.names.end() ? hex_of(n) : it->second);
    }
    return text;
}

std::string decisions_body::trouble() const {
    if (!group_) return {};
    auto found = group_->trouble();
    if (found.has_two_foundings)
        return "two parts of this cluster have each chosen voters of their own, so a claim or a token may have been "
               "given twice. Check your data, and then run `dunlin decisions force` at one node";
    auto const& voters = group_->values().latest().voters;
    if (voters.empty() && facts_.founding_obstacle) return facts_.founding_obstacle();
    if (voters.size() <= 1 && facts_.awaits_member && group_->votes().is() != consensus::role::deciding)
        return "this node has join addresses, and has not reached another member with a data file. "
               "If it is the only one, start it without them";
    if (voters.empty() && facts_.electorate.members.empty()) return "no node has a data file, so none can vote";
    node_set removed;
    if (found.lacks_majority && !facts_.names.empty())
        for (auto const& n : voters)
            if (!facts_.names.contains(n) && found.missing.erase(n)) removed.insert(n);
    std::string text;
    auto const add = [&](std::string const& sentence) { text += (text.empty() ? "" : ". ") + sentence; };
    if (!found.missing.empty())
        add(voters.empty()
                ? "all members must agree on the first voters, and these do not answer: " + names_of(found.missing) +
                      ". Start them, or `dunlin remove` them"
                : "these voters do not answer: " + names_of(found.missing) +
                      (found.lacks_majority
                           ? ". Start them, or restart them if they hang. If they are gone for good, run `dunlin "
                             "decisions force` before you remove them"
                           : ""));
    if (!removed.empty())
        add("these voters were removed before they could be replaced: " + names_of(removed) +
            (found.missing.empty() ? ". Run `dunlin decisions force`" : ""));
    if (!text.empty() && !voters.empty() && !found.recovering.empty())
        add("These voters have restarted, do not trust their files, and need the others: " +
            names_of(found.recovering));
    return text;
}

bool decisions_body::are_answered() const {
    auto const since = calls_.waits_since();
    if (refusal() || !group_ || !group_->values().is_sound() || (since && context().now() >= *since + 3s)) return false;
    auto const found = group_->trouble();
    return !found.has_two_foundings && group_->reaches_decider() && (hears_decider() || !found.lacks_majority);
}

bool decisions_body::is_catching_up() const {
    if (space_ && !refusal() && voters().empty() && space_->gossip().contact().links() && !space_->synced() &&
        !space_->gossip().is_level())
        return true;
    return has_vote() && group_->votes().is() == consensus::role::recovering && group_->trouble().missing.empty();
}

decision_stats decisions_body::stats() const {
    constexpr std::size_t listed_max = 100;
    decision_stats out;
    out.answered = answered_;
    out.failed = failed_;
    out.waiting = calls_.usual.size();
    owned_.each([&](tenure const& t) {
        if (!t.key.starts_with("lane/") && ++out.owned <= listed_max) out.owned_names.emplace_back(t.key, t.token);
    });
    for (auto const& d : duties_) d->add_to(out);
    if (refusal_) out.trouble = refusal_.message();
    out.commits = commits_;
    out.conflicts.assign(conflicts_.begin(), conflicts_.end());
    if (!group_) return out;
    out.commit_bytes = commits()->window().bytes();
    auto const& latest = group_->values().latest();
    auto const rank = group_->values().rank();
    out.term = latest.term.number - (latest.term.number >= rank ? rank : 0);
    out.trusts_files = group_->values().trusts_files();
    if (out.term) out.decider = latest.term.run.node;
    out.voters.assign(latest.voters.begin(), latest.voters.end());
    out.is_ready = group_->votes().own_vote(context().now()).is_ready;
    if (!refusal_) out.trouble = trouble();
    return out;
}

} // namespace dunlin::deciding
