#include "run_closer.hpp"

namespace dunlin {

run_closer::run_closer(space_parts const& parts)
    : context_(parts.context), types_(parts.types), log_(parts.log), gossip_(parts.gossip), objects_(parts.objects),
      turns_(parts.turns), runs_(parts.runs), known_(parts.log.known()),
      common_(context_.table, known_.closed(), [this] { return closings(); }), steps_(context_.setup.closing) {
    parts.types.codec.set_settled(common_);
    parts.objects.reserve(struct_of<closing_object>(), key, [this](object& o) { start(o); });
}

void run_closer::start(object& closings) {
    object_ = &closings;
    started_ = context_.now();
    apply();
    if (known_.is_closed(context_.self)) runs_.own_run_is_closed(known_.closed(), false);
}

/// What this node knows now about entries and links.
closing_view run_closer::view() const {
    auto& machine = gossip_.machine();
    auto all = machine.linked();
    std::set<node_id> linked(all.begin(), all.end());
    linked.erase(context_.writer().node);
    return {known_,
            types_.codec.has_file() ? &log_.durable() : nullptr,
            context_.writer(),
            linked,
            context_.cluster,
            context_.setup.clock->wall_now(),
            context_.now() < started_ + look_rarely,
            machine.synced() && machine.is_level(),
            [&machine](auto& w, auto n) { return machine.is_claimed_above(w, n); },
            types_.registry.has_markers()};
}

bool run_closer::may_step() const {
    return context_.state.allows(activity::close_runs) && turns_.may_housekeep() && !objects_.is_unknown(*object_) &&
           !objects_.is_unknown(*types_.schema.get());
}

void run_closer::cluster_is(cluster_view view_of_roster) {
    auto const for_copies = [](cluster_view const& v) {
        return std::tie(v.is_known, v.disks, v.proven, v.replicated_copies);
    };
    if (for_copies(view_of_roster) != for_copies(context_.cluster))
        context_.post([this] { context_.observer().copies_changed(); });
    context_.cluster = std::move(view_of_roster);
    due_ = {};
    if (object_) promised_ = closing::promised(view(), agreement());
    look();
}

void run_closer::look() {
    auto now = context_.now();
    if (!object_ || now < due_ || !may_step()) return;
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
    turns_.seal();
    if (!may_step()) return; // that entry has filled the log
    steps_.take(what, seen, agreement(), context_.setup.chance->next());
    turns_.seal_and_hold(); // a crash must not undo a step that peers have seen
    if (what == closing::step::withdraw || what == closing::step::go_on) call_after_ = now + 10 * look_again;
}

void run_closer::request() {
    turns_.seal();
    if (!object_ || !may_step()) return;
    steps_.take(closing::step::request, view(), agreement(), context_.setup.chance->next());
    turns_.seal_and_hold();
}

/// An earlier run of this node may have a higher number than this one, if the clock was ahead then, or after a restore.
/// The next run must get a number above it, and our next entry must depend on the other runs of this node.
void run_closer::look_at_own_runs(closing_view const& seen) {
    auto later = closing::later_run(seen);
    if (!later) return;
    auto& setup = context_.setup;
    auto const self = context_.self;
    if (setup.run_has_ended) setup.run_has_ended(later, false);
    context_.table.each_run(setup.node, [&](std::uint32_t slot) {
        if (slot != self && known_[self].dependencies[slot] < known_[slot].number) log_.dependencies().add(slot);
    });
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
        if (then.closing() <= known_.closed().closing()) break; // the number of the closing has wrapped around
        runs_.close(then);
    }
    if (known_.closed().closing() != before) {
        if (types_.codec.has_file() && context_.state.is(start_stage::done)) log_.save_heads();
        // Give this closing time to reach all nodes before the next one begins.
        due_ = context_.now() + look_again;
    }
    promised_ = closing::promised(view(), agreement());
}

std::set<node_id> run_closer::waits_for() const {
    if (!object_) return {};
    auto seen = view();
    auto all = steps_.waits_for(seen, agreement());
    auto const patience = step_time + (context_.setup.has_own_members ? 2 * gossip_runner::sleep_time : instant());
    bool is_overdue = all == awaited_ && context_.now() >= awaited_since_ + patience;
    if (!is_overdue) std::erase_if(all, [&](auto& n) { return seen.linked.contains(n); });
    return all;
}

std::optional<std::uint64_t> run_closer::last_of(writer_id const& w) const {
    if (!promised_.closing() || !promised_.contains(w)) return {};
    return number_in(promised_.latest(), w);
}

bool run_closer::is_proposed_by(node_id const& node) const {
    closing_call c;
    return promised_.closing() && c.read(agreement().call.value()) && c.caller == node;
}

} // namespace dunlin
