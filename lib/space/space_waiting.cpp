// The space's part in waiting: it implements the calls that space_waits.hpp makes, and adds and removes watches.
#include "../../net/explain.hpp"
#include "space_body.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

boost::system::error_code space_body::memory_full() const {
    return explained(node_errc::memory_full, setup_.memory_setting);
}

boost::system::error_code space_body::unsaved() const {
    return store_error_ ? explained(node_errc::unsaved, setup_.file) : boost::system::error_code();
}

/// Counts only copies that are on a disk, not those in the memory of nodes without a file.
std::size_t space_body::copies_of(dot d) const {
    std::size_t others = gossip_ ? gossip_->copies(table_.id(d.slot()), d.number()) : 0;
    return others + (store_ && is_saved(d) ? 1 : 0);
}

/// The store does not report when its queue has room again, and the queued writes may all belong to other spaces. So
/// this queues a write without effect. When it is answered, all earlier writes are on disk, and there may be room.
void space_body::ask_for_room() {
    if (room_asked_ || store_error_) return;
    room_asked_ = true;
    store_->write(checkpoint_write{0}, answers_.to([this](write_result const& r) {
        room_asked_ = false;
        // If the whole file has failed, the space checks for room again after the file is reopened.
        if (r.error && lost(r.error)) return;
        waits_.check_room();
    }));
}

boost::intrusive_ptr<watch_group> space_body::add_watch(object_watch& w, object* o, object_type* t) {
    thread_check::scope inside(threads());
    if (o) pin(*o);
    auto& group = o ? o->watches : t->watches;
    if (!group && !o) expiry_sweeper_.watch_begins(*t);
    if (!group) group = new watch_group(setup_.executor, setup_.thresholds);
    group->add(w);
    if (w.reports_when() == object_watch::when::saved) watches_.add(*group);
    return group;
}

void space_body::remove_watch(object_watch& w, object* o, object_type* t) {
    thread_check::scope inside(threads());
    auto& group = o ? o->watches : t->watches;
    group->remove(w);
    if (group->empty()) {
        group->with_saved.unlink(); // a posted function may free the group later, on another thread
        group.reset();
    }
    if (!group && !o) expiry_sweeper_.watch_ends(*t);
    if (o) unpin(*o);
}

/// Loads an object, calls f with it, and notifies the watches. Unlike open(), this works when the program holds all
/// memory, because the object can be evicted right away. An unknown object is no failure: a state will replace it.
void space_body::look_into(object_type& type, std::string const& key, std::function<void(object*, bool has_failed)> f) {
    open_handler look = while_running([this, f = std::move(f)](boost::system::error_code ec, object* o) {
        f(o, ec && ec != node_errc::object_unknown);
        if (o) unpin(*o);
        notify_watches();
    });
    if (ended() || rebuilding() || find(type, key)) return open(type, key, std::move(look));
    if (objects_.load({&type, key}, std::move(look))) load(type, key);
}

} // namespace dunlin
