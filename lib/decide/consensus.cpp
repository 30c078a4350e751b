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
    if (v.is_ready) ready_at_[v.run.node] = now;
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
    // The decider must know which other nodes answer, before it needs one.
    auto const is_doubtful = [this](node_id const& voter) {
        auto const it = ready_at_.find(voter);
        bool const is_silent = it == ready_at_.end() || it->second + voter_silence / 2 < last_round_;
        return voter != own_.node && (is_silent || !roster_.candidates.contains(voter));
    };
    return p.voters.size() < roster_.voters || std::ranges::any_of(p.voters, is_doubtful);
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
    if (!has_recovered()) return;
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
    bool const may_stand = !is_retired_ && (rivals.contains(own_.node) || p.names(own_.node));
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
    if (!has_quorum([](vote const& v) { return v.is_ready && !v.has_decider; })) return;
    term_ = {term_.number + 1, own_};
    role_ = role::standing;
    values_.write(term_);
    begin_round(now);
}

void consensus::take_office(instant now) {
    elected_at_ = now;
    auto p = values_.latest();
    p.term = term_;
    p.is_inherited = true;
    if (p.voters.empty() && p.next_voters.empty()) {
        p.founding = founding_;
        p.next_voters = wanted_voters(now);
    }
    values_.write(p);
    role_ = role::deciding;
    begin_round(now);
}

// ---- deciding

/// Keeps the voters that answer, and adds only nodes that have just answered. A silent one could block every round.
node_set consensus::wanted_voters(instant now) const {
    auto const last_answer = [this](node_id const& n) {
        auto const it = ready_at_.find(n);
        return it == ready_at_.end() ? instant::min() : it->second;
    };
    auto const& present = values_.latest().voters;
    if (!roster_.is_known) return present;
    node_set wanted{own_.node};
    auto const add = [&](node_id const& n) {
        auto const disk = roster_.disks.find(n);
        auto const shares_it = [&](node_id const& voter) {
            return roster_.disks.contains(voter) && roster_.disks.at(voter) == disk->second;
        };
        if (disk == roster_.disks.end() || std::ranges::none_of(wanted, shares_it)) wanted.insert(n);
    };
    for (auto const& n : present) {
        bool const stays =
            roster_.candidates.contains(n) && last_round_ < std::max(last_answer(n), elected_at_) + voter_silence;
        if (stays && wanted.size() < roster_.voters) add(n);
    }
    for (auto const& n : roster_.candidates)
        if (now < last_answer(n) + round_patience && wanted.size() < roster_.voters) add(n);
    return wanted;
}

void consensus::propose(std::string writes, bool is_awaited, instant now) {
    require(is_idle(), "a proposal was made before the last one was confirmed");
    auto const& last = values_.latest();
    proposal p{term_, last.index + 1, false, last.founding, last.epoch, last.voters, {}, std::move(writes)};
    if (!last.next_voters.empty())
        p.voters = last.next_voters;
    else if (auto wanted = wanted_voters(now); wanted != last.voters)
        p.next_voters = std::move(wanted);
    bool const is_news = !p.writes.empty() || !p.next_voters.empty() || !last.next_voters.empty();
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
    p = {term_, p.index + jump, true, founding_ + term_.number, p.epoch + 1, {own_.node}, {}, std::move(p.writes)};
    values_.write(term_);
    values_.write(p);
    follow();
    decider_heard_.reset();
}

void consensus::retire() {
    is_retired_ = true;
    if (!leads()) return;
    follow();
    values_.begin_round(); // a question that does not lead tells the voters
}

} // namespace dunlin::deciding
