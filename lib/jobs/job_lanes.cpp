#include "job_lanes.hpp"
#include "../../net/system/rare_path.hpp"
#include "../decide/decisions_body.hpp"
#include "job_ids.hpp"

namespace dunlin {

job_lanes::job_lanes(std::shared_ptr<deciding::decisions_body> const& body, std::string queue, worker w)
    : body_(body), queue_(std::move(queue)), worker_(std::move(w)), timer_(body->context().make_timer()) {
    sharers_changed();
}

std::size_t job_lanes::of(std::string_view key) {
    return lasting_hash().bytes(without_key_ending(key)).value() % count;
}

void job_lanes::sharers_changed() {
    must_read_ = true;
    plan();
}

void job_lanes::plan(std::chrono::milliseconds pause) {
    if (!std::exchange(is_planned_, true)) timer_->expires_after(pause, [this] { step(); });
}

void job_lanes::read_sharers(deciding::decisions_body& body) {
    using deciding::operation, deciding::result;
    must_read_ = false;
    is_reading_ = true;
    auto const with_record = [this, &body](result const& record) {
        body.ask_until_answered({operation::read, deciding::leases_key},
                                while_alive(weak_from_this(), [this, &body, record](result const& leases) {
                                    is_reading_ = false;
                                    divide(deciding::sharers_in(record.value, leases.value), body.owned().lease());
                                }));
    };
    body.ask_until_answered({operation::read, "queue/" + queue_}, while_alive(weak_from_this(), with_record));
}

/// There is no sharer if the lease has just ended, or if forced voters lack the record.
void job_lanes::divide(std::vector<std::uint64_t> const& sharers, std::uint64_t own) {
    for (std::size_t lane = 0; lane < count; ++lane) {
        auto const weight = [&](std::uint64_t lease) {
            return hash64(std::to_string(lane) + " " + std::to_string(lease));
        };
        wanted_[lane] = sharers.empty() || std::ranges::max(sharers, {}, weight) == own;
    }
    plan();
}

void job_lanes::apply_for(deciding::decisions_body& body, std::size_t lane) {
    applied_[lane] = true;
    auto granted = [this, lane](boost::system::error_code failed, std::shared_ptr<deciding::tenure> t) {
        auto const alive = body_.lock();
        if (failed || !alive) return;
        held_[lane] = std::move(t);
        granted_ms_ = alive->context().now_ms();
        plan();
    };
    body.own("lane/" + queue_ + "/" + std::to_string(lane), std::chrono::nanoseconds::max(),
             while_alive(weak_from_this(), granted));
}

/// A lane with a long job stays open, because its other jobs would wait as long.
void job_lanes::step() {
    using namespace std::chrono_literals;
    is_planned_ = false;
    auto const body = body_.lock();
    if (!body) return;
    thread_check::scope const inside(body->context().threads());
    if (must_read_ && !is_reading_) read_sharers(*body);
    some held;
    for (std::size_t lane = 0; lane < count; ++lane) {
        if (wanted_[lane] && !applied_[lane]) apply_for(*body, lane);
        held[lane] = held_[lane] != nullptr;
    }
    auto const before = usable_, surplus = held & ~wanted_, gone = surplus & ~(worker_.busy_for(0s) & usable_);
    if (rare_path<"jobs: a lane goes to another node">(gone.any())) worker_.before_release();
    for (std::size_t lane = 0; lane < count; ++lane)
        if (gone[lane]) held_[lane].reset();
    for (auto* const lanes : {&held, &applied_, &usable_}) *lanes &= ~gone;
    closing_ = surplus & ~worker_.busy_for(5s);
    // The last owner may have finished jobs just before the lane came.
    granted_ms_ = std::min(granted_ms_, body->context().now_ms());
    if (held != usable_ && worker_.catch_up_to(granted_ms_ + 1)) usable_ = held;
    if (usable_ != before) worker_.changed((usable_ & ~before).any());
    if (held != usable_ || surplus != gone) plan(held != usable_ ? 10ms : 250ms);
}

} // namespace dunlin
