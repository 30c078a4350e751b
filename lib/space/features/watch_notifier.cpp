#include "watch_notifier.hpp"

namespace dunlin {

boost::intrusive_ptr<watch_group> watch_notifier::add(object_watch& w, object* o, object_type* t) {
    thread_check::scope inside(context_.threads());
    if (o) objects_.pin(*o);
    auto& group = o ? o->extras().watches : t->watches;
    if (!group && !o) sweeper_.watch_begins(*t);
    if (!group) group = new watch_group(context_.setup.executor, context_.setup.thresholds);
    group->add(w);
    if (w.reports_when() == object_watch::when::saved && !group->with_saved.is_linked()) until_saved_.push_back(*group);
    return group;
}

void watch_notifier::remove(object_watch& w, object* o, object_type* t) {
    thread_check::scope inside(context_.threads());
    auto& group = o ? o->extras().watches : t->watches;
    group->remove(w);
    if (group->empty()) {
        group->with_saved.unlink(); // a posted function may free the group later, on another thread
        group.reset();
    }
    if (!group && !o) sweeper_.watch_ends(*t);
    if (!o) return;
    o->tidy();
    objects_.unpin(*o);
}

/// A change that no entry has made counts as saved.
void watch_notifier::note(watch_group* group, change_record const& c) {
    if (!group) return;
    bool const is_saved = !c.last || log_.is_saved(c.last);
    if (!is_saved && group->with_saved.is_linked()) log_.hurry();
    if (group->note(c, is_saved)) noted_.emplace_back(group);
}

void watch_notifier::note(object& o, object_change const& change) {
    bool const is_ephemeral = change.cause == change_cause::ephemeral;
    change_record c{o.key, change.members, !o.shows(), change.remote, change.at, is_ephemeral};
    note(o.watches(), c);
    note(o.type()->watches.get(), c);
}

void watch_notifier::cold_object_changed(object_type& type, std::string_view key, object_change const& change) {
    if (!type.watches) return;
    bool const is_ephemeral = change.cause == change_cause::ephemeral;
    change_record c{std::string(key), change.members, false, change.remote, change.at, is_ephemeral};
    is_ephemeral ? note_cold_ephemeral(type, std::move(c)) : note_cold_entry(type, std::move(c));
}

/// If the load fails, the watches are told that any object may have been erased.
void watch_notifier::note_cold_entry(object_type& type, change_record c) {
    auto key = c.key;
    objects_.visit(type, key, [this, &type, c = std::move(c)](object* o, bool has_failed) mutable {
        if (o) c.erased = !o->shows();
        note(type.watches.get(), c);
        if (!has_failed) return;
        type_changed(type, true);
        sweeper_.rows_replaced(); // it has not seen the object's new deadline either
    });
}

/// One load serves all values that arrive meanwhile.
void watch_notifier::note_cold_ephemeral(object_type& type, change_record c) {
    constexpr std::size_t loads_max = 1024;
    type_and_key name{&type, c.key};
    if (auto it = loads_.find(name); it != loads_.end()) return void(it->second |= c.members);
    if (context_.state.is_rebuilding() || loads_.size() >= loads_max) return note(type.watches.get(), c);
    loads_.emplace(name, c.members);
    auto opened = [this, name, c = std::move(c)](boost::system::error_code, object* o) mutable {
        c.members = loads_.extract(name).mapped();
        c.erased = o && !o->shows();
        note(name.type->watches.get(), c);
        if (o) objects_.unpin(*o);
        context_.observer().changes_ended();
    };
    objects_.open(type, name.key, context_.while_running(std::move(opened)));
}

void watch_notifier::type_changed(object_type& type, bool erased) {
    note(type.watches.get(), {{}, struct_ops::all_members, erased, true, dot()});
}

void watch_notifier::state_joined(std::map<std::string, changes_by_key> const& changed) {
    for (auto& [name, keys] : changed) {
        auto& type = *types_.find(name);
        for (auto& [key, change] : keys)
            if (!objects_.find(type, key)) note(type.watches.get(), change);
    }
}

void watch_notifier::entries_saved() {
    if (context_.is_stopped()) return;
    for (auto& group : until_saved_) group.saved(log_.durable());
}

void watch_notifier::stopped() {
    for (auto o : objects_.cache().all())
        if (o->watches()) o->watches()->stop();
    for (auto& [name, type] : types_)
        if (type->watches) type->watches->stop();
}

} // namespace dunlin
