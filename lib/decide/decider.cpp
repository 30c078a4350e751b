#include "decider.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin::deciding {

decider::decider(std::shared_ptr<space_body> space, space_values& values, consensus& votes, commit_log& commits,
                 replier reply, std::function<void()> wake)
    : space_(std::move(space)), values_(values), votes_(votes), commits_(commits), reply_(std::move(reply)),
      wake_(std::make_shared<std::function<void()>>(std::move(wake))), term_(values.greatest_term()) {}

void decider::receive(peer_number from, call_message call) {
    constexpr std::size_t waiting_bytes_max = 16 << 20;
    if (call.term != term_) return;
    attempts_[{from, call.attempt % 2}] = call.attempt;
    for (auto& [id, r] : call.requests) {
        bool const is_urgent = r.is_urgent();
        if (waiting_bytes_ > waiting_bytes_max * (is_urgent ? 2 : 1)) return;
        waiting_bytes_ += r.bytes();
        task t{from, call.attempt, id, std::move(r), std::make_shared<loaded_records>()};
        auto& line = t.request.is_about_commits() ? ordered_ : waiting_;
        auto const& added = is_urgent ? line.emplace_front(std::move(t)) : line.emplace_back(std::move(t));
        for (auto const* key : {&added.request.key, &added.request.mark})
            if (!key->empty()) load(added.records, *key);
    }
}

void decider::load(std::shared_ptr<loaded_records> const& into, std::string const& key) {
    auto& type = values_.record_type();
    if (auto* const o = space_->objects().local(type, key)) return void(into->pins.emplace_back(space_, o));
    ++into->missing;
    space_->open(type, key, [into, space = space_, wake = std::weak_ptr(wake_)](auto failed, object* o) {
        --into->missing;
        into->has_failed = into->has_failed || failed;
        into->pins.emplace_back(space, o);
        if (auto const alive = wake.lock()) (*alive)();
    });
}

bool decider::has_first_records(instant now) {
    constexpr std::chrono::seconds retry_after{1};
    if (!first_records_ || (first_records_->has_failed && now >= loaded_at_ + retry_after)) {
        first_records_ = std::make_shared<loaded_records>();
        loaded_at_ = now;
        for (auto const* key : {leases_key, token_key}) load(first_records_, key);
        each_write(values_.latest().writes, [this](auto key, auto) { load(first_records_, std::string(key)); });
    }
    return !first_records_->missing && !first_records_->has_failed;
}

void decider::step(instant now) {
    if (!has_first_records(now) || !votes_.is_idle()) return;
    if (applied_ != values_.latest().index) values_.apply();
    applied_ = values_.latest().index;
    if (!values_.is_sound()) return; // the disk is behind
    commits_.follow();
    send_replies([](task const& t) { return !t.result.is_early; });
    proposed_.clear();
    if (votes_.is_in_transition()) return votes_.propose({}, false, now);
    batch next([this](std::string const& key) { return values_.record(key); }, values_.latest().epoch);
    end_silent_leases(next, now);
    auto decided = fill(next, now);
    add_commits(next, decided, now);
    votes_.propose(next.writes(), !decided.empty(), now);
    proposed_ = std::move(decided);
    auto const commits = order_.take_batch();
    auto const& made = values_.latest();
    if (made.voters.size() != 1 || !made.next_voters.empty() || made.index == applied_ || !made.names(term_.run.node))
        return;
    if (!commits.entries.empty()) commits_.host().proposed_alone(commits);
    for (auto& t : proposed_)
        t.result.is_early =
            rare_path<"alone: a voter answers early">(t.request.timing == timing::early && t.result.is_yes());
    send_replies([](task const& t) { return t.result.is_early; });
}

template <class Is> void decider::send_replies(Is is_due) {
    std::map<std::pair<peer_number, std::uint64_t>, reply_message> replies;
    for (auto const& t : proposed_) {
        if (!is_due(t)) continue;
        auto& reply = replies[{t.from, t.attempt}];
        reply.attempt = t.attempt;
        reply.results.emplace_back(t.id, t.result);
    }
    for (auto& [to, reply] : replies) {
        if (commits_.head().era) std::ranges::sort(reply.results, {}, [](auto const& one) { return one.first; });
        reply_(to.first, std::move(reply));
    }
}

void decider::end_silent_leases(batch& next, instant now) {
    std::erase_if(renewed_, [&](auto const& one) { return !next.leases().contains(one.first); });
    for (auto const& [lease, node] : next.leases()) renewed_.try_emplace(lease, votes_.elected_at());
    for (auto const& [lease, at] : renewed_)
        if (now >= at + lease_time) next.end_lease(lease);
}

bool decider::is_dropped(task const& t, instant now) {
    return t.records->has_failed || t.attempt != attempts_[{t.from, t.attempt % 2}] ||
           (t.request.deadline && clock_number(now) >= *t.request.deadline);
}

/// Keeps the order of the usual requests. So a request that has timed out cannot undo a later one of the same node.
std::vector<decider::task> decider::fill(batch& next, instant now) {
    std::vector<task> decided;
    auto const awaited = std::ranges::find_if(waiting_, [](task const& t) { return t.request.timing != timing::late; });
    if (awaited != waiting_.end() && awaited->records->missing) return decided; // late ones share its proposal
    auto const bytes_max = space_->context().setup.thresholds.decision_bytes;
    while (!waiting_.empty() && !waiting_.front().records->missing && next.bytes() < bytes_max) {
        auto t = std::move(waiting_.front());
        waiting_.pop_front();
        waiting_bytes_ -= t.request.bytes();
        if (is_dropped(t, now)) continue;
        t.result = next.decide(t.request);
        if (t.result.is_yes() && t.request.operation == operation::begin_lease) renewed_[t.result.number] = now;
        if (t.result.is_yes() && t.request.operation == operation::renew_lease) renewed_[t.request.lease] = now;
        decided.push_back(std::move(t));
    }
    return decided;
}

void decider::add_commits(batch& next, std::vector<task>& decided, instant now) {
    if (ordered_.empty() || !order_.begin(values_.latest().index)) return;
    auto const bytes_max = space_->context().setup.thresholds.decision_bytes;
    for (auto& t : std::exchange(ordered_, {})) {
        bool const drops = is_dropped(t, now), has_room = !order_.bytes() || next.bytes() + order_.bytes() < bytes_max;
        auto made = drops || !has_room ? std::nullopt : order_.decide(t.request);
        if (drops || made) waiting_bytes_ -= t.request.bytes();
        if (made) t.result = std::move(*made);
        if (!drops) made ? decided.push_back(std::move(t)) : ordered_.push_back(std::move(t));
    }
    order_.finish(next);
}

} // namespace dunlin::deciding
