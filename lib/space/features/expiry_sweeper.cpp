#include "expiry_sweeper.hpp"
#include "../../../crdt/type/table.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../../net/wire/entry.hpp"
#include "../core/object/hash_order.hpp"
#include "../core/schema/schema.hpp"

namespace dunlin {

using namespace std::chrono_literals;

namespace {
constexpr std::size_t visits_max = 256, elements_max = 1024;
constexpr std::int64_t takeover_ms = 10'000, contact_settles_ms = 5'000;
constexpr std::size_t ranks_max = 1'000, ranks_a_second = 16;
constexpr std::int64_t day_ms = 86'400'000;
constexpr auto sleeps_at_most = 60s;
constexpr std::int64_t busy_ms = 100;
constexpr std::int64_t clock_step_ms = 1'000; // a wall clock that loses more between two steps was set back
} // namespace

expiry_sweeper::expiry_sweeper(space_parts const& parts, leases& leases, indexes& indexes)
    : context_(parts.context), file_(parts.file), types_(parts.types.registry), gossip_(parts.gossip),
      objects_(parts.objects), turns_(parts.turns), leases_(leases), indexes_(indexes), contacts_(gossip_.contact()),
      time_(*context_.setup.clock), table_(context_.table), thresholds_(context_.setup.thresholds),
      timer_(context_.make_timer()), clock_offset_ms_(clock_offset_ms()) {}
expiry_sweeper::~expiry_sweeper() = default;

std::int64_t expiry_sweeper::now_ms() const { return time_.wall_now().count(); }

void expiry_sweeper::set_due(object& o, one& x, std::int64_t at_ms) {
    if (at_ms == x.due_ms) return;
    if (x.due_ms != never_ms) due_.erase({x.due_ms, std::uint64_t(o.hash), &o});
    x.due_ms = at_ms;
    if (at_ms == never_ms) return void(all_.erase(&o));
    due_.emplace(at_ms, std::uint64_t(o.hash), &o);
    wake_at(at_ms);
}

void expiry_sweeper::object_leaving(object& o) {
    auto it = all_.find(&o);
    if (it == all_.end()) return;
    auto x = it->second;
    due_.erase({x.due_ms, std::uint64_t(o.hash), &o});
    all_.erase(it);
    if (watched_.contains(o.type()) && !x.expired) plan_sweep(report_since(o, x.scanned_ms, false).next_ms);
}

void expiry_sweeper::deadlines_changed(object& o) {
    changed(o);
    if (!leases_.is(o)) return;
    auto news = leases_.changed();
    if (news.ended_ms != never_ms || news.came_back) leases_changed(news.ended_ms);
    report_leases();
}

void expiry_sweeper::review_leases() {
    deadlines_changed(leases_.holder());
    end_step();
}

/// Tells the observer that the object, or something in it, has expired or has come back. end_step() must follow.
void expiry_sweeper::report(object& o) {
    if (leases_.is(o)) report_leases();
    context_.observer().object_changed(o, {change_cause::time});
}

/// What a run has announced disappears and comes back with its lease, without a change of the objects. An index cannot
/// know which cold objects are concerned, so it is built again.
void expiry_sweeper::report_leases() {
    auto runs = leases_.take_changed_runs();
    if (runs.empty()) return;
    for (auto& [name, type] : types_) {
        if (!type->may_end_below || !has_presence(*type->ops)) continue;
        if (file_.exists()) indexes_.outdated(*type);
        runs_changed(*type, runs);
        for (auto o : type->by_hash->all())
            if ((o->watches() || type->watches || type->indexes) && has_writes_of(*o, runs)) report(*o);
    }
}

/// Seals the erases that the sweeper has just made into one entry, and lets the program see what it has reported.
void expiry_sweeper::end_step() {
    turns_.try_seal();
    context_.observer().changes_ended();
}

/// Schedules the next check of an object whose deadlines may have changed.
void expiry_sweeper::changed(object& o) {
    if (stopped_) return;
    auto deadline = o.fields().deadline_ms(o.value());
    auto it = all_.find(&o);
    if (it == all_.end() && deadline == never_ms && !o.type()->may_end_below) return;
    auto now = now_ms();
    if (it == all_.end()) {
        it = all_.emplace(&o, one()).first;
        it->second.scanned_ms = now;
        it->second.expired = deadline <= now;
    }
    auto& x = it->second;
    x.scanned_ms = std::min(x.scanned_ms, now); // in case the clock was set back
    if (deadline > now) x.expired = false;
    if (o.type()->may_end_below) x.scan_ms = std::min(x.scan_ms, std::max(now, x.scanned_ms + x.pause_ms));
    set_due(o, x, std::min(std::max(deadline, now), x.scan_ms));
}

/// Checks all elements that depend on leases. Called when a lease has ended early, at `ended_ms`, or when a run whose
/// lease had ended came back.
void expiry_sweeper::leases_changed(std::int64_t ended_ms) {
    std::vector<object*> all;
    for (auto& [o, x] : all_)
        if (o->type()->may_end_below) all.push_back(o);
    std::sort(all.begin(), all.end(),
              [](object* a, object* b) { return a->hash != b->hash ? a->hash < b->hash : a->key < b->key; });
    auto now = now_ms();
    for (auto o : all) {
        auto& x = all_.find(o)->second;
        // Move the time of the last scan back, so that the next scan reports the elements that expired at ended_ms.
        x.scanned_ms = std::min(x.scanned_ms, ended_ms - 1);
        x.scan_ms = now;
        set_due(*o, x, std::min(x.due_ms, now));
    }
}

void expiry_sweeper::contact_changed() {
    contact_ = time_.steady_now();
    note_contact();
}

/// Sets deaf_ to the present time if this node has no contact with its peers. Called before erasing, and when a link
/// changes.
void expiry_sweeper::note_contact() {
    if (!contacts_.hears_somebody()) deaf_ = time_.steady_now();
}

/// The first search of the file for expired objects begins at once. If it finds no deadlines, no timer is
/// set.
void expiry_sweeper::started() {
    contact_changed();
    started_ = true;
    if (objects_.cold().replayed.size() || objects_.cold().received.size()) cold_ms_ = now_ms();
    begin_pass();
}

void expiry_sweeper::stopped() {
    stopped_ = true;
    timer_->cancel();
    all_.clear();
    due_.clear();
}

/// Makes step() run at the wall time `at_ms` or earlier. The timer runs for a minute at most, because somebody may
/// change the wall clock meanwhile.
void expiry_sweeper::wake_at(std::int64_t at_ms) {
    auto steady = time_.steady_now();
    auto in = std::clamp<std::int64_t>(at_ms - now_ms(), 1, std::chrono::milliseconds(sleeps_at_most).count());
    auto at = steady + std::chrono::milliseconds(in);
    if (stopped_ || at >= timer_at_) return;
    timer_at_ = at;
    timer_->expires_after(at - steady, [this] {
        timer_at_ = std::chrono::nanoseconds::max();
        if (!stopped_) step();
    });
}

std::int64_t expiry_sweeper::clock_offset_ms() const {
    return now_ms() - std::chrono::duration_cast<std::chrono::milliseconds>(time_.steady_now()).count();
}

/// If the wall clock was set back, deadlines that have passed lie ahead again, and must be reported again.
void expiry_sweeper::look_at_clock() {
    auto before = std::exchange(clock_offset_ms_, clock_offset_ms());
    if (clock_offset_ms_ >= before - clock_step_ms) return;
    for (auto& [at, hash, o] : std::set(due_)) changed(*o);
    for (auto& [type, w] : watched_) w.since_ms = std::min(w.since_ms, now_ms());
    rows_replaced();
    rare_path<"expiry: the clock was set back">();
    // Objects and elements that had expired may exist again.
    report_leases();
    for (auto& [name, type] : types_) {
        if (!type->may_end) continue;
        indexes_.outdated(*type);
        context_.observer().type_changed(*type, false);
        for (auto o : type->by_hash->all())
            if (o->watches()) report(*o);
    }
    context_.observer().changes_ended();
}

void expiry_sweeper::step() {
    auto now = now_ms();
    // A space that sleeps is not woken by a step that only looks at the clock.
    if (sweep_ms_ <= now || (!due_.empty() && std::get<0>(*due_.begin()) <= now)) gossip_.check_suspension();
    note_contact();
    look_at_clock();
    std::size_t visited = 0;
    bool is_busy = false;
    try {
        while (!due_.empty() && std::get<0>(*due_.begin()) <= now && visited < visits_max) {
            if ((is_busy = !turns_.may_housekeep())) break;
            ++visited;
            visit(*std::get<2>(*due_.begin()), now);
        }
    } catch (boost::system::system_error const&) {
        is_busy = true; // sealing a turn has overloaded the space, so this object is as it was
    }
    // Seal in any case, so that no change of the program shares a turn with the sweep of its object.
    if (std::exchange(has_notes_, false) || visited) end_step();
    if (is_busy) return wake_at(now + busy_ms);
    if (stopped_) return;
    if (sweep_ms_ <= now && !sweeping_) begin_pass();
    if (!due_.empty()) wake_at(std::get<0>(*due_.begin()));
    if (sweep_ms_ != never_ms && !sweeping_) wake_at(sweep_ms_);
}

/// Checks an object now that was loaded because it may have expired. It may be evicted soon.
void expiry_sweeper::look_at(object& o) {
    auto it = all_.find(&o);
    if (stopped_ || it == all_.end() || it->second.due_ms > now_ms() || !turns_.may_housekeep()) return;
    gossip_.check_suspension();
    note_contact();
    try {
        visit(o, now_ms());
        end_step();
    } catch (boost::system::system_error const&) {} // the space is overloaded; the object stays due for a later check
}

/// Checks one object and its elements, and erases what may be erased now. Then schedules the object's next check for a
/// time after `now`, if it needs one.
void expiry_sweeper::visit(object& o, std::int64_t now) {
    if (o.in_turn) turns_.seal();
    auto it = all_.find(&o);
    // The turn that just ended may have created the object again, without a deadline. Then nothing is left to check.
    if (it == all_.end()) return;
    auto& x = it->second;
    deadline_setters set_by;
    auto deadline = o.fields().deadline_ms(o.value(), &set_by);
    if (deadline > now) {
        if (x.scan_ms <= now) scan(o, x, now);
        return set_due(o, x, std::min(deadline, x.scan_ms));
    }
    if (!std::exchange(x.expired, true)) report(o);
    auto goes = goes_at(o, deadline, set_by, false, now);
    // Try to erase the object if its time has come, and schedule another check in any case. If the erase succeeds,
    // sealing the turn removes the object from due_, so that check never runs.
    if (goes <= now) goes = take_away(o) ? now + 1'000 : now + 60'000;
    set_due(o, x, goes);
}

bool expiry_sweeper::take_away(object& o) {
    if (!o.fields().may_erase(o.value()) || has_too_many_writers(o.fields(), o.value())) return false;
    // The erase throws if the object has texts or lists, and some node runs a release that cannot read them.
    try {
        rare_path<"expiry: an object is erased">();
        o.type()->is_transactional ? turns_.erase_later(o) : turns_.erase(o);
    } catch (boost::system::system_error const&) { return false; }
    return true;
}

void expiry_sweeper::scan(object& o, one& x, std::int64_t now) {
    auto goes = [&](std::int64_t deadline, deadline_setters const& by, bool by_lease) {
        return goes_at(o, deadline, by, by_lease, now);
    };
    expiry_walk e{x.scanned_ms, now, goes, elements_max};
    o.fields().end(o.value(), e);
    o.is_swept = rare_path<"expiry: elements are erased">(e.erased != 0);
    x.scanned_ms = now;
    x.pause_ms = std::max<std::int64_t>(1'000, std::int64_t(e.looked / 50));
    x.scan_ms = e.next_ms == never_ms     ? never_ms
                : e.erased == e.erase_max ? now + 1
                                          : std::max(e.next_ms, now + x.pause_ms);
    if (e.expired) report(o);
}

/// Of the writers that have set this deadline, the one with the smallest id: every node picks the same one.
writer_id const& expiry_sweeper::whose(deadline_setters const& set_by) const {
    auto least = set_by.front().slot();
    for (auto d : set_by)
        if (table_.id(d.slot()) < table_.id(least)) least = d.slot();
    return table_.id(least);
}

/// The earliest time at which any node may erase an expired object or element. By then the clocks of all nodes have
/// passed the deadline. This node must also have heard from all members since, because each may have extended the
/// deadline. If it cannot reach all of them, it waits for an hour of unbroken contact with at least one peer. An
/// element that ended with the lease of a run is not erased before all members are reached: if the run still exists,
/// nobody would announce the element again.
std::int64_t expiry_sweeper::free_at(object const& o, std::int64_t deadline, bool by_lease, std::int64_t now) const {
    // An expired lease is kept for a day longer, because it must outlast the elements that depend on it.
    auto first = later(deadline, grace_ms + (leases_.is(o) ? day_ms : 0));
    auto steady = time_.steady_now();
    auto ago = [&](std::chrono::nanoseconds since) {
        return now - std::chrono::duration_cast<std::chrono::milliseconds>(steady - since).count();
    };
    auto wait = now + contact_settles_ms;
    if (contacts_.reaches_members()) return std::max<std::int64_t>(first, ago(contact_) + contact_settles_ms);
    if ((by_lease && contacts_.has_members()) || !contacts_.hears_somebody()) return std::max(first, wait);
    auto at = std::max<std::int64_t>(ago(deaf_), first) + thresholds_.sweep_patience_ms;
    // If no other member has a file, a single link is enough for reaches_members(), and it may come before `at`. So
    // check again soon.
    return at > now && !contacts_.has_members() ? std::max(first, wait) : at;
}

std::int64_t expiry_sweeper::goes_at(object const& o, std::int64_t deadline, deadline_setters const& set_by,
                                     bool by_lease, std::int64_t now) const {
    // A run that is silent only for this node keeps its elements.
    for (auto d : set_by)
        if (by_lease) deadline = std::max(deadline, leases_.written(d.slot()));
    auto const awake =
        std::chrono::duration_cast<std::chrono::milliseconds>(time_.steady_now() - gossip_.awake_since());
    auto const settled = now - awake.count() + contact_settles_ms;
    auto at = free_at(o, deadline, by_lease, now);
    auto& who = whose(set_by).node;
    auto& us = context_.writer().node;
    if (who == us) return std::max<std::int64_t>(at, settled);
    // `who` has set the deadline and should erase. In case it does not, each other node erases after its own delay,
    // given by `rank`. The rank depends only on the two node ids, so the same node takes over all objects whose
    // deadline `who` has set.
    encoder names;
    names.raw(view_of(us));
    names.raw(view_of(who));
    auto ranks = std::clamp<std::size_t>(contacts_.members(), 1, ranks_max) * ranks_a_second;
    auto rank = std::int64_t(hash_bytes(names.view()) % ranks);
    auto first = takeover_ms + (contacts_.is_linked(who) ? thresholds_.sweep_linked_ms : 0);
    return std::max<std::int64_t>(settled, later(at, first + rank * 1'000 / std::int64_t(ranks_a_second)));
}

} // namespace dunlin
