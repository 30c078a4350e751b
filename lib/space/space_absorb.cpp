// How a space takes in an entry of a peer: it checks the whole entry, logs it, joins it, and notifies the watches.
#include "../../crdt/set.hpp"
#include "../../crdt/type/struct.hpp"
#include "../entries/entry_delta.hpp"
#include "../schema/schema.hpp"
#include "space_body.hpp"
#include "space_texts.hpp"

namespace dunlin {

bool space_body::absorb(entry const& e, entry_body const& body) {
    seal();
    if (!heads_.has_room(e, body)) return false;
    if (!checks_.check(e, body, heads_)) {
        setup_.alarm({alarm_kind::entry, "an entry of " + writer_text(e.writer) + " is malformed and was refused"});
        return false;
    }
    auto prior = heads_.of(e.writer).prior();
    auto slot = heads_.advance(e, body);
    if (slot == writers::none) return false;
    unnamed_.add(slot);
    stamps_.see_of_peer(e.stamp);
    auto position = publish(e, prior);
    turn_.begin_applying();
    auto tombstones = join_entry(e, body, position);
    turn_.end_applying();
    tombstones_.note(tombstones);
    closer_.apply_changes();
    notify_watches();
    make_room();
    return true;
}

/// Joins the deltas of an entry into the objects in memory, and keeps the other deltas as pending. `row` is the log row
/// from which the entry is replayed, or 0 for a new entry. Returns the number of new tombstones.
std::size_t space_body::join_entry(entry const& e, entry_body const& body, std::uint64_t position, std::uint64_t row) {
    boost::container::small_vector<std::uint32_t, 8> slots{table_.intern(e.writer)};
    for (auto& w : body.writers) slots.push_back(table_.intern(w));
    dot const at(slots[0], e.number);
    boost::container::small_vector<object*, 8> joined;
    std::size_t tombstones = 0;
    each_object_delta(body.delta, [&](object_delta const& one) {
        auto& type = types_.named(one.type);
        bool unknown = cold_.needs(type, one.key, at);
        if (!row && (decoder(one.delta).u() & 1)) ephemerals_.erased(type, one.key, e.stamp, e.writer);
        auto o = find(type, one.key);
        if (!o && !store_) o = &objects_.make(type, one.key);
        // The log is also replayed after a failed file was reopened. An object in memory then has this entry already.
        if (o && row) return true;
        if (o) {
            // Cancel any eviction of the object, because the state that is queued for saving lacks this delta.
            objects_.stay(*o);
            decoder in(one.delta);
            delta_reader a{in, {slots.data(), slots.size()}, at, e.stamp, self_, &types_.kinds(), &table_, &tombstones};
            a.settled = &common_;
            type.ops->join_delta(o->value(), a);
            o->changed |= type.ops->touched_by(one.delta);
            mark_dirty(*o, position, e, body, one.delta);
            joined.push_back(o);
            if (type.holds_rights) rights_.changed_by_peer(*o, rights::wishes(type, types_.kinds(), one.delta));
            return true;
        }
        if (unknown) return true;
        if (type.may_end) expiry_sweeper_.cold_waits();
        (row ? cold_.replayed : cold_.received)
            .add(codec_.number_of(type), one.key, codec_.record_of(e, body, one.delta, row), position);
        if (!row && type.holds_rights && objects_.loads() < 1024 && rights::wishes(type, types_.kinds(), one.delta))
            open(type, std::string(one.key), while_running([this](boost::system::error_code, object* found) {
                     if (!found) return;
                     rights_.changed_by_peer(*found, true);
                     unpin(*found);
                 }));
        if (!row && type.indexes) indexes_.waits(type, one.key, type.ops->touched_by(one.delta));
        if (!row && type.watches)
            notify_of_pending(type, {std::string(one.key), type.ops->touched_by(one.delta), false, true, at});
        return true;
    });
    for (auto o : joined) {
        note_change(*o, std::exchange(o->changed, 0), true, at);
        if (!store_ && !o->pins && o->fields().vacant(o->value())) objects_.forget(*o);
    }
    return tombstones;
}

void space_body::note_change(object& o, std::uint64_t members, bool remote, dot at, bool ephemeral) {
    if (o.type->indexes && !ephemeral) indexes_.changed(o);
    if (!o.watches && !o.type->watches) return;
    change_record c{o.key, members, !o.shows(), remote, at, ephemeral};
    watches_.note(o, c, is_saved(at));
}

/// Notifies watches of a change to a cold object. The object is loaded to find out whether it is erased. If the load
/// fails, the watches are told that any object may have been erased.
void space_body::notify_of_pending(object_type& type, change_record c) {
    auto key = c.key;
    look_into(type, key, [this, &type, c = std::move(c)](object* o, bool has_failed) mutable {
        if (o) c.erased = !o->shows();
        watches_.note(type, c, is_saved(c.last));
        if (!has_failed) return;
        watches_.note_without_key(type, true);
        expiry_sweeper_.rows_changed();
    });
}

void space_body::notify_watches() {
    watches_.notify();
    indexes_.notify();
}

} // namespace dunlin
