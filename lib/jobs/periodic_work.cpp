#include "periodic_work.hpp"
#include "../../net/explain.hpp"
#include "../decide/decisions_body.hpp"
#include "schedule.hpp"

namespace dunlin {

periodic_work::periodic_work(std::weak_ptr<deciding::decisions_body> body, std::shared_ptr<space_body> main,
                             std::string name, std::chrono::milliseconds period, handler work)
    : duty(std::move(body), std::move(main), "every/" + name), name_(std::move(name)), period_(period),
      work_(std::make_shared<handler const>(std::move(work))), timer_(context().make_timer()) {}

void periodic_work::took_over() {
    due_ms_ = held()->value.empty() ? context().now_ms() : decoder(held()->value).i();
    failures_ = 0;
    step();
}

/// The wall clock may jump, so a long wait is divided. A run of an earlier ownership must end first.
void periodic_work::step() {
    constexpr std::int64_t longest_wait_ms = 1000;
    if (!may_run() && !is_busy()) return; // a busy duty may resume
    auto const now_ms = context().now_ms();
    // The period may be shorter now, or a clock was ahead.
    due_ms_ = std::min<std::int64_t>(due_ms_, now_ms + period_.count());
    if (now_ms < due_ms_ || is_busy()) {
        auto const wait_ms = is_busy() ? longest_wait_ms : std::min(due_ms_ - now_ms, longest_wait_ms);
        return timer_->expires_after(std::chrono::milliseconds(wait_ms), [this] { step(); });
    }
    run([work = work_] { return (*work)(); }, std::chrono::nanoseconds::max(),
        while_owning([this](ending const& how) { finish(how); }));
}

void periodic_work::finish(ending const& how) {
    using namespace std::chrono_literals;
    if (how.error && how.was_cancelled) return;
    if (how.error) {
        context().setup.alarm({alarm_kind::job, "the periodic work '" + printable(name_) +
                                                    "' has failed, and is tried again: " + printable(*how.error)});
        auto const pause = deciding::pause_after(++failures_, 1s, std::min<std::chrono::milliseconds>(period_, 10min));
        return timer_->expires_after(pause, [this] { step(); });
    }
    failures_ = 0;
    due_ms_ = job_schedule{due_ms_, period_.count()}.after(std::max(due_ms_, context().now_ms()));
    encoder value;
    value.i(due_ms_);
    if (auto const alive = body())
        alive->ask_until_answered({deciding::operation::store, key(), {}, value.take(), held()->token},
                                  while_owning([this](deciding::result const&) { step(); }));
}

} // namespace dunlin
