#include "object_saver.hpp"
#include "../../../crdt/list.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../context/space_texts.hpp"
#include "../core/object/deadlines.hpp"
#include "../core/object/erasures.hpp"
#include "../core/object/packing.hpp"

namespace dunlin {

// ---- changes

void object_saver::changed(object& o, std::uint64_t position) {
    bool const was_dirty = o.saving().is_dirty();
    if (!was_dirty && !may_save(o)) return;
    bool const is_first = !was_dirty || position < o.saving().since();
    o.extras().saving.change(position);
    if (is_first) enlist(o);
}

void object_saver::changed(object& o, std::uint64_t position, entry const& e, entry_body const& body,
                           bytes_view delta) {
    if (!is_large(o) || !may_save(o) || o.saving().is(save_state::stage::lacks_state) || is_marked_as_erase(delta))
        return changed(o, position);
    bool const was_dirty = o.saving().is_dirty();
    o.extras().saving.add_delta(position, codec_.record_of(e, body, delta, 0), o.counted_bytes / 2);
    if (!was_dirty) enlist(o);
}

/// Puts the object into unsaved_, at the place of its first change.
void object_saver::enlist(object& o) {
    o.extras().unsaved.unlink();
    unsaved_.add(o);
    if (!o.was_changed) new_bytes_ += o.counted_bytes;
    o.was_changed = true;
    if (o.type()->indexes) ++indexed_;
}

bool object_saver::has_many_new() const {
    return new_bytes_ > std::max(context_.setup.log_above_checkpoint(), context_.setup.thresholds.log_bytes_least);
}

// ---- writes

void object_saver::save(object& o) {
    o.extras().unsaved.unlink();
    auto [write, ends_ms] = write_of(o, o.extras().saving.queue());
    rows_.write(std::move(write), ends_ms,
                [this, name = type_and_key{o.type(), o.key}](auto& r) { state_saved(name, r); });
}

void object_saver::save_all(std::uint64_t before) {
    while (auto o = unsaved_.next(before)) save(*o);
}

void object_saver::save_cold(object const& o, std::string state) {
    auto [write, ends_ms] = replacing(o, std::move(state));
    rows_.write_cold({o.type(), o.key}, std::move(write), ends_ms);
}

static bool is_mostly_markers(object const& o) {
    std::size_t bytes = 0;
    for (auto const& m : o.made_by()->members())
        bytes += marker_bytes(*m.type, static_cast<char const*>(o.value()) + m.offset);
    return bytes > o.counted_bytes / 2;
}

/// The smallest write that brings the row of an object in memory up to date.
object_saver::row_write object_saver::write_of(object& o, std::unique_ptr<std::string> deltas) {
    if (o.fields().vacant(o.value())) return replacing(o, {});
    // A watch finds a cold object by the deadline in its row, and appended deltas can only lower that deadline.
    if (o.type()->may_end && o.type()->watches) deltas.reset();
    if (deltas && !o.live()) deltas.reset();            // the row would keep the erased content
    if (deltas && is_mostly_markers(o)) deltas.reset(); // a load would have to read them, to apply the deltas
    if (rare_path<"save: deltas are appended to a large object">(bool(deltas))) {
        auto ends_ms = first_deadline_ms(o);
        return {delta_write{codec_.name_of(o), std::move(*deltas), 0, ends_ms, terms_of(o)}, ends_ms};
    }
    trimmer_.fold(o);
    auto state = codec_.encode(o);
    if (state.size() > o.counted_bytes) cache_.measure(o); // the object has grown since it was last measured
    return replacing(o, std::move(state));
}

/// The write that replaces the row with this state, or deletes the row if the state is empty.
object_saver::row_write object_saver::replacing(object const& o, std::string state) const {
    if (state.empty()) return {erase_write{codec_.name_of(o), terms_of(o)}, 0};
    let_pack(o, state, codec_.thresholds());
    auto ends_ms = first_deadline_ms(o);
    return {state_write{codec_.name_of(o), std::move(state), ends_ms, terms_of(o)}, ends_ms};
}

row_terms object_saver::terms_of(object const& o) const {
    row_terms terms;
    if (o.type()->indexes) context_.observer().add_terms(o, terms);
    return terms;
}

void object_saver::state_saved(type_and_key const& name, write_result const& r) {
    auto o = cache_.find(*name.type, name.key);
    require(o != nullptr, "an object has left memory while it was being written");
    o->extras().saving.answered();
    // After a failed write the row is still old. So mark the object as unsaved since log position 0. That keeps the
    // checkpoint row from rising until the object is written.
    if (rare_path<"save: the write of an object fails">(r.error.failed())) changed(*o, 0);
    if (rare_path<"save: a row has too many deltas">(r.wants_fold)) changed_without_entry(*o);
    // If the whole file has failed, the node reports that once. Then there is no alarm for each object.
    bool is_alone = r.error && (file_.is_refused(r) || !file_.is_failure(r.error));
    if (is_alone && !context_.state.is(run_stage::draining))
        context_.setup.alarm("the state of " + object_text(*name.type, name.key) +
                             " could not be saved: " + r.error.message());
    o->tidy();
    // The object is not evicted during a join. The join skips the rows of objects in memory and joins those objects at
    // its end, so they must still be there.
    cache_.saved(*o, !context_.state.is_rebuilding());
    context_.observer().row_saved();
}

} // namespace dunlin
