// The space's part in joining a peer's state (state_intake.hpp). It chooses where the received rows are stored, and
// switches to the new state when all rows are joined.
#include "../schema/schema.hpp"
#include "space_body.hpp"

namespace dunlin {

std::uint32_t space_body::place_of_state(bool in_place) {
    if (!store_) return 0;
    return in_place ? store_space_ : store_->intern(name_kind::space, stored_space::staging_prefix + setup_.name);
}

void space_body::piece_is_written(bool ok) {
    gossip_->state_staged(ok, now(), gossip_.out());
    gossip_.act();
}

void space_body::hidden_rows_are_gone() {
    row_.save();
    rows_.moved();
    make_room();
    take_in_again();
}

void space_body::finish_state() {
    seal();
    intake_.finish(!rebuilding());
}

/// Reports the cold objects that the received state has changed to the watches of their types.
static void note_rows(incoming_state const& s, type_registry const& types, object_cache const& objects,
                      watch_notifier& watches) {
    for (auto& [name, keys] : s.changed) {
        auto& type = *types.find(name);
        for (auto& [key, change] : keys) {
            if (objects.find(type, key)) continue;
            watches.note(type, change, true);
        }
    }
}

/// Joins the received state with the objects that are in memory. Returns the objects that may have changed.
std::vector<object*> space_body::join_residents(incoming_state const& s) {
    object_joiner joined(heads_, s.heads, self_);
    turn_.begin_applying();
    std::vector<object*> changed;
    for (auto o : objects_.all()) {
        type_and_key name{o->type, o->key};
        auto it = s.objects.find(name);
        auto other = it == s.objects.end() ? nullptr : codec_.read(*o->type, o->key, it->second);
        bool is_known = !cold_.is_unknown(name);
        if (!is_known && !cold_.replace(name, joined.reach())) continue;
        bool watched = o->watches || o->type->watches;
        auto before = watched ? codec_.encode_for_peers(*o) : std::string();
        joined.join(*o, other.get(), is_known);
        if (!watched || codec_.encode_for_peers(*o) != before) changed.push_back(o);
        if (store_) {
            mark_unsaved(*o, log_.next_position());
            saver_.save(*o);
        }
    }
    if (!store_)
        for (auto& [name, state] : s.objects) {
            if (find(*name.type, name.key)) continue;
            auto other = codec_.read(*name.type, name.key, state);
            if (!other) continue; // cannot happen: the state was checked when it was received
            auto& o = objects_.make(*name.type, name.key);
            joined.join(o, other.get());
            changed.push_back(&o);
        }
    turn_.end_applying();
    return changed;
}

/// Ends a join in one step: joins the objects that are in memory, and raises the version vector and the heads to those
/// of the received state.
void space_body::switch_to(incoming_state const& s) {
    seal();
    auto changed = join_residents(s);
    auto residents = objects_.all();
    for (std::uint32_t slot = 0; slot < s.heads.size(); ++slot) {
        if (s.heads[slot].number <= heads_[slot].number || heads_.is_closed(slot)) continue;
        log_.raise_last_dropped(slot, s.heads[slot].number);
        heads_.adopt(slot, s.heads[slot]);
        stamps_.see(s.heads[slot].stamp);
        unnamed_.add(slot);
    }
    close_runs(s.heads.closed());
    if (intake_.progress().replaces_rows()) post([this] { fold_log(); });
    intake_.rows_fit();
    joined_position_ = log_.next_position();
    if (s.in_place) expiry_sweeper_.row_ends(s.first_end_ms);
    if (store_) row_.save(true);
    schema_.learn_all(*schema_.get());
    for (auto o : residents) {
        if (o->type->may_end) deadlines_changed(*o);
    }
    for (auto o : changed) note_change(*o, ~std::uint64_t(0) >> 1, true, dot());
    note_rows(s, types_, objects_, watches_);
    for (auto o : residents)
        if (o->type->holds_rights) rights_.changed_by_peer(*o, true);
    notify_watches();
    waits_.check_entries();
    closer_.apply();
    if (on_entry) on_entry(true);
}

/// The notes for the watches are lost with the incoming state, and a later join finds these rows unchanged.
void space_body::join_is_interrupted() {
    for (auto& [name, type] : types_) watches_.note_without_key(*type, true);
}

void space_body::joined_in_part(std::string const& why) {
    join_is_interrupted();
    setup_.alarm("a state of space " + setup_.name + " was joined in part: " + why +
                 "; what is not in memory waits for a peer's");
}

void space_body::state_finished(bool ok) {
    post([this, ok] {
        gossip_->state_finished(ok, now(), gossip_.out());
        // If some objects are still unreadable, or the rows still do not match the version vector, ask for another
        // state.
        if (cold_.has_unknown() || rows_mislead()) gossip_->want_state();
        gossip_.act();
    });
}

/// Resumes the calls that waited for the end of a join. Also called when the file was read again.
void space_body::join_has_ended() {
    auto waiting = std::exchange(after_joining_, {});
    for (auto& w : waiting) w();
    expiry_sweeper_.rows_changed();
    indexes_.outdated();
    notify_watches();
    rows_.moved();
    gossip_.schedule();
}

/// Called when the file has lost entries that the heads include. The stored objects may lack these entries too.
void space_body::rows_fell_behind() {
    setup_.alarm("the file has lost entries of space " + setup_.name + ": its objects wait for a peer's state");
    intake_.progress().rows_lost(heads_);
    row_.save();
}

void space_body::nobody_else() {
    if (stopped_ || rebuilding() || !intake_.progress().is(join_progress::stage::behind)) return;
    setup_.alarm("no other member has what the file has lost of space " + setup_.name +
                 ": it goes on with what there is");
    intake_.progress().end();
    cold_.set_known({schema_.get()->type, space_schema::key});
    cold_.set_known({types_.find(leases::type_name), leases::key});
    row_.save();
    expiry_sweeper_.rows_changed();
    indexes_.outdated();
    indexes_.notify();
    fold_log();
}

/// Begins a checkpoint, so that the checkpoint row rises above the log rows written so far. The next start then does
/// not replay these rows. So if one of them is damaged or missing, that start does not report the loss again.
void space_body::fold_log() { setup_.on_long_log ? setup_.on_long_log() : checkpoint(); }

} // namespace dunlin
