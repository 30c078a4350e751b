#include "object_saver.hpp"
#include "../../net/system/rare_path.hpp"
#include "../expiry/expiry_sweeper.hpp"
#include "../object/packing.hpp"

namespace dunlin {

std::unique_ptr<std::string> object_saver::records_with(object& o, entry const& e, entry_body const& body,
                                                        bytes_view delta) {
    auto records = std::move(o.records);
    if (o.counted_bytes < codec_.thresholds().large_object_bytes || !codec_.has_file()) return nullptr;
    if (!o.dirty) records = std::make_unique<std::string>();
    if (!records) return nullptr;
    *records += codec_.record_of(e, body, delta, 0);
    return records->size() > o.counted_bytes / 2 ? nullptr : std::move(records);
}

void object_saver::save(object& o) {
    auto write = write_of(o);
    o.dirty = false;
    if (o.unsaved.is_linked()) o.unsaved.unlink();
    ++o.writing;
    rows_.write(std::move(write), [this, name = type_and_key{o.type, o.key}](auto& r) { state_saved(name, r); });
}

void object_saver::save_cold(object const& o, std::string state) {
    type_and_key name{o.type, o.key};
    rows_.write_cold(name, write_of(o, std::move(state)), [this, name](write_result const& r) {
        if (r.error) host_.row_not_written(name, r);
    });
}

/// The smallest write that brings the row of an object in memory up to date.
store_write object_saver::write_of(object& o) {
    auto records = std::move(o.records);
    if (o.fields().vacant(o.value())) return write_of(o, {});
    // A watch finds a cold object by the deadline in its row, and appended deltas can only lower that deadline.
    if (o.type->may_end && o.type->watches) records.reset();
    if (rare_path<"save: deltas are appended to a large object">(bool(records)))
        return delta_write{codec_.name_of(o), std::move(*records), 0, first_deadline(o)};
    host_.fold(o);
    auto state = codec_.encode(o);
    if (state.size() > o.counted_bytes) objects_.measure(o); // the object has grown since it was last measured
    return write_of(o, std::move(state));
}

/// The write that replaces the row with this state, or deletes the row if the state is empty.
store_write object_saver::write_of(object const& o, std::string state) {
    if (state.empty()) {
        host_.row_is_queued(0);
        return erase_write{codec_.name_of(o)};
    }
    let_pack(o, state, codec_.thresholds());
    return state_write{codec_.name_of(o), std::move(state), first_deadline(o)};
}

/// Returns the first deadline in the object. Also reports it to the space, which loads objects when they expire.
std::int64_t object_saver::first_deadline(object const& o) {
    auto ends = expiry_sweeper::first_deadline_ms(o);
    host_.row_is_queued(ends);
    return ends;
}

void object_saver::state_saved(type_and_key const& name, write_result const& r) {
    auto o = objects_.find(*name.type, name.key);
    if (o && o->writing) --o->writing;
    // After a failed write the row is still old. So mark the object as unsaved since log position 0. That keeps the
    // checkpoint row from rising until the object is written.
    if (rare_path<"save: the write of an object fails">(r.error && o)) host_.mark_unsaved(*o, 0);
    if (rare_path<"save: a row has too many deltas">(r.wants_fold && o)) host_.mark_unsaved(*o, host_.log_position());
    if (r.error) host_.state_not_saved(name, r);
    // The object is not evicted during a join. The join skips the rows of objects in memory and joins those objects at
    // its end, so they must still be there.
    if (o) objects_.saved(*o, !host_.rebuilding());
    host_.check_room();
}

} // namespace dunlin
