#include "probation.hpp"
#include "../../space/own_objects.hpp"

namespace dunlin {

namespace {
/// It also lets a view pass that was read in the middle of a large change.
constexpr std::chrono::milliseconds probation_pause{100};
} // namespace

void probation::start(std::function<bool()> is_ready) {
    is_ready_ = std::move(is_ready);
    wake();
}

void probation::wake() {
    // The last old machine that runs must not leave the new ones waiting for one that has crashed.
    auto const& view = roster_.view();
    if (view.ending.contains(file_.id()) && !view.proven.empty() && !view.on_probation.contains(file_.id()) &&
        !has_running_proven_peer())
        waive_others();
    if (!is_ready_ || !roster_.probations().contains(file_.id()) || std::exchange(is_waiting_, true)) return;
    next_look_->expires_after(probation_pause, [this] { look(); });
}

/// A process that stops may count on another one to keep their disk. If that one is ending, both are.
bool probation::has_running_proven_peer() const {
    auto const& view = roster_.view();
    auto const stopped = departures_.stopped();
    return std::ranges::any_of(mesh_.links(), [&](link_status const& l) {
        auto const shares_disk = [&](node_id const& n) { return view.disks_of(std::set{n, l.node}) == 1; };
        bool const ends = stopped.contains(l.node) && std::ranges::any_of(view.ending, shares_disk);
        return !l.suspected && view.proven.contains(l.node) && !ends;
    });
}

void probation::look() {
    is_waiting_ = false;
    auto const& view = roster_.view();
    if (node_.state.has_ended() || !node_.state.is(node_health::sound) || !view.is_founded ||
        !roster_.probations().contains(file_.id()) || !roster_.members().contains(file_.id()))
        return;
    if (is_ready_()) served_ += probation_pause;
    if (view.on_probation.empty()) waive_others(); // or they might first see this node as proven
    if (!view.on_probation.contains(file_.id()) || served() >= node_.thresholds().probation)
        change_object<disk_entry>(roster_space_, hex_of(file_.id()), [](ref<disk_entry> const& e) {
            if (e->probation.value()) e->probation = false;
        });
    wake();
}

std::chrono::seconds probation::served() const {
    return std::chrono::floor<std::chrono::seconds>(served_) + roster_.probations().at(file_.id());
}

/// Each member ends its own probation, so a dead one stays on it.
void probation::waive_others() {
    auto const whole = node_.thresholds().probation;
    for (auto const& [n, time] : roster_.probations())
        if (n != file_.id() && time < whole)
            change_object<disk_entry>(roster_space_, hex_of(n), [whole](ref<disk_entry> const& e) {
                if (e->probation.value()) e->served_s = whole.count();
            });
}

void probation::stop() {
    next_look_->cancel();
    if (!std::exchange(is_ready_, nullptr) || !roster_.probations().contains(file_.id())) return;
    change_object<disk_entry>(roster_space_, hex_of(file_.id()), [time = served()](ref<disk_entry> const& e) {
        if (e->probation.value() && !e->ending.value()) e->served_s = time.count();
    });
}

} // namespace dunlin
