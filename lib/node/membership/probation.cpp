#include "probation.hpp"
#include "../../space/own_objects.hpp"
#include "probation_rule.hpp"

namespace dunlin {

void probation::start(std::function<bool()> is_ready) {
    is_ready_ = std::move(is_ready);
    wake();
}

/// The pause also lets a view pass that was read in the middle of a large change.
void probation::wake() {
    if (!is_ready_ || roster_.probations().empty() || std::exchange(is_waiting_, true)) return;
    using namespace std::chrono_literals;
    auto const pause = roster_.view().on_probation.contains(file_.id()) ? 1000ms : 100ms;
    next_look_->expires_after(pause, [this, pause] { look(pause); });
}

void probation::look(std::chrono::milliseconds passed) {
    is_waiting_ = false;
    auto const& view = roster_.view();
    if (node_.state.has_ended() || !node_.state.is(node_health::sound) || !view.is_founded) return;
    for (auto const& one : roster_.probations())
        if (view.members.contains(one.first) && !view.on_probation.contains(one.first)) end(one.first);
    if (!view.on_probation.contains(file_.id())) return;
    if (is_ready_() && !is_cut_off_from_proven(view, node_.expected_machines())) served_ += passed;
    if (served() >= node_.thresholds().probation) end(file_.id());
    wake();
}

std::chrono::seconds probation::served() const {
    return std::chrono::floor<std::chrono::seconds>(served_) + roster_.probations().at(file_.id());
}

void probation::end(node_id const& n) {
    change_object<disk_entry>(roster_space_, hex_of(n), [](ref<disk_entry> const& e) {
        if (e->probation.value()) e->probation = false;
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
