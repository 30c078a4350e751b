// The space's part in expiry (expiry_sweeper.hpp). It passes changed deadlines to the sweeper, loads objects that have
// expired, and notifies watches.
#include "../../crdt/expiry.hpp"
#include "space_body.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

void space_body::deadlines_changed(object& o) {
    expiry_sweeper_.changed(o);
    if (!leases_.is(o)) return;
    auto changes = leases_.changed();
    if (changes.ended_ms != never_ms || changes.came_back)
        expiry_sweeper_.leases_changed(changes.ended_ms, changes.came_back);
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

void space_body::notify_expired(object& o) { note_change(o, ~std::uint64_t(0) >> 1, false, dot()); }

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
    query.space = readable_space();
    store_->due(query,
                answers_.to([done = std::move(done)](boost::system::error_code ec, std::vector<due_item> const& page) {
                    done(ec ? nullptr : &page);
                }));
}

/// Loads an object that has expired according to its row. The row may be out of date, so the object is checked in
/// memory.
void space_body::load_due(due_item const& item, std::function<void()> done) {
    auto name = store_->name(name_kind::type, item.type);
    auto type = name.empty() ? nullptr : &types_.named(name);
    bool ours =
        type && !find(*type, item.key) && object_hash(name, item.key) == (std::uint64_t(item.at.h) >> 2 & hash_max);
    if (!ours) return post(std::move(done));
    open(*type, item.key,
         while_running([this, ends_ms = item.at.ends_ms, done = std::move(done)](boost::system::error_code, object* o) {
             if (o) {
                 // Check for expiry now, because the object may be evicted after unpin().
                 expiry_sweeper_.look_at(*o);
                 if (expiry_sweeper::first_deadline_ms(*o) != ends_ms && !o->dirty)
                     mark_unsaved(*o, log_.next_position());
                 unpin(*o);
             }
             done();
         }));
}

/// Returns the cold objects that have pending deltas, if their types can have deadlines.
std::vector<type_and_key> space_body::cold_that_ends() {
    auto all = cold_.with_deltas();
    std::erase_if(all, [](auto& name) { return !name.type->may_end; });
    std::sort(all.begin(), all.end());
    return all;
}

void space_body::load_cold(type_and_key const& name, std::function<void()> done) {
    open(*name.type, name.key, while_running([this, done = std::move(done)](boost::system::error_code, object* o) {
        if (o) {
            expiry_sweeper_.look_at(*o);
            unpin(*o);
        }
        done();
    }));
}

} // namespace dunlin
