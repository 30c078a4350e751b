#include "consensus.hpp"
#include "../../crdt/error.hpp"
#include <algorithm>

namespace dunlin::deciding {

namespace {
node_set without(node_set nodes, node_id const& one) {
    nodes.erase(one);
    return nodes;
}
bool is_ready(vote const& v) { return v.is_ready; }
} // namespace

// ---- events

void consensus::hear(vote const& v, instant now) {
    if (v.is_ready) choice_.heard(v.run.node, v.plan, now);
}

void consensus::links_are(node_set const& linked) {
    choice_.links_are(linked);
    if (auto const& n = values_.greatest_term().run.node; n != own_.node && !linked.contains(n)) asked_by(n, false, {});
}

void consensus::doubt_file() {
    follow();
    trusts_file_ = false;
    role_ = role::recovering;
}

void consensus::own_state_is(intent plan, bool can_save) {
    plan_ = can_save ? plan : std::max(plan, intent::pauses);
    can_save_ = can_save;
}

void consensus::asked_by(node_id const& n, bool leads, instant now) {
    auto const& greatest = values_.greatest_term();
    if (n != greatest.run.node) return;
    if (role_ <= role::following) term_ = greatest;
    decider_heard_ = leads ? std::optional(now) : std::nullopt;
}

void consensus::step(instant now) {
    if (auto const& greatest = values_.greatest_term(); greatest != term_) {
        term_ = greatest;
        decider_heard_ = greatest.run.node == own_.node ? std::nullopt : std::optional(now);
        if (leads()) follow();
    }
    // After a clock has gone back, an earlier run may have a greater number. Only a new entry shows which one lives.
    if (!announced_at_ || (now >= *announced_at_ + heartbeat && values_.knows_later_run(own_))) {
        values_.announce_run();
        announced_at_ = now;
        if (role_ == role::recovering) round_began_.reset();
    }
    if (leads() && !may_lead()) step_down();
    if (role_ == role::recovering) recover(now);
    if (role_ == role::saving && votes_.contains(own_.node)) follow();
    if (role_ == role::following) stand_if_needed(now);
    if (leads() && has_round() && has_quorum(is_ready))
        role_ == role::standing ? take_office(now) : round_began_.reset();
    if (role_ == role::saving || !has_round() || now < *round_began_ + round_patience) return;
    round_began_.reset();
    if (leads()) follow();
}

void consensus::begin_round(instant now) {
    round_began_ = last_round_ = now;
    votes_.clear();
    values_.begin_round();
}

void consensus::follow() {
    role_ = role::following;
    round_began_.reset();
    missing_since_.reset();
}

bool consensus::may_lead() const {
    return !is_retired_ && (can_save_ || values_.latest().voters == node_set{own_.node});
}

void consensus::step_down() {
    follow();
    decider_heard_.reset();
    values_.begin_round(); // a question that does not lead tells the voters
}

// ---- quorums

template <class Counts> std::size_t consensus::counted(node_set const& nodes, Counts counts) const {
    return std::size_t(std::ranges::count_if(nodes, [&](node_id const& n) {
        auto const it = votes_.find(n);
        return it != votes_.end() && counts(it->second) && !values_.knows_later_run(it->second.run);
    }));
}

template <class Counts> bool consensus::has_quorum(Counts counts) const {
    auto const& p = values_.latest();
    auto const most = [&](node_set const& nodes) { return 2 * counted(nodes, counts) > nodes.size(); };
    bool const all_members = roster_.is_known && counted(roster_.members, counts) == roster_.members.size();
    return (p.voters.empty() ? all_members : most(p.voters)) && (p.next_voters.empty() || most(p.next_voters));
}

/// The file of a single voter may be from before the voters grew. Any other candidate may know that.
node_set consensus::witnesses() const {
    // Members that do not listen have no links to each other.
    if (values_.latest().voters.empty())
        return roster_.candidates.contains(own_.node) ? without(roster_.members, own_.node) : roster_.candidates;
    return roster_.voters == 1 ? node_set() : without(roster_.candidates, own_.node);
}

bool consensus::has_recovered() const {
    auto const any = [](vote const&) { return true; };
    auto const most_others = [&](node_set const& voters) {
        auto const others = without(voters, own_.node);
        if (!others.empty()) return 2 * counted(others, any) > others.size();
        auto const all = witnesses();
        return roster_.is_known && counted(all, any) == all.size();
    };
    auto const& p = values_.latest();
    return most_others(p.voters) && (p.next_voters.empty() || most_others(p.next_voters));
}

node_set consensus::needed() const {
    auto const& p = values_.latest();
    auto nodes = p.voters.empty() ? roster_.members : p.voters;
    node_set const alone{own_.node};
    if (role_ == role::recovering && (p.voters == alone || p.next_voters == alone)) nodes.merge(witnesses());
    nodes.insert(p.next_voters.begin(), p.next_voters.end());
    return nodes;
}

bool consensus::asks(node_id const& n) const {
    auto const& p = values_.latest();
    if (p.names(n) || p.voters.empty()) return true;
    if (!roster_.candidates.contains(n)) return false;
    if (role_ != role::deciding) return p.voters.size() == 1 || p.next_voters.size() == 1; // see witnesses()
    return choice_.may_need(n, p.voters, last_round_);
}

bool consensus::awaits(node_id const& n) const {
    auto const it = votes_.find(n);
    if (it == votes_.end()) return true;
    return role_ >= role::following && (!it->second.is_ready || (!leads() && it->second.has_decider));
}

// ---- recovering and standing

void consensus::recover(instant now) {
    if (!has_round()) begin_round(now);
    if (values_.knows_later_run(own_)) return;
    if (!trusts_file_ && !has_recovered()) return;
    role_ = role::saving;
    begin_round(now);
}

void consensus::probe(instant now) {
    if (role_ == role::following && !has_round()) begin_round(now);
}

/// The voters take turns, so that they seldom depose each other.
void consensus::stand_if_needed(instant now) {
    constexpr std::chrono::milliseconds turn{100};
    auto const& p = values_.latest();
    auto const& rivals = p.voters.empty() ? roster_.candidates : p.voters;
    bool const may_stand = may_lead() && (rivals.contains(own_.node) || p.names(own_.node));
    if (!may_stand || hears_decider(now)) {
        if (std::exchange(missing_since_, std::nullopt)) round_began_.reset();
        return;
    }
    if (!missing_since_) {
        missing_since_ = now;
        round_began_.reset();
    }
    auto const is_ahead = [this](node_id const& n) { return n < own_.node && n != term_.run.node; };
    if (now < *missing_since_ + turn * std::ranges::count_if(rivals, is_ahead)) return;
    if (!has_round()) begin_round(now);
    if (has_quorum([](vote const& v) { return v.is_ready && !v.has_decider; })) stand(now);
}

void consensus::stand(instant now) {
    auto const rank = values_.rank();
    // The first term with a rank keeps its number above that rank, because people see that part.
    term const next{std::max(term_.number + 1, rank + (term_.number < lowest_rank ? term_.number : 0)), own_};
    values_.write(next);
    term_ = next;
    role_ = role::standing;
    begin_round(now);
}

void consensus::take_office(instant now) {
    elected_at_ = now;
    choice_.begin(now);
    auto p = values_.latest();
    p.term = term_;
    p.is_inherited = true;
    if (p.voters.empty() && p.next_voters.empty()) {
        p.founding = values_.new_rank();
        if (roster_.is_restored && !p.epoch) p.epoch = values_.next_epoch(); // the backup is older than all decisions
        if (p.index < lowest_rank) p.index = p.founding;
        p.next_voters = wanted_voters({own_.node}, now);
    }
    values_.write(p);
    role_ = role::deciding;
    begin_round(now);
}

// ---- deciding

node_set consensus::wanted_voters(node_set const& present, instant now) {
    choice_.heard(own_.node, plan_, now);
    return choice_.wanted(present, now);
}

bool consensus::is_in_transition() const {
    auto const& p = values_.latest();
    bool const gets_rank = p.index < lowest_rank || (!values_.rank() && rank_given_by(p));
    return gets_rank || term_.number < values_.rank() || !p.names(own_.node);
}

void consensus::propose(std::string writes, bool is_awaited, instant now) {
    require(is_idle(), "a proposal was made before the last one was confirmed");
    auto const& last = values_.latest();
    if (!last.voters.empty() && !last.names(own_.node)) return step_down();
    if (term_.number < values_.rank()) return stand(now);
    auto const index = last.index < lowest_rank ? highest_rank : last.index + 1;
    proposal p{term_, index, false, last.founding, last.epoch, last.voters, {}, std::move(writes)};
    if (!last.next_voters.empty())
        p.voters = last.next_voters;
    else if (auto wanted = wanted_voters(last.voters, now); wanted != last.voters)
        p.next_voters = std::move(wanted);
    bool const is_news = !p.writes.empty() || !p.next_voters.empty() || !last.next_voters.empty() || is_in_transition();
    // A proposal without news needs no round. It only says that the one before is applied.
    if (is_news || !last.writes.empty()) values_.write(p);
    if (is_news || is_awaited || now >= last_round_ + heartbeat) begin_round(now);
}

// ---- the operator

/// The jump outranks all that the lost voters may have done without this node.
void consensus::force() {
    constexpr std::uint64_t jump = std::uint64_t(1) << 32;
    auto p = values_.latest();
    term_ = {values_.greatest_term().number + jump, own_};
    auto const founding = values_.new_rank();
    auto const index = std::max(p.index, p.voters.empty() && !values_.rank() ? founding : values_.rank()) + jump;
    p = {term_, index, true, founding, values_.next_epoch(), {own_.node}, {}, std::move(p.writes)};
    values_.write(term_);
    values_.write(p);
    follow();
    decider_heard_.reset();
}

void consensus::retire() {
    is_retired_ = true;
    if (leads()) step_down();
}

} // namespace dunlin::deciding
