#include "node_clock.hpp"

#include <stdexcept>

namespace dunlin::sim {
namespace {

class virtual_timer final : public timer {
    world& world_;
    alarm alarm_;

public:
    virtual_timer(world& w, process& owner) : world_(w), alarm_(w, &owner) {}
    void expires_after(nanoseconds delay, std::function<void()> handler) override {
        // The sum must not overflow, or a far deadline would lie in the past.
        nanoseconds const far = nanoseconds::max() - world_.now();
        alarm_.set(world_.now() + std::min(std::max(delay, nanoseconds(0)), far), std::move(handler));
    }
    void cancel() override { alarm_.cancel(); }
};

} // namespace

node_clock::node_clock(world& w, std::string_view name) : world_(w) {
    steady_start_ = std::chrono::seconds(w.chance(name, 0xC10C)() % 1'000'000);
}

std::chrono::milliseconds node_clock::wall_now() const {
    if (frozen_) return *frozen_;
    auto const error = drifted() + offset_ + (has_jumped() ? late_jump_ : nanoseconds());
    if (!has_jumped()) --readings_before_jump_;
    return wall_start + std::chrono::floor<std::chrono::milliseconds>(world_.now() + error);
}

void node_clock::jump_after(std::size_t readings, nanoseconds by) {
    if (has_jumped()) offset_ += late_jump_;
    readings_before_jump_ = readings;
    late_jump_ = by;
}

void node_clock::skew(nanoseconds error) {
    jump_after(0, {});
    offset_ = error;
    drift_since_ = world_.now();
}

void node_clock::drift(std::int64_t parts_per_million) {
    offset_ += drifted();
    drift_since_ = world_.now();
    drift_ppm_ = parts_per_million;
}

nanoseconds node_clock::wake() {
    auto slept = world_.now() - asleep_.value_or(world_.now());
    asleep_.reset();
    slept_ += slept;
    return slept;
}

std::unique_ptr<timer> node_clock::make_timer(any_io_executor executor) {
    auto* direct = executor.target<sim::executor>();
    if (!direct) throw std::logic_error("a timer needs an executor of its world");
    return std::make_unique<virtual_timer>(world_, direct->owner());
}

} // namespace dunlin::sim
