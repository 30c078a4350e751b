#include "space_waits.hpp"
#include "../../net/explain.hpp"
#include "../error.hpp"
#include <algorithm>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <utility>

namespace dunlin {

void space_waits::post(kept const& handler, error_code ec) const {
    boost::asio::post(executor_, [handler, ec] { std::move (*handler)(ec); });
}

void space_waits::answer(done_handler handler, error_code ec) const {
    post(std::make_shared<done_handler>(std::move(handler)), ec);
}

void space_waits::for_saving(dot change, done_handler handler) {
    thread_check::scope inside(threads_);
    auto why = host_.ended();
    // In a forked child the call fails even if the change is already saved.
    bool forked = why == node_errc::forked;
    if (!forked && (!change || host_.is_saved(change))) return answer(std::move(handler), {});
    if (!why) why = host_.unsaved();
    if (why) return answer(std::move(handler), why);
    until_saved(change, change.slot() == self_, std::move(handler));
}

void space_waits::for_copies(dot change, std::size_t copies, nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(threads_);
    if (!change) return answer(std::move(handler), {});
    if (auto why = host_.ended()) return answer(std::move(handler), why);
    auto late = [this, change, copies, deadline] {
        auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(deadline).count();
        auto subject = std::to_string(host_.copies_of(change)) + " of " + std::to_string(copies) + " copies after " +
                       std::to_string(waited) + " ms";
        return explained(node_errc::timed_out, subject, explained_by_others);
    };
    until_copied(change, copies, deadline, late, std::move(handler));
    boost::asio::post(executor_, [this, alive = std::weak_ptr(alive_)] {
        if (!alive.expired()) check_copies();
    });
}

void space_waits::for_sync(nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(threads_);
    if (auto why = host_.ended()) return answer(std::move(handler), why);
    if (host_.synced()) return answer(std::move(handler), {});
    until_synced(deadline, node_errc::timed_out, std::move(handler));
}

void space_waits::for_room(done_handler handler) {
    thread_check::scope inside(threads_);
    auto why = no_more_changes_ ? no_more_changes_ : host_.ended();
    if (why || !host_.overloaded()) return answer(std::move(handler), why);
    until_room(std::move(handler));
    host_.ask_for_room();
}

void space_waits::for_entries(std::function<bool()> has_them, nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(threads_);
    if (auto why = host_.ended()) return answer(std::move(handler), why);
    if (has_them()) return answer(std::move(handler), {});
    auto late = reworded(node_errc::timed_out, "this node has not received the change that was asked for; try again, "
                                               "or ask another node");
    auto most = std::clamp<nanoseconds>(deadline, {}, std::chrono::hours(24));
    add_with_deadline(for_entries_, most, late, std::move(handler)).is_over = std::move(has_them);
}

space_waits::kept space_waits::keep(done_handler handler) {
    auto one = std::make_shared<done_handler>(std::move(handler));
    auto slot = boost::asio::get_associated_cancellation_slot(*one);
    if (slot.is_connected())
        slot.assign([this, alive = std::weak_ptr(alive_), weak = std::weak_ptr(one)](auto type) {
            auto waiting = weak.lock();
            if (!alive.expired() && waiting && type != boost::asio::cancellation_type::none) cancel(waiting);
        });
    return one;
}

void space_waits::cancel(kept const& handler) {
    auto is = [&](wait const& w) { return w.handler == handler; };
    if (std::erase_if(saved_, is) + std::erase_if(copied_, is) + std::erase_if(synced_, is) +
        std::erase_if(for_room_, is) + std::erase_if(for_entries_, is))
        post(handler, boost::asio::error::operation_aborted);
}

bool space_waits::take(std::vector<wait>& from, std::weak_ptr<done_handler> const& handler) {
    auto one = handler.lock();
    return std::erase_if(from, [&](wait const& w) { return w.handler == one; }) != 0;
}

void space_waits::until_saved(dot change, bool in_order, done_handler handler) {
    wait w{keep(std::move(handler)), change, 0, nullptr};
    if (in_order && (saved_.empty() || !(saved_.back().change > change)))
        saved_.push_back(std::move(w));
    else
        copied_.push_back(std::move(w));
}

void space_waits::until_copied(dot change, std::size_t copies, nanoseconds deadline, std::function<error_code()> late,
                               done_handler handler) {
    auto& w = copied_.emplace_back(wait{keep(std::move(handler)), change, copies, nullptr});
    if (deadline == nanoseconds::max()) return;
    w.deadline = clock_.make_timer(executor_);
    w.deadline->expires_after(deadline, [this, late = std::move(late), weak = std::weak_ptr(w.handler)] {
        auto one = weak.lock();
        // Make the error first, because take() destroys the timer, and this lambda with it.
        auto ec = late();
        if (take(copied_, weak)) std::move (*one)(ec);
    });
}

space_waits::wait& space_waits::add_with_deadline(std::vector<wait>& to, nanoseconds deadline, error_code late,
                                                  done_handler handler) {
    auto& w = to.emplace_back(wait{keep(std::move(handler)), dot(), 0, clock_.make_timer(executor_)});
    w.deadline->expires_after(deadline, [&to, late, weak = std::weak_ptr(w.handler)] {
        auto one = weak.lock();
        auto ec = late;
        if (take(to, weak)) std::move (*one)(ec);
    });
    return w;
}

void space_waits::until_synced(nanoseconds deadline, error_code late, done_handler handler) {
    add_with_deadline(synced_, deadline, late, std::move(handler));
}

void space_waits::until_room(done_handler handler) {
    for_room_.push_back(wait{keep(std::move(handler)), dot(), 0, nullptr});
}

done_handler space_waits::next_saved(version_vector const& durable) {
    if (saved_.empty() || !durable.covers(saved_.front().change)) return {};
    auto next = std::move(*saved_.front().handler);
    saved_.pop_front();
    return next;
}

void space_waits::check_copies() {
    std::erase_if(copied_, [&](wait& w) {
        bool is = w.copies ? host_.copies_of(w.change) >= w.copies : host_.is_saved(w.change);
        if (!is) return false;
        post(w.handler, {});
        return true;
    });
}

void space_waits::check_entries() {
    std::erase_if(for_entries_, [&](wait& w) {
        if (!w.is_over()) return false;
        post(w.handler, {});
        return true;
    });
}

template <class Waits> void space_waits::fail(Waits& waits, error_code ec) {
    for (auto& w : std::exchange(waits, {})) post(w.handler, ec);
}

void space_waits::synced() { fail(synced_, {}); }
void space_waits::check_room() {
    if (for_room_.empty()) return;
    host_.overloaded() ? host_.ask_for_room() : fail(for_room_, {});
}
void space_waits::fail_room(error_code ec) {
    no_more_changes_ = ec;
    fail(for_room_, ec);
}
void space_waits::fail_saving(error_code ec) {
    fail(saved_, ec);
    fail(copied_, ec);
}
void space_waits::fail_all(error_code ec) {
    fail_saving(ec);
    fail(synced_, ec);
    fail(for_entries_, ec);
    fail(for_room_, ec);
}

} // namespace dunlin
