// The space's part in expiry (expiry_sweeper.hpp). It passes changed deadlines to the sweeper, loads objects that have
// expired, and notifies watches.
#include "../../crdt/expiry.hpp"
#include "../object/hash_order.hpp"
#include "../schema/schema.hpp"
#include "space_body.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

void space_body::deadlines_changed(object& o) {
    expiry_sweeper_.changed(o);
    if (!leases_.is(o)) return;
    auto changes = leases_.changed();
    if (changes.ended_ms != never_ms || changes.came_back) expiry_sweeper_.leases_changed(changes.ended_ms);
    notify_of_leases();
}

/// What a run has announced disappears and comes back with its lease, without a change of the objects. This tells the
/// watches and indexes. An index cannot know which cold objects are concerned, so it is built again.
void space_body::notify_of_leases() {
    auto runs = leases_.take_changed_runs();
    if (runs.empty()) return;
    for (auto& [name, type] : types_) {
        if (!type->may_end_below || !has_presence(*type->ops)) continue;
        if (store_) indexes_.outdated(*type);
        expiry_sweeper_.runs_changed(*type, runs);
        for (auto o : type->by_hash->all())
            if ((o->watches || type->watches || type->indexes) && expiry_sweeper::has_writes_of(*o, runs))
                note_change(*o, ~std::uint64_t(0) >> 1, false, dot());
    }
}

/// Objects and elements that had expired may exist again.
void space_body::clock_went_back() {
    notify_of_leases();
    for (auto& [name, type] : types_) {
        if (!type->may_end) continue;
        indexes_.outdated(*type);
        watches_.note_without_key(*type, false);
        for (auto o : type->by_hash->all())
            if (o->watches) note_change(*o, ~std::uint64_t(0) >> 1, false, dot());
    }
    notify_watches();
}

std::int64_t space_body::lease_ms(std::uint32_t writer, std::uint64_t stamp) const { return leases_.of(writer, stamp); }

void space_body::look_whether_awake() {
    using namespace std::chrono_literals;
    auto missed = contact_.missed(now(), setup_.clock->wall_now());
    if (missed < 5s) return;
    if (missed >= 20s && setup_.renew_links) {
        contact_.distrust(ephemerals_.table().links());
        setup_.renew_links();
    }
    expiry_sweeper_.contact_changed();
}

void space_body::notify_expired(object& o) {
    if (leases_.is(o)) notify_of_leases();
    note_change(o, ~std::uint64_t(0) >> 1, false, dot());
}

/// Called when the node stops. Ends the lease of this run, so that the run no longer counts as present. This is done
/// while the links are still open, so that the peers get the change.
void space_body::leave() {
    if (is_busy() || overloaded() || self_ == writers::none) return;
    seal();
    leases_.end();
    seal();
    ephemerals_.send_all();
}

/// Called after the expiry sweeper or the leases have changed objects. Makes an entry and notifies watches.
void space_body::end_step() {
    if (!turn_.is_atomic()) seal();
    notify_watches();
}

void space_body::find_due(due_query query, std::function<void(std::vector<due_item> const*)> done) {
    if (rebuilding() || intake_.first().hides_rows()) return post([done = std::move(done)] { done(nullptr); });
    query.space = store_space_;
    auto ask = [this, query, done = std::move(done)](auto&&...) {
        store_->due(query, answers_.to([done](boost::system::error_code ec, std::vector<due_item> const& page) {
            done(ec ? nullptr : &page);
        }));
    };
    // The store answers reads before queued writes. A write without effect is answered after those of cold rows.
    bool waits = !query.after.ends_ms && rows_.has_objects() && !store_error_;
    if (waits)
        store_->write(checkpoint_write{0}, answers_.to([ask](write_result const&) { ask(); }));
    else
        ask();
}

object_type* space_body::type_of_row(due_item const& item) {
    auto name = store_->name(name_kind::type, item.type);
    bool is_sound = !name.empty() && object_hash(name, item.key) == (std::uint64_t(item.at.h) >> 2 & hash_max);
    return is_sound ? &types_.named(name) : nullptr;
}

/// The deadline in a row is only a hint, so the object is checked in memory. The row is written again if its deadline
/// is too late, or has passed without reason.
void space_body::load_due(due_item const& item, std::function<void(bool)> done) {
    auto type = type_of_row(item);
    if (!type) return post([done = std::move(done)] { done(true); });
    look_into(*type, item.key, [this, ends_ms = item.at.ends_ms, done = std::move(done)](object* o, bool has_failed) {
        // Check for expiry now, because the object may be evicted soon.
        if (o) expiry_sweeper_.look_at(*o);
        if (o && !o->dirty && !o->in_turn) {
            auto first = expiry_sweeper::first_deadline_ms(*o);
            if (first < ends_ms || (first > ends_ms && ends_ms <= now_ms())) mark_unsaved(*o, log_.next_position());
        }
        done(!has_failed);
    });
}

/// Returns the cold objects that have pending deltas, if their types can have deadlines.
std::vector<type_and_key> space_body::cold_that_ends() {
    auto all = cold_.with_deltas();
    std::erase_if(all, [](auto& name) { return !name.type->may_end; });
    std::sort(all.begin(), all.end());
    return all;
}

void space_body::load_cold(type_and_key const& name, std::function<void(bool)> done) {
    look_into(*name.type, name.key, [this, done = std::move(done)](object* o, bool has_failed) {
        if (o) expiry_sweeper_.look_at(*o);
        done(!has_failed);
    });
}

} // namespace dunlin
