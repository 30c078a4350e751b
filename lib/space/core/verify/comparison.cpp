#include "comparison.hpp"

namespace dunlin {

std::uint64_t sum_of(std::vector<object_digest> const& objects) {
    std::uint64_t sum = 0;
    for (auto& o : objects) sum += o.digest;
    return sum;
}

// ---- peers, and whose turn it is

void comparison::peer_up(peer_number p, node_id const& node, instant now) {
    peers_.try_emplace(p, peer{node, now + pace_.every}).first->second.round.peer = node;
}

void comparison::peer_down(peer_number p, instant now, comparison_actions& out) {
    auto it = peers_.find(p);
    if (it == peers_.end()) return;
    if (turn_ && turn_->with == p)
        end_turn(obstacle::link_ended, now, out);
    else if (it->second.is_hurried)
        end_round(it->second, obstacle::link_ended, out);
    peers_.erase(it);
}

bool comparison::is_in_a_hurry() const {
    return std::any_of(peers_.begin(), peers_.end(), [](auto& p) { return p.second.is_hurried; });
}

void comparison::hurry(instant now, comparison_actions& out) {
    if (is_in_a_hurry()) return;
    end_step(now);
    turn_.reset();
    hurried_.clear();
    for (auto& [number, p] : peers_) {
        p.is_hurried = true;
        p.round = {p.node, {}};
    }
    tick(now, out);
}

std::vector<comparison_result> comparison::hurried() const {
    auto all = hurried_;
    for (auto& [number, p] : peers_)
        if (p.is_hurried) all.push_back(p.round);
    return all;
}

void comparison::begin_turn(instant now) {
    bool const hurries = is_in_a_hurry();
    if (!hurries && now < not_before_) return;
    auto it = peers_.upper_bound(previous_);
    for (auto left = peers_.size(); left; --left, ++it) {
        if (it == peers_.end()) it = peers_.begin();
        auto& p = it->second;
        bool is_due = now >= p.first_round && p.compared_at != known_.digest();
        if (hurries ? !p.is_hurried : !is_due) continue;
        if (p.round.from == 0) p.heads_at_start = known_.digest();
        previous_ = it->first;
        turn_ = turn{it->first};
        return;
    }
}

void comparison::end_turn(obstacle why, instant now, comparison_actions& out) {
    end_step(now);
    end_round(peers_.at(turn_->with), why, out);
    turn_.reset();
    not_before_ = std::max(not_before_, now + pace_.every);
}

void comparison::end_round(peer& p, obstacle why, comparison_actions& out) {
    auto result = p.round;
    result.has_ended = true;
    result.stopped_by = why;
    if (result.found.count) out.alarms.push_back(result);
    if (std::exchange(p.is_hurried, false)) hurried_.push_back(result);
    if (why != obstacle::none) return;
    ++complete_rounds_;
    if (auto const it = differing_.find(result.peer); it != differing_.end() && it->second && !result.found.count)
        out.equal_again.push_back(result.peer);
    p.compared_at = p.heads_at_start;
    p.round = {p.node, {}};
    if (!result.found.count)
        differing_.erase(p.node);
    else if (differing_.contains(p.node))
        differing_[p.node] = result.found.count;
}

// ---- one page

void comparison::tick(instant now, comparison_actions& out) {
    if (awaits_entries() && step_->page->reaches(step_->answer->vector))
        conclude(now, out);
    else if (step_ && now >= step_->deadline) {
        auto why = step_->answer ? obstacle::not_level : step_->page ? obstacle::no_answer : obstacle::unreadable_here;
        fail(why, now, out);
    }
    if (!turn_) begin_turn(now);
    if (turn_ && !step_) begin_step(now, out);
}

instant comparison::tick_due() const {
    if (step_ || is_in_a_hurry()) return {};
    if (turn_) return std::max(turn_->retry_at, not_before_);
    auto due = instant::max();
    for (auto& [number, p] : peers_)
        if (p.compared_at != known_.digest()) due = std::min(due, p.first_round);
    return std::max(due, not_before_);
}

void comparison::begin_step(instant now, comparison_actions& out) {
    auto& p = peers_.at(turn_->with);
    if (now < turn_->retry_at || (!p.is_hurried && now < not_before_)) return;
    step_ = step{++tickets_, now + patience};
    // If the page of an earlier step is still being read, page_read() asks for this one afterwards.
    if (reading_) return;
    reading_ = step_->ticket;
    out.read_from = p.round.from;
}

void comparison::page_read(std::shared_ptr<compared_page> page, instant now, comparison_actions& out) {
    auto const ticket = std::exchange(reading_, 0);
    if (!step_) return;
    auto& p = peers_.at(turn_->with);
    if (ticket != step_->ticket) {
        reading_ = step_->ticket;
        out.read_from = p.round.from;
        return;
    }
    if (!page) return fail(obstacle::unreadable_here, now, out);
    word::compare ask{ticket, turn_->wants_names, p.is_hurried, p.round.from, page->last, page->closings, page->vector};
    out.messages.push_back({turn_->with, std::move(ask)});
    step_->page = std::move(page);
}

void comparison::receive(peer_number from, word::compared&& answer, instant now, comparison_actions& out) {
    if (!step_ || !step_->page || step_->answer || from != turn_->with || answer.ticket != step_->ticket) return;
    not_before_ = std::max(not_before_, now + answer.pause);
    auto& page = *step_->page;
    auto is_covered = [&](writer_number const& x) { return number_in(answer.vector, x.writer) >= x.number; };
    if (answer.status == word::page_status::unreadable) return fail(obstacle::unreadable_there, now, out);
    if (answer.status != word::page_status::read || answer.last < peers_.at(from).round.from ||
        answer.last > page.last || !std::all_of(page.vector.begin(), page.vector.end(), is_covered))
        return fail(obstacle::not_level, now, out);
    step_->answer = std::move(answer);
    tick(now, out);
}

void comparison::conclude(instant now, comparison_actions& out) {
    // A closing changes how counters are summed up, and so their digests.
    if (known_.closed().mark() != step_->page->closings) return fail(obstacle::not_level, now, out);
    auto const theirs = std::move(*step_->answer);
    auto const ours = step_->page->digests(theirs.vector, theirs.last);
    if (!ours) return fail(obstacle::unreadable_here, now, out);
    end_step(now);
    auto& p = peers_.at(turn_->with);
    if (sum_of(*ours) != theirs.sum) {
        if (!std::exchange(turn_->wants_names, true)) return;
        p.round.found.add(*ours, theirs.objects);
        if (p.round.found.count && (differing_.size() < differing_peers_max || differing_.contains(p.node)))
            differing_[p.node] = std::max(differing_[p.node], p.round.found.count);
    }
    turn_ = turn{turn_->with};
    p.round.from = theirs.last + 1;
    p.round.objects += ours->size();
    compared_objects_ += ours->size();
    if (theirs.last == wire_bounds::hash_max) end_turn(obstacle::none, now, out);
}

void comparison::end_step(instant now) {
    if (step_ && step_->page && !peers_.at(turn_->with).is_hurried)
        not_before_ = std::max(not_before_, budget_.charge(step_->page->work, pace_, now));
    step_.reset();
}

void comparison::fail(obstacle why, instant now, comparison_actions& out) {
    if (why == obstacle::no_answer || ++turn_->failures == tries) return end_turn(why, now, out);
    end_step(now);
    turn_->retry_at = now + retry_pause;
}

// ---- the answers

namespace {
word::compared refusal_to_compare(word::compare const& question, word::page_status why) {
    word::compared answer;
    answer.ticket = question.ticket;
    answer.status = why;
    return answer;
}

word::compared answer_with_page(word::compare const& question, compared_page& page) {
    if (page.closings != question.closings) return refusal_to_compare(question, word::page_status::not_level);
    auto const last = std::min(page.last, question.last);
    auto objects = page.digests(page.vector, last);
    if (!objects || objects->size() > wire_bounds::digests_max)
        return refusal_to_compare(question, word::page_status::unreadable);
    word::compared answer{question.ticket, word::page_status::read, {}, last, sum_of(*objects), page.vector, {}};
    if (question.wants_names) answer.objects = std::move(*objects);
    return answer;
}
} // namespace

void comparison_server::receive(peer_number from, word::compare&& question, instant now, comparison_actions& out) {
    peer_down(from);
    waiting_.push_back({from, std::move(question), now + patience});
    tick(now, out);
}

void comparison_server::peer_down(peer_number p) {
    std::erase_if(waiting_, [p](request const& r) { return r.from == p; });
}

void comparison_server::tick(instant now, comparison_actions& out) {
    for (auto it = waiting_.begin(); it != waiting_.end();) {
        auto& needed = it->question.vector;
        bool is_level =
            std::all_of(needed.begin(), needed.end(), [&](auto& x) { return known_.covers(x.writer, x.number); });
        if (is_level && !reading_) {
            out.read_from = it->question.from;
            reading_ = std::move(*it);
        } else if (now >= it->deadline) {
            auto why = is_level ? word::page_status::unreadable : word::page_status::not_level;
            out.messages.push_back({it->from, refusal_to_compare(it->question, why)});
        } else {
            ++it;
            continue;
        }
        it = waiting_.erase(it);
    }
}

void comparison_server::page_read(std::shared_ptr<compared_page> const& page, instant now, comparison_actions& out) {
    auto const [to, question, deadline] = *std::exchange(reading_, std::nullopt);
    auto answer =
        page ? answer_with_page(question, *page) : refusal_to_compare(question, word::page_status::unreadable);
    // A closing since the page was read has changed how its counters are summed up.
    if (page && page->closings != known_.closed().mark())
        answer = refusal_to_compare(question, word::page_status::not_level);
    if (page && !question.is_hurried) {
        auto pause = std::chrono::ceil<std::chrono::milliseconds>(budget_.charge(page->work, pace_, now) - now);
        answer.pause = std::min(pause, wire_bounds::pause_max);
    }
    out.messages.push_back({to, std::move(answer)});
    tick(now, out);
}

} // namespace dunlin
