#include "space_ending.hpp"
#include "../../net/explain.hpp"
#include "features/rights.hpp"
#include "space_body.hpp"

namespace dunlin {

using namespace std::chrono_literals;

void space_ending::begin(order what) {
    auto& context = space_.context();
    thread_check::scope inside(context.threads());
    if (work_ || is_in_last_round()) return what.refused(node_errc::closed);
    auto const now = context.now();
    auto const deadline = now + std::clamp<instant>(what.terms.deadline(), {}, 24h);
    work_ = std::make_unique<work>(work{std::move(what), context.make_timer(), now, deadline});
    step();
}

void space_ending::give_up() {
    if (work_ && work_->what.witnesses && !work_->what.witnesses->empty()) refuse(node_errc::last_copy);
}

void space_ending::stopped() {
    if (auto was = std::exchange(work_, nullptr)) was->what.refused(node_errc::stopped);
}

void space_ending::step() {
    thread_check::scope inside(space_.context().threads());
    auto& w = *work_;
    if (w.at <= stage::securing)
        if (auto why = obstacle()) return refuse(why);
    if (w.at == stage::waiting && is_ready() && has_passed_on_rights()) {
        if (w.what.drops && w.what.terms.copies_left()) {
            space_.seal();
            space_.context().stop_reason = node_errc::closed;
            space_.context().state.enter(run_stage::leaving);
            w.at = stage::securing;
        } else {
            end_changes();
        }
    }
    if (w.at == stage::securing) secure();
    if (w.at == stage::sending && (space_.has_sent_all() || space_.context().now() >= w.until)) {
        if (w.what.drops) return finish({});
        w.at = stage::saving;
    }
    if (w.at == stage::saving) save();
    space_.context().now() < w.deadline ? step_later() : time_is_up();
}

/// Nobody could spend the rights of a node that has no copy.
bool space_ending::has_passed_on_rights() {
    auto& w = *work_;
    if (!w.what.drops || w.what.witnesses || !w.what.terms.copies_left()) return true;
    if (!w.passing || *w.passing == false) {
        w.passing = std::make_shared<std::optional<bool>>();
        space_.features().rights.pass_on([result = w.passing](bool is_done) { *result = is_done; });
    }
    return *w.passing == true;
}

/// The pause grows with the time that has passed, because most endings take only a few milliseconds.
void space_ending::step_later() {
    auto const passed = space_.context().now() - work_->began;
    work_->next_step->expires_after(std::clamp<instant>(passed / 4, 1ms, 100ms), [this] { step(); });
}

/// Why the ending cannot take place, or no error.
space_ending::error_code space_ending::obstacle() const {
    auto& context = space_.context();
    if (auto why = context.ended()) return why;
    if (context.state.is(run_stage::draining)) return node_errc::stopped;
    if (!work_->what.drops) return {};
    auto& cluster = context.cluster;
    constexpr auto grace = 250ms; // another node may have opened the space just now
    bool const is_last = cluster.is_known && has_too_few_holders() && context.now() >= work_->began + grace;
    return is_last ? make_error_code(node_errc::last_copy) : error_code();
}

bool space_ending::has_too_few_holders() const {
    auto& cluster = space_.context().cluster;
    auto others = cluster.members.size() + (space_.file().exists() ? 0 : cluster.others.size());
    if (others) --others; // this node
    return others < work_->what.terms.copies_left();
}

bool space_ending::is_ready() const {
    auto& context = space_.context();
    if (!context.state.is(start_stage::done) || !space_.turns().may_housekeep()) return false;
    if (work_->what.drops) return context.cluster.is_known && !has_too_few_holders();
    return space_.checkpoints().is_possible() && space_.file()->state() == store_state::open;
}

void space_ending::secure() {
    auto& w = *work_;
    auto& context = space_.context();
    if (context.now() < w.until || context.state.is_rebuilding()) return;
    take_entries(false);
    if (!w.round || !w.round->is_about(space_.known())) w.round.emplace(space_.known(), context.setup.chance->next());
    if (keepers() >= w.what.terms.copies_left()) return end_changes();
    ask(*w.round);
}

void space_ending::ask(drop_round const& round) {
    if (!round.can_ask()) return;
    space_.gossip().run([](auto& m, auto& out) { m.offer_all(out); });
    for (auto p : space_.gossip().contact().peers()) space_.context().setup.send(p, round.question());
}

/// The copy in the memory of a node without a file cannot replace one on a disk.
std::size_t space_ending::keepers() const {
    if (!work_->round) return 0;
    auto counts = [this](node_id const& n) {
        if (auto const& named = work_->what.witnesses) return named->contains(n);
        return n != space_.context().setup.node && (!space_.file().exists() || space_.machine().is_counted(n));
    };
    return std::size_t(std::ranges::count_if(work_->round->keepers(), counts));
}

void space_ending::end_changes() {
    constexpr auto sending_time = 2s;
    space_.context().stop_reason = node_errc::closed;
    space_.end_changes();
    work_->at = stage::sending;
    work_->until = space_.context().now() + (work_->what.witnesses ? 0s : sending_time);
}

void space_ending::save() {
    auto& checkpoints = space_.checkpoints();
    if (space_.context().state.is_rebuilding()) return;
    // If the rows wait for the state of a peer, the space must be able to take that state.
    take_entries(!checkpoints.is_possible());
    if (!checkpoints.has_written_all()) return checkpoints.begin();
    work_->at = stage::writing_heads;
    space_.log().checkpoint_at_end();
    space_.file().after_queued_writes([this](write_result const& r) {
        work_->at = stage::saving;
        if (r.error || !space_.checkpoints().has_written_all()) return;
        auto held = space_.log().as_stored(r.row);
        held.file_runs = space_.features().rights.record().as_stored();
        finish(std::move(held));
    });
}

void space_ending::finish(stored_space held) {
    auto const was = std::exchange(work_, nullptr);
    space_.stop();
    space_.objects().forget_idle();
    if (!space_.file().exists()) space_.log().entries().trim(0);
    was->what.ended(std::move(held));
}

void space_ending::refuse(error_code why) {
    auto const was = std::exchange(work_, nullptr);
    auto& context = space_.context();
    if (was->at == stage::securing) context.stop_reason = node_errc::stopped;
    if (context.state.is(run_stage::leaving)) {
        context.state.enter(run_stage::serving);
        take_entries(true);
    }
    was->what.refused(why);
}

void space_ending::time_is_up() {
    auto& w = *work_;
    bool const lacks_holders = w.what.drops && space_.context().cluster.is_known && has_too_few_holders();
    if (w.at == stage::securing || (w.at == stage::waiting && lacks_holders)) return refuse(node_errc::last_copy);
    auto const slow = [](char const* text) { return reworded(node_errc::timed_out, text); };
    if (w.at == stage::waiting && w.passing)
        return refuse(reworded(node_errc::last_copy,
                               "the space was not dropped, because no other holder has taken this "
                               "node's rights of bounded counters; start one, and try again"));
    if (w.at == stage::waiting && w.what.drops)
        return refuse(slow("the space was not dropped, because this node has not heard from the cluster or its disk "
                           "has a backlog of writes; try again"));
    if (w.at == stage::waiting)
        return refuse(slow("the space was not closed, because its objects cannot be saved now; try again"));
    if (w.at != stage::sending) {
        w.deadline = instant::max();
        w.what.late(slow("the space takes no more changes, and is closed as soon as its objects are saved"));
    }
    step_later();
}

void space_ending::take_entries(bool takes) {
    space_.gossip().run([&](auto& m, auto& out) { m.refuse_entries(!takes, space_.context().now(), out); });
}

// ---- the handover of a node that leaves

bool space_ending::is_in_last_round() const { return !work_ && space_.context().state.is(run_stage::leaving); }

std::set<node_id> space_ending::saved_by(std::set<node_id> const& awaited, bool is_last) {
    auto& context = space_.context();
    thread_check::scope const inside(context.threads());
    if (work_ || !context.state.is(start_stage::done) || context.state.is_rebuilding()) return {};
    if (!is_in_last_round()) {
        if (!space_.turns().may_housekeep()) return {};
        space_.seal();
        if (is_last) {
            context.state.enter(run_stage::leaving);
            handover_.reset(); // this node may have answered the heir since the heir answered
        }
    }
    if (is_last) take_entries(false);
    if (!handover_ || (is_last && !handover_->is_about(space_.known())))
        handover_ = std::make_unique<drop_round>(space_.known(), context.setup.chance->next());
    auto const is_open = [this](node_id const& n) {
        return space_.machine().is_linked(n) && !handover_->keepers().contains(n);
    };
    if (std::ranges::any_of(awaited, is_open)) ask(*handover_);
    return handover_->keepers();
}

void space_ending::end_handover() {
    thread_check::scope const inside(space_.context().threads());
    handover_.reset();
    if (!is_in_last_round()) return;
    space_.context().state.enter(run_stage::serving);
    take_entries(true);
}

// ---- messages

bool space_ending::receive(peer_number from, space_message const& content) {
    if (auto question = std::get_if<word::keep>(&content)) {
        if (space_.gossip().has_machine()) answer(from, *question);
        return true;
    }
    auto kept = std::get_if<word::kept>(&content);
    auto* const round = work_ && work_->round ? &*work_->round : handover_.get();
    if (!kept || !round) return kept;
    if (auto node = space_.machine().node_at(from)) round->receive(*node, *kept);
    return true;
}

void space_ending::answer(peer_number from, word::keep const& question) {
    constexpr auto giving_way = 300ms; // the other node asks again within 100 ms
    auto& context = space_.context();
    auto& state = context.state;
    if (is_in_last_round()) return;
    give_up(); // the peer may be a witness that stops, and would still confirm the next round
    if (state.is(run_stage::leaving)) {
        auto const node = space_.machine().node_at(from);
        if (!node || !(*node < context.setup.node)) return;
        work_->round.reset();
        work_->until = context.now() + giving_way;
        take_entries(true);
    } else if (!state.is(run_stage::serving)) {
        return;
    }
    bool const is_sound = state.is(start_stage::done) && state.is(rows_stage::matching) && !space_.file().error() &&
                          !space_.objects().cold().has_unknown();
    if (context.setup.is_shard && !space_.machine().is_whole()) return; // it cannot replace a whole copy
    auto& on_disk = space_.file().exists() ? space_.durable() : space_.known().applied();
    if (is_sound && drop_round::has_all(question, space_.known(), on_disk))
        return context.setup.send(from, word::kept{question.ticket});
    space_.log().hurry();
}

} // namespace dunlin
