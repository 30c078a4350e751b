#include "leases.hpp"
#include "../../../crdt/causal/stamp.hpp"
#include "../../../net/wire/entry.hpp"
#include "../core/object/object_codec.hpp"

namespace dunlin {

leases::leases(space_parts const& parts)
    : context_(parts.context), objects_(parts.objects), turns_(parts.turns), time_(*context_.setup.clock),
      table_(context_.table), self_(context_.self), timer_(context_.make_timer()) {
    parts.objects.reserve(struct_of<runs_object>(), key, [this](object& o) { start(o); });
}
leases::~leases() = default;

void leases::start(object& runs) {
    runs_ = &runs;
    changed();
    take_changed_runs();
    if (wanted_) wake_in(std::chrono::milliseconds(1));
}

std::int64_t leases::of(std::uint32_t slot, std::uint64_t stamp) const {
    if (slot == self_ && !ended_) return never_ms;
    // The object with the leases is not loaded yet, or its row is damaged. Until it can be read, no announcement
    // expires.
    if (!runs_ || objects_.is_unknown(*runs_)) return never_ms;
    return std::max<std::int64_t>(line(slot), hybrid_clock::time_of(stamp).count() + (line(slot) ? 0 : length.count()));
}

void leases::announced() {
    wanted_ = !runs_;
    if (!runs_ || context_.is_stopped() || ended_) return;
    auto left = std::chrono::milliseconds(line(self_)) - time_.wall_now();
    // A lease that was renewed recently needs no renewal. But if more than `length` is left, the clock was set back,
    // and the lease is written again.
    if (left > length - renewed && left <= length) return;
    lines().leases[view_of_writer(table_.id(self_))](length);
    wake_in(renewed);
}

void leases::wake_in(std::chrono::milliseconds in) {
    if (std::exchange(is_waking_, true)) return;
    timer_->expires_after(in, [this] {
        is_waking_ = false;
        if (!context_.is_stopped()) renew();
    });
}

/// Renews the lease of this run. There may be none to renew, if the atomic that created the lease was rolled back.
void leases::renew() {
    using namespace std::chrono_literals;
    if (ended_ || (!line(self_) && !wanted_)) return;
    if (!turns_.may_housekeep()) return wake_in(100ms);
    wanted_ = false;
    announced();
    turns_.seal();
    if (!context_.is_stopped()) wake_in(renewed);
}

leases::news leases::changed() {
    news changes;
    auto before = std::exchange(until_ms_, {});
    auto now = time_.wall_now().count();
    auto most = now + (length + hybrid_clock::ahead_max).count();
    lines().leases.each_held([&](bytes_view writer, expiry const& until) {
        decoder in(writer);
        auto slot = table_.find(read_writer(in));
        if (!in.finished() || slot == writers::none) return;
        if (slot >= until_ms_.size()) until_ms_.resize(slot + 1);
        until_ms_[slot] = std::min<std::int64_t>(until.deadline_ms(), most);
    });
    written_ms_ = until_ms_;
    for (auto [slot, end] : ends_here_ms_)
        if (line(slot)) until_ms_[slot] = std::min(until_ms_[slot], end);
    for (std::uint32_t s = 0; s < std::max(before.size(), until_ms_.size()); ++s) {
        auto was = s < before.size() ? before[s] : 0, is = line(s);
        if (was > now && is < was) changes.ended_ms = std::min(changes.ended_ms, is);
        if (!was || was > now || is <= now) continue;
        changes.came_back = true;
        present_.erase(s); // a busy space may not have noticed that the lease had ended
    }
    return changes;
}

std::vector<std::uint32_t> leases::leased_runs() const {
    std::vector<std::uint32_t> slots;
    auto now = time_.wall_now().count();
    for (std::uint32_t s = 0; s < written_ms_.size(); ++s)
        if (s != self_ && written_ms_[s] > now) slots.push_back(s);
    return slots;
}

std::set<std::uint32_t> leases::take_changed_runs() {
    auto runs = std::exchange(present_, {});
    auto now = time_.wall_now().count();
    for (std::uint32_t s = 0; s < until_ms_.size(); ++s) {
        if (s == self_ || until_ms_[s] <= now) continue;
        present_.insert(s);
        if (!runs.erase(s)) runs.insert(s);
    }
    return runs;
}

void leases::draining() {
    if (!turns_.may_housekeep()) return;
    turns_.seal();
    if (!turns_.may_housekeep()) return; // that entry has filled the log
    if (!runs_ || line(self_) <= time_.wall_now().count()) return;
    lines().leases[view_of_writer(table_.id(self_))](std::chrono::milliseconds(0));
    ended_ = true;
    turns_.seal();
}

} // namespace dunlin
