#include "silent_runs.hpp"
#include "../../../net/mesh/failure_detector.hpp"

namespace dunlin {

silent_runs::silent_runs(space_parts const& parts, leases& leases, expiry_sweeper& sweeper)
    : context_(parts.context), known_(parts.log.known()), leases_(leases), sweeper_(sweeper) {}

void silent_runs::peer_up(peer_number p, node_id const& node) {
    if (is_on()) peers_[p] = {node};
    look_soon();
}

void silent_runs::peer_down(peer_number p) {
    peers_.erase(p);
    look_soon();
}

void silent_runs::peer_suspected(peer_number p, bool is) {
    auto it = peers_.find(p);
    if (it == peers_.end()) return;
    it->second.silent_since.reset();
    if (is) it->second.silent_since = context_.now() - failure_detector::least_silence;
    look_soon();
}

bool silent_runs::receive(peer_number from, space_message& content) {
    auto progress = std::get_if<word::progress>(&content);
    auto it = progress ? peers_.find(from) : peers_.end();
    if (it == peers_.end()) return false;
    it->second.run = progress->writer;
    look_soon();
    return false;
}

void silent_runs::stopped() {
    timer_.reset();
    use_detector(false);
}

void silent_runs::look_soon() {
    if (!is_on() || std::exchange(is_posted_, true)) return;
    context_.post([this] {
        is_posted_ = false;
        look();
    });
}

/// Empty if the run is heard. A new link does not end a silence, because the node may have started again.
std::optional<instant> silent_runs::silent_since(std::uint32_t slot, instant now) const {
    auto& run = context_.table.id(slot);
    bool const is_own_earlier_run = run.node == context_.writer().node && run != context_.writer();
    if (is_own_earlier_run) return now - context_.setup.presence_timeout;
    auto const before = silent_.find(slot);
    auto since = before == silent_.end() ? now : before->second;
    for (auto& [number, p] : peers_) {
        if (p.run != run) continue;
        if (!p.silent_since) return std::nullopt;
        since = std::min(since, *p.silent_since);
    }
    return since;
}

/// Asks the nodes of these runs for their present run, if they have not named it. Returns true if it has asked one.
bool silent_runs::ask_for_runs(std::vector<std::uint32_t> const& slots) {
    std::set<node_id> nodes;
    for (auto slot : slots) nodes.insert(context_.table.id(slot).node);
    auto& own = context_.writer();
    bool has_asked = false;
    for (auto& [number, p] : peers_) {
        if (p.run || !nodes.contains(p.node)) continue;
        context_.setup.send(number, word::progress{true, own, known_.of(own).number, known_.closed().closing(), {}});
        has_asked = true;
    }
    return has_asked;
}

void silent_runs::look() {
    constexpr std::chrono::seconds ask_again{1};
    thread_check::scope inside(context_.threads());
    auto const now = context_.now();
    auto const slots = leases_.leased_runs();
    auto next = ask_for_runs(slots) ? now + ask_again : instant::max();
    std::map<std::uint32_t, instant> silent;
    std::map<std::uint32_t, std::int64_t> ended;
    for (auto slot : slots) {
        auto since = silent_since(slot, now);
        if (!since) continue;
        silent[slot] = *since;
        if (auto due = *since + context_.setup.presence_timeout; now < due)
            next = std::min(next, due);
        else
            ended[slot] = ended_.contains(slot) ? ended_[slot] : context_.now_ms();
    }
    silent_ = std::move(silent);
    use_detector(!slots.empty());
    if (next != instant::max()) {
        if (!timer_) timer_ = context_.make_timer();
        timer_->expires_after(next - now, [this] { look(); });
    }
    if (ended == ended_) return;
    ended_ = std::move(ended);
    leases_.end_here(ended_);
    sweeper_.review_leases();
}

void silent_runs::use_detector(bool is_needed) {
    if (std::exchange(needs_detector_, is_needed) != is_needed && context_.setup.needs_detector)
        context_.setup.needs_detector(is_needed);
}

} // namespace dunlin
