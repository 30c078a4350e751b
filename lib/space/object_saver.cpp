#include "object_saver.hpp"
#include "../expiry/expiry_sweeper.hpp"
#include "../object/packing.hpp"

namespace dunlin {

// ---- objects in memory

void object_saver::mark_unsaved(object& o, std::uint64_t position) {
    if (o.unsaved.is_linked()) o.unsaved.unlink();
    if (o.dirty) position = std::min(position, o.since);
    o.dirty = false;
    o.records.reset();
    changed(o, position);
}

void object_saver::keep_delta(object& o, bool was_dirty, entry const& e, entry_body const& body, bytes_view delta) {
    if (!file_ || o.counted_bytes < large_object_bytes) return;
    if (!was_dirty) o.records = std::make_unique<std::string>();
    if (!o.records) return;
    *o.records += codec_.record_of(e, body, delta, 0);
    if (o.records->size() > o.counted_bytes / 2) o.records.reset();
}

/// The first deadline for the row of the object. Also tells the space, which loads the objects that have expired.
std::int64_t object_saver::first_deadline(object const& o) {
    auto ends = expiry_sweeper::first_deadline_ms(o);
    host_.row_is_queued(ends);
    return ends;
}

void object_saver::write_whole(object& o, std::function<void(write_result const&)> answer) {
    host_.fold(o);
    auto state = codec_.encode(o);
    if (state.size() > o.counted_bytes) objects_.measure(o); // it has grown while it was pinned
    let_pack(o, state);
    file_->write(state_write{codec_.name_of(o), std::move(state), first_deadline(o)}, std::move(answer));
}

void object_saver::save(object& o) {
    o.dirty = false;
    if (o.unsaved.is_linked()) o.unsaved.unlink();
    ++o.writing;
    ++writes_;
    type_and_key name{o.type, o.key};
    auto answer = answer_.to([this, name](write_result const& r) { state_saved(name, r); });
    if (o.fields().vacant(o.value())) {
        host_.row_is_queued(0);
        file_->write(erase_write{codec_.name_of(o)}, std::move(answer));
    } else if (auto records = std::exchange(o.records, nullptr))
        file_->write(delta_write{codec_.name_of(o), std::move(*records), 0, first_deadline(o)}, std::move(answer));
    else
        write_whole(o, std::move(answer));
}

void object_saver::state_saved(type_and_key const& name, write_result const& r) {
    auto o = objects_.find(*name.type, name.key);
    if (o && o->writing) --o->writing;
    if (r.error && o) mark_unsaved(*o, 0); // its row has not changed: the checkpoint row has to wait
    if (r.wants_fold && o) mark_unsaved(*o, log_.next_position());
    if (r.error) host_.state_not_saved(name, r);
    // During a join the object stays in memory: the join relies on what was in memory when it read the page.
    if (o) objects_.saved(*o, !host_.rebuilding());
    if (--writes_ == writes_wanted / 2) rows_.moved();
    host_.check_room();
}

/// What came as state is in no entry, so a new start could not find it in the log.
void object_saver::save_joined() {
    if (host_.readable_space()) checkpointer_.save_all(1);
}

// ---- objects that are not in memory

void object_saver::write_state(object const& o, std::string state) {
    auto name = codec_.name_of(o);
    if (state.empty()) {
        host_.row_is_queued(0);
        return write_row({o.type, o.key}, erase_write{std::move(name)});
    }
    let_pack(o, state);
    write_row({o.type, o.key}, state_write{std::move(name), std::move(state), first_deadline(o)});
}

/// Appends the waiting deltas of an object to its row. False: not now.
bool object_saver::write_deltas(pending_deltas::place const& where) {
    auto& type = codec_.type_of(where.type);
    type_and_key name{&type, where.key};
    if (!host_.readable_space()) { // no row may be written: the object is loaded instead
        load_replayed(where);
        return false;
    }
    if (rows_.must_wait(name) || host_.rebuilding() || objects_.is_loading(name)) return false;
    if (cold_.replayed.contains(where.type, where.key)) {
        load_replayed(where);
        return false;
    }
    auto w = cold_.received.take(where.type, where.key);
    auto look = expiry_sweeper::look_at_row_ms(type, host_.now_ms());
    host_.row_is_queued(look);
    write_row(name, delta_write{codec_.name_of(type, where.key), std::move(w.records), 0, look});
    return true;
}

/// Goes round in the order of the rows, for the reason in unsaved_objects.hpp.
bool object_saver::write_next_deltas() {
    std::optional<std::pair<std::uint64_t, pending_deltas::place>> next;
    auto take = [&](std::uint64_t hash, pending_deltas::place const& where) {
        next.emplace(hash, where);
        return false;
    };
    cold_.received.each_after(last_hash_, take);
    if (!next) cold_.received.each_after(-1, take);
    if (!next || !write_deltas(next->second)) return false;
    last_hash_ = std::int64_t(next->first);
    return true;
}

/// While the row is written nobody may load the object, because a load overtakes queued writes.
void object_saver::write_row(type_and_key const& name, store_write write) {
    rows_.begin(name);
    ++writes_;
    file_->write(std::move(write), answer_.to([this, name](write_result const& r) { row_written(name, r); }));
}

void object_saver::row_written(type_and_key const& name, write_result const& r) {
    if (--writes_ == writes_wanted / 2) rows_.moved();
    if (r.error) host_.row_not_written(name, r);
    auto is = rows_.end(name);
    if (is == row_writes::row::being_written) return;
    if (is == row_writes::row::wanted) host_.load(*name.type, name.key);
    rows_.moved();
    host_.make_room();
    host_.take_in_again();
}

/// Loads the object. Only this shows which of the deltas replayed at start are in its row already.
void object_saver::load_replayed(pending_deltas::place const& where) {
    auto& type = codec_.type_of(where.type);
    if (objects_.load({&type, where.key})) host_.load(type, where.key);
}

void object_saver::write_some_deltas(std::size_t bytes_max) {
    pending_deltas::place where;
    std::uint64_t since;
    while (cold_.received.bytes() > bytes_max / 2 && write_next_deltas()) {}
    if (cold_.replayed.bytes() > bytes_max && cold_.replayed.oldest(where, since)) load_replayed(where);
}

// ---- checkpoints

bool object_saver::has_queue_room() const { return !file_->half_full(); }

bool object_saver::save_waiting_deltas(std::uint64_t before) {
    pending_deltas::place where;
    std::uint64_t since = 0;
    return cold_.received.oldest(where, since) && since < before && write_next_deltas();
}

bool object_saver::load_replayed() {
    pending_deltas::place where;
    std::uint64_t since = 0;
    bool is = cold_.replayed.oldest(where, since);
    if (is) load_replayed(where);
    return is;
}

void object_saver::raise_checkpoint_row() {
    pending_deltas::place where;
    std::uint64_t since = 0;
    auto oldest = checkpointer_.oldest();
    auto first = oldest ? oldest->since : log_.next_position();
    if (cold_.received.oldest(where, since)) first = std::min(first, since);
    if (cold_.replayed.oldest(where, since)) first = 0; // the checkpoint row waits for the replayed deltas
    host_.raise_checkpoint_row(first);
}

bool object_saver::finish() {
    constexpr std::size_t deltas_max = 1'000; // objects for which deltas wait
    if (cold_.replayed.size() || file_->half_full() || cold_.received.size() > deltas_max) return false;
    if (!checkpointer_.finish()) return false;
    pending_deltas::place where;
    for (std::uint64_t since = 0; cold_.received.oldest(where, since);)
        if (!write_deltas(where)) return false;
    return true;
}

} // namespace dunlin
