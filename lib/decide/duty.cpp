#include "duty.hpp"
#include "../../net/explain.hpp"
#include "../locked_loop.hpp"
#include "decisions_body.hpp"
#include "pause.hpp"
#include "voter_poll.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>

namespace dunlin::deciding {

namespace {
constexpr char const* too_long_text = "it was cancelled, because it took longer than its time limit";

std::string text_of(std::exception_ptr const& e) {
    constexpr std::size_t text_max = 1000;
    try {
        std::rethrow_exception(e);
    } catch (std::exception const& error) {
        return std::string(std::string_view(error.what()).substr(0, text_max));
    } catch (...) { return "an exception that is no std::exception"; }
}
} // namespace

void duty::begin() {
    auto const alive = body();
    is_idle_ = stands_down_;
    if (!alive || is_halted_ || is_idle_) return;
    auto ended = while_alive(weak_from_this(), [this](boost::system::error_code) {
        if (is_busy() && !is_resigning_ && !is_halted_)
            context().setup.alarm({alarm_kind::job, "this node has lost ownership of '" + printable(key_) +
                                                        "', because it was paused or cut off for some seconds; the "
                                                        "work that was running will run again"});
        tenure_.reset();
        is_resigning_ = false;
        release_soon_.reset();
        poll_.reset();
        level_at_ms_.reset();
        cancel();
        lost();
        duty::begin();
    });
    auto granted = [this, ended](boost::system::error_code failed, std::shared_ptr<tenure> t) {
        if (failed || is_halted_) return;
        is_idle_ = stands_down_;
        if (is_idle_) return;
        tenure_ = std::move(t);
        tenure_->when_ended(ended);
        if (!look_again_) look_again_ = context().make_timer();
        poll_voters();
    };
    alive->own(key_, std::chrono::nanoseconds::max(), while_alive(weak_from_this(), granted));
}

void duty::stand_down(bool is) {
    if (std::exchange(stands_down_, is) == is) return;
    if (is_idle_) return duty::begin();
    if (is) return resign();
    if (!is_busy() || release_soon_) return; // the release is under way
    is_resigning_ = false;
    resumed();
}

void duty::give_up() {
    if (!tenure_ || release_soon_) return;
    release_soon_ = context().make_timer();
    release_soon_->expires_after(std::chrono::seconds(1), while_owning([this] { release(); }));
    resign();
    cancel();
}

void duty::resign() {
    is_resigning_ = tenure_ != nullptr;
    release_if_resigning();
}

void duty::release_if_resigning() {
    if (is_resigning_ && !is_busy()) release();
}

void duty::release() {
    context().post(while_owning([this] {
        thread_check::scope const inside(context().threads());
        // The next owner should see which jobs are done.
        main_->push();
        tenure_->release();
    }));
}

bool duty::catch_up_to(std::int64_t wall_ms) {
    auto const is_level = [&] { return level_at_ms_ >= wall_ms && level_at_ms_ <= context().now_ms(); };
    if (!is_level() && !poll_) poll_voters();
    return is_level();
}

void duty::poll_voters() {
    thread_check::scope const inside(context().threads());
    auto const alive = body();
    if (!alive) return;
    if (!poll_) poll_ = std::make_shared<voter_poll>(*main_);
    auto const found = poll_->look(alive->voters());
    if (found == voter_poll::state::waiting)
        return look_again_->expires_after(poll_->pause(), while_owning([this] { poll_voters(); }));
    if (found == voter_poll::state::unanswered) {
        context().setup.alarm(
            {alarm_kind::job,
             "this node gives up '" + printable(key_) +
                 "', because it cannot reach a majority of the voters; check its links with `dunlin status`"});
        return give_up();
    }
    bool const is_first = !level_at_ms_;
    level_at_ms_ = std::exchange(poll_, nullptr)->began_ms();
    is_first ? take_over_unless_paused() : caught_up();
}

/// A node that has not caught up may lack the pause. A copy from an archive may have lost that setting, so also
/// other nodes look for the pause, but do not wait to catch up.
void duty::take_over_unless_paused() {
    is_unpaused_ = is_unpaused_ || !main_->file().exists();
    if (is_unpaused_) return took_over();
    auto const wait = [this] {
        look_again_->expires_after(std::chrono::milliseconds(500), while_owning([this] { take_over_unless_paused(); }));
    };
    if (context().setup.is_restored() && !main_->synced()) return wait();
    main_->objects().visit(main_->type_of(struct_of<pause_entry>(), true), pause_key,
                           while_owning([this, wait](object const* pause, bool) {
                               if (pause) tell_of_pause(pause->live());
                               is_unpaused_ = pause && !pause->live();
                               is_unpaused_ ? context().post(while_owning([this] { took_over(); })) : wait();
                           }));
}

void duty::tell_of_pause(bool lasts) {
    if (std::exchange(has_told_of_pause_, lasts) == lasts) return;
    node_alarm a{alarm_kind::job, "jobs and periodic work are paused, because this cluster was restored from a backup; "
                                  "`dunlin jobs start` starts them"};
    a.has_ended = !lasts;
    context().setup.alarm(a);
}

void duty::cancel() {
    std::vector<std::shared_ptr<stop_signal>> signals; // a coroutine may end inside of emit()
    for (auto& [number, one] : running_)
        if (!std::exchange(one.was_cancelled, true)) signals.push_back(one.signal);
    for (auto const& signal : signals) signal->emit(boost::asio::cancellation_type::terminal);
}

void duty::run(std::function<awaitable<void>()> work, std::chrono::nanoseconds limit, std::function<void(ending)> done,
               std::function<void(ending)> late) {
    auto const& executor = context().setup.executor;
    auto const signal = std::make_shared<stop_signal>(executor);
    auto& one = running_[++tasks_] = {signal, context().make_timer()};
    if (limit != std::chrono::nanoseconds::max())
        one.limit->expires_after(limit, [this, &one, late = std::move(late)] {
            one.is_late = true;
            if (late) {
                one.overdue = context().make_timer();
                one.overdue->expires_after(std::chrono::milliseconds(100), [&one, late] {
                    late({too_long_text, one.was_cancelled});
                });
            }
            std::shared_ptr(one.signal)->emit(boost::asio::cancellation_type::terminal);
        });
    auto ended = [this, signal, number = tasks_, done = std::move(done)](std::exception_ptr const& e) {
        auto const was = std::move(running_.extract(number).mapped());
        ending how{std::nullopt, was.was_cancelled};
        if (e) how.error = was.is_late ? too_long_text : text_of(e);
        auto const end = [this, done, how] {
            done(how);
            release_if_resigning();
        };
        e ? end() : end_when_saved(number, end);
    };
    // Asio calls `work` inside of the new coroutine, so an exception of that call arrives here too.
    boost::asio::co_spawn(locked_loop::for_program(executor), std::move(work),
                          boost::asio::bind_cancellation_slot(signal->slot(), while_alive(weak_from_this(), ended)));
}

/// If the changes cannot be saved now, the wait is repeated. Running the work again would not help.
void duty::end_when_saved(std::uint64_t task_number, std::function<void()> end) {
    auto const alive = body();
    if (!alive) return end();
    saving_.try_emplace(task_number);
    auto const go_on = [this, task_number, end](bool are_saved) {
        if (are_saved) {
            saving_.erase(task_number);
            return end();
        }
        auto& pause = saving_[task_number];
        if (!pause) pause = context().make_timer();
        pause->expires_after(std::chrono::seconds(1), [this, task_number, end] { end_when_saved(task_number, end); });
    };
    alive->save_changes(!notes_in_main(), while_alive(weak_from_this(), go_on));
}

std::chrono::milliseconds pause_after(std::uint64_t failures, std::chrono::milliseconds first,
                                      std::chrono::milliseconds longest) {
    for (; failures > 1 && first < longest; --failures) first *= 2;
    return std::min(first, longest);
}

} // namespace dunlin::deciding
