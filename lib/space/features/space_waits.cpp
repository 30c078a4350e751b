#include "space_waits.hpp"
#include "../../../net/explain.hpp"
#include "../../error.hpp"
#include "../../receipt.hpp"
#include <algorithm>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <utility>

namespace dunlin {

void space_waits::post(kept const& handler, error_code ec) const {
    boost::asio::post(context_.setup.executor, [handler, ec = owned_error(ec)] { std::move (*handler)(ec); });
}

void space_waits::answer(done_handler handler, error_code ec) const {
    post(std::make_shared<done_handler>(std::move(handler)), ec);
}

void space_waits::for_saving(dot change, done_handler handler) {
    thread_check::scope inside(context_.threads());
    auto why = context_.ended();
    // In a forked child the call fails even if the change is already saved.
    bool forked = why == node_errc::forked;
    if (!forked && (!change || log_.is_saved(change))) return answer(std::move(handler), {});
    if (!why) why = file_.unsaved();
    if (why) return answer(std::move(handler), why);
    turns_.is_on_locked_loop() ? log_.hurry() : log_.hurry_here(); // other threads may need the lock meanwhile
    // The changes of this run reach the disk in the order of their numbers.
    bool in_order = change.slot() == context_.self && (saved_.empty() || !(saved_.back().change > change));
    wait w{keep(std::move(handler)), change, 0, nullptr};
    in_order ? saved_.push_back(std::move(w)) : copied_.push_back(std::move(w));
}

space_waits::error_code space_waits::refusal_of_copies(std::size_t copies) const {
    auto const most = context_.setup.copies_max;
    if (copies <= most || copies == receipt::second_machine || copies == receipt::in_archive) return {};
    return reworded(node_errc::bad_call, "this sharded space keeps " + std::to_string(most) +
                                             " copies, so a wait for " + std::to_string(copies) +
                                             " cannot end; ask for fewer");
}

void space_waits::for_copies(dot change, std::size_t copies, nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(context_.threads());
    if (copies == receipt::in_archive && (change || !context_.setup.when_archived))
        return for_archive(deadline, std::move(handler));
    if (!change) return answer(std::move(handler), {});
    if (auto why = context_.ended()) return answer(std::move(handler), why);
    if (auto why = refusal_of_copies(copies)) return answer(std::move(handler), why);
    if (file_.error() && !log_.is_saved(change)) return answer(std::move(handler), file_.unsaved());
    bool const needs_peers = needed(copies) > (file_.exists() ? 1u : 0u) && copies_of(change) < needed(copies);
    needs_peers ? turns_.hurry_copies(change) : log_.hurry();
    auto& w = copied_.emplace_back(wait{keep(std::move(handler)), change, copies, nullptr});
    context_.post([this] { copies_changed(); });
    if (deadline == nanoseconds::max()) return;
    w.length = std::clamp<nanoseconds>(deadline, {}, std::chrono::years(100));
    w.ends = context_.now() + w.length;
    watch_copies_until(w.ends);
}

void space_waits::for_archive(nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(context_.threads());
    if (auto why = context_.ended()) return answer(std::move(handler), why);
    if (!context_.setup.when_archived)
        return answer(std::move(handler),
                      reworded(node_errc::bad_call, "archived() needs an archive; set DUNLIN_ARCHIVE"));
    auto const late = reworded(node_errc::timed_out,
                               "the change is not in the archive yet, but nothing was undone; see `dunlin health`");
    auto const most = std::clamp<nanoseconds>(deadline, {}, std::chrono::years(100));
    auto& added = add_with_deadline(for_entries_, most, late, std::move(handler));
    added.is_over = [] { return false; };
    log_.hurry();
    context_.setup.when_archived(most,
                                 context_.while_running([this, weak = std::weak_ptr(added.handler)](error_code ec) {
                                     if (auto const one = weak.lock(); one && take(for_entries_, weak)) post(one, ec);
                                 }));
}

/// Most of these waits end early. Cancelling a timer for each would wake the thread of the executor.
void space_waits::watch_copies_until(instant time) {
    if (time >= copies_watched_until_) return;
    copies_watched_until_ = time;
    if (!copies_timer_) copies_timer_ = context_.make_timer();
    copies_timer_->expires_after(time - context_.now(), [this] {
        auto const now = context_.now();
        auto next = copies_watched_until_ = instant::max();
        std::erase_if(copied_, [&](wait const& w) {
            w.ends > now ? void(next = std::min(next, w.ends)) : post(w.handler, lack_of_copies(w));
            return w.ends <= now;
        });
        watch_copies_until(next);
    });
}

space_waits::error_code space_waits::lack_of_copies(wait const& w) const {
    auto const have = copies_of(w.change), wanted = needed(w.copies);
    auto subject = have < wanted ? std::to_string(have) + " of " + std::to_string(wanted) + " copies"
                                 : std::string("the change is not on this node's disk");
    subject += " after " + std::to_string(w.length / std::chrono::milliseconds(1)) + " ms";
    if (have == 1 && wanted > 1 && !context_.cluster.proven.empty())
        subject += "; new machines are on probation, so an older one must save the change too";
    return explained(node_errc::timed_out, subject);
}

void space_waits::for_sync(nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(context_.threads());
    if (auto why = context_.ended()) return answer(std::move(handler), why);
    if (gossip_.synced()) return answer(std::move(handler), {});
    // All other holders may have closed the space. Then only the first caller waits for them.
    if (context_.setup.has_own_members && !gossip_.contact().links()) deadline = left_of_first_wait(deadline);
    add_with_deadline(synced_, deadline, node_errc::timed_out, std::move(handler));
}

space_waits::nanoseconds space_waits::left_of_first_wait(nanoseconds length) {
    if (!first_wait_for_sync_) first_wait_for_sync_ = context_.now();
    return std::max(length - (context_.now() - *first_wait_for_sync_), nanoseconds(0));
}

void space_waits::for_data(nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(context_.threads());
    if (context_.ended() || gossip_.synced()) return answer(std::move(handler), context_.ended());
    look_for_data(left_of_first_wait(deadline), context_.now(), std::move(handler));
}

/// A large state takes minutes. Without a link, nothing is on its way.
void space_waits::look_for_data(nanoseconds pause, instant since, done_handler handler) {
    using namespace std::chrono_literals;
    auto look = [this, since, handler = std::move(handler)](error_code ec) mutable {
        if (ec != node_errc::timed_out) return std::move(handler)(ec);
        if (is_catching_up() && context_.now() - since < 600s) return look_for_data(100ms, since, std::move(handler));
        has_waited_in_vain_ = true;
        bool const is_late = context_.now() - since >= (gossip_.contact().links() ? 600s : 10s);
        if (is_late || !gossip_.lacks_first_state()) return std::move(handler)(lack_of_data());
        look_for_data(1s, since, std::move(handler));
    };
    add_with_deadline(synced_, pause, node_errc::timed_out, std::move(look));
}

/// Once a caller has given up, later ones do not wait again, so a node that has served goes on serving.
bool space_waits::is_catching_up() const {
    if (has_waited_in_vain_ || !gossip_.has_machine() || !gossip_.contact().links()) return false;
    auto const pulled = gossip_.machine().pulled_bytes();
    if (std::exchange(pulled_, pulled) != pulled || context_.state.is(rows_stage::joining)) pulled_at_ = context_.now();
    return pulled_at_ &&
           std::chrono::floor<std::chrono::milliseconds>(context_.now() - *pulled_at_) < context_.setup.sync_deadline;
}

bool space_waits::awaits_first_contact() const {
    if (gossip_.synced() || has_waited_in_vain_ || context_.ended()) return false;
    auto const since = first_wait_for_sync_ ? first_wait_for_sync_ : started_at_;
    if (!since || gossip_.lacks_first_state() || is_catching_up()) return true;
    return std::chrono::floor<std::chrono::milliseconds>(context_.now() - *since) < context_.setup.sync_deadline;
}

space_waits::error_code space_waits::lack_of_data() const {
    if (!gossip_.lacks_first_state()) return {};
    return reworded(node_errc::timed_out, "this node has not yet received the data of the space '" +
                                              printable(context_.setup.name) +
                                              "'; try again later. If the nodes that have it are gone for good, "
                                              "remove them with `dunlin remove`");
}

void space_waits::for_room(done_handler handler) {
    thread_check::scope inside(context_.threads());
    bool const is_ending = context_.state.is(run_stage::draining) || context_.state.is(run_stage::leaving);
    auto why = is_ending ? context_.stop_reason.code() : context_.ended();
    if (why) return answer(std::move(handler), why);
    if (!turns_.overloaded()) {
        turns_.promise_room();
        return answer(std::move(handler), {});
    }
    for_room_.push_back(wait{keep(std::move(handler)), dot(), 0, nullptr});
    ask_for_room();
}

void space_waits::for_start(done_handler handler) {
    thread_check::scope inside(context_.threads());
    auto why = context_.ended();
    if (why || context_.state.is(start_stage::done)) return answer(std::move(handler), why);
    for_start_.push_back(wait{std::make_shared<done_handler>(std::move(handler)), dot(), 0, nullptr});
}

void space_waits::for_entries(std::function<bool()> has_them, nanoseconds deadline, done_handler handler) {
    thread_check::scope inside(context_.threads());
    if (auto why = context_.ended()) return answer(std::move(handler), why);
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
        slot.assign([this, alive = context_.life(), weak = std::weak_ptr(one)](auto type) {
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

space_waits::wait& space_waits::add_with_deadline(std::vector<wait>& to, nanoseconds deadline, error_code late,
                                                  done_handler handler) {
    auto& w = to.emplace_back(wait{keep(std::move(handler)), dot(), 0, context_.make_timer()});
    w.deadline->expires_after(deadline, [&to, late = owned_error(late), weak = std::weak_ptr(w.handler)] {
        auto one = weak.lock();
        auto ec = late;
        if (take(to, weak)) std::move (*one)(ec);
    });
    return w;
}

std::size_t space_waits::needed(std::size_t copies) const {
    if (copies != receipt::second_machine) return copies;
    auto const& cluster = context_.cluster;
    return std::min<std::size_t>(cluster.is_known ? cluster.replicated_copies : 2, context_.setup.copies_max);
}

/// Counts only copies that are on a disk, not those in the memory of nodes without a file.
std::size_t space_waits::copies_of(dot change) const {
    auto& writer = context_.table.id(change.slot());
    bool const is_here = file_.exists() && log_.is_saved(change);
    if (!gossip_.has_machine()) return is_here;
    auto const& cluster = context_.cluster;
    if (cluster.disks.empty() && cluster.proven.empty())
        return gossip_.machine().copies(writer, change.number()) + is_here;
    auto holders = gossip_.machine().holders(writer, change.number());
    std::erase_if(holders, [&](node_id const& n) { return !cluster.disks.empty() && !cluster.disks.contains(n); });
    if (is_here) holders.push_back(context_.setup.node);
    auto const is_proven = [&](node_id const& n) { return cluster.proven.contains(n); };
    if (!cluster.proven.empty() && std::ranges::none_of(holders, is_proven)) return !holders.empty();
    return cluster.disks_of(holders);
}

void space_waits::entries_saved() {
    while (!saved_.empty() && log_.durable().covers(saved_.front().change)) {
        auto handler = std::move(*saved_.front().handler);
        saved_.pop_front();
        std::move(handler)(error_code()); // if it stops the space, saved_ is empty afterwards
    }
    check_room();
}

void space_waits::copies_changed() {
    check_entries();
    std::erase_if(copied_, [&](wait& w) {
        // Peers can be faster than our own disk, but the change must also survive a crash of this node.
        if (!log_.is_saved(w.change) || (w.copies && copies_of(w.change) < needed(w.copies))) return false;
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

void space_waits::started() {
    started_at_ = context_.now();
    fail(for_start_, {});
}

void space_waits::check_room() {
    if (for_room_.empty()) return;
    if (turns_.overloaded()) return ask_for_room();
    turns_.promise_room();
    fail(for_room_, {});
}

/// The store does not report when its queue has room again, and the queued writes may all belong to other spaces. But
/// when all that is queued now is on disk, there may be room.
void space_waits::ask_for_room() {
    // If the whole file has failed, entries_saved() checks for room after the file is reopened.
    if (is_room_asked_ || file_.error()) return;
    is_room_asked_ = true;
    file_.after_queued_writes([this](write_result const& r) {
        is_room_asked_ = false;
        if (!r.error || !file_.is_failure(r.error)) check_room();
    });
}

void space_waits::draining() { fail(for_room_, context_.stop_reason); }

void space_waits::fail_saving(error_code ec) {
    fail(saved_, ec);
    fail(copied_, ec);
    copies_timer_.reset();
    copies_watched_until_ = instant::max();
}
void space_waits::fail_all(error_code ec) {
    fail_saving(ec);
    fail(synced_, ec);
    fail(for_entries_, ec);
    fail(for_room_, ec);
    fail(for_start_, ec);
}

} // namespace dunlin
