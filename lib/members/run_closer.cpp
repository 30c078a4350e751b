#include "run_closer.hpp"
#include "../../crdt/error.hpp"

namespace dunlin {

void run_closer::start(object& closings) {
    object_ = &closings;
    started_ = time_.steady_now();
    apply();
}

closing_view run_closer::view() const {
    return host_.view_of_closing(cluster_, time_.steady_now() < started_ + look_rarely);
}

void run_closer::cluster_is(cluster_view view_of_roster) {
    cluster_ = std::move(view_of_roster);
    due_ = {};
    if (object_) promised_ = closing::promised(view(), agreement());
    look();
}

void run_closer::look() {
    auto now = time_.steady_now();
    if (!object_ || now < due_ || !host_.may_close_runs()) return;
    due_ = now + look_again;
    auto seen = view();
    auto what = steps_.next(seen, agreement());
    if (auto awaited = steps_.waits_for(seen, agreement()); awaited != awaited_) {
        awaited_ = std::move(awaited);
        awaited_since_ = now;
    }
    look_at_own_runs(seen);
    if ((what == closing::step::call || what == closing::step::go_on) && now < call_after_) return;
    if (what == closing::step::none) {
        if (!steps_.is_wanted(seen, agreement())) due_ = now + look_rarely;
        return;
    }
    // Each step of a closing must be an entry of its own, so earlier changes are sealed first.
    host_.end_running_turn();
    steps_.take(what, seen, agreement(), random_.next());
    host_.end_turn_on_disk();
    if (what == closing::step::withdraw || what == closing::step::go_on) call_after_ = now + 10 * look_again;
}

void run_closer::look_at_own_runs(closing_view const& seen) {
    auto later = closing::later_run(seen);
    if (!later) return;
    host_.later_run_found(later);
    if (closing::seems_ended(seen))
        goes_on_since_ = 0;
    else if (!goes_on_since_)
        goes_on_since_ = known_.of(seen.own).number;
    // A caller of release 0.2 compares only run numbers. So it names this run although it has seen that it goes on.
    if (goes_on_since_ && closing::own_end(seen, agreement()) >= goes_on_since_) host_.run_holds_up_closing();
}

void run_closer::apply() {
    changed_ = false;
    due_ = {};
    awaited_.clear();
    auto const before = known_.closed().closing();
    while (auto next = agreement().closings.find(std::to_string(known_.closed().closing() + 1))) {
        closing_call c;
        if (!c.read(next->value())) break;
        auto then = known_.closed();
        then.close(c.runs, c.at);
        host_.close_runs(then);
        require(known_.closed().closing() >= then.closing(), "closing: close_runs() did not adopt the closing");
    }
    if (known_.closed().closing() != before) {
        host_.runs_are_closed();
        // Give this closing time to reach all nodes before the next one begins.
        due_ = time_.steady_now() + look_again;
    }
    promised_ = closing::promised(view(), agreement());
}

std::set<node_id> run_closer::waits_for() const {
    if (!object_) return {};
    auto seen = view();
    auto all = steps_.waits_for(seen, agreement());
    bool is_overdue = all == awaited_ && time_.steady_now() >= awaited_since_ + step_time;
    if (!is_overdue) std::erase_if(all, [&](auto& n) { return seen.linked.contains(n); });
    return all;
}

std::optional<std::uint64_t> run_closer::last_of(writer_id const& w) const {
    if (!promised_.closing() || !promised_.contains(w)) return {};
    return number_in(promised_.latest(), w);
}

} // namespace dunlin
