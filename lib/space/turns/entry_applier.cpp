#include "entry_applier.hpp"
#include "../../../net/explain.hpp"
#include "../context/space_texts.hpp"
#include "../core/entries/entry_delta.hpp"
#include "../core/object/erasures.hpp"

namespace dunlin {

/// Its node has not known yet that the type is transactional.
static void warn_of_direct_change(space_context& in, object_type const& type, writer_id const& by) {
    if (!in.state.is(start_stage::done) || in.state.is_rebuilding() || !type.schema->names(type.name, ordered_line))
        return;
    in.setup.alarm({alarm_kind::entry,
                    "the node " + hex_of(by.node) + " has changed the transactional type '" + printable(type.name) +
                        "' without a transaction. The change was merged, so check that your data is still consistent",
                    severity::error});
}

bool entry_applier::absorb(entry const& e, entry_body const& body) {
    turns_.seal();
    auto& known = log_.known();
    if (!known.has_room(e, body)) return false;
    if (!checks_.check(e, body, known)) {
        context_.setup.alarm(
            {alarm_kind::entry, "an entry of " + writer_text(e.writer) + " is malformed and was refused"});
        return false;
    }
    require(!context_.state.is_rebuilding(), "an entry was applied while the rows were being rewritten");
    context_.observer().entry_coming(e, body);
    auto prior = known.of(e.writer).prior();
    auto slot = known.advance(e, body);
    if (slot == writers::none) return false;
    log_.depend_on(slot, body);
    log_.stamps().see_of_peer(e.stamp);
    auto position = log_.append(e, prior).position;
    context_.observer().entry_logged(e, true);
    turns_.apply([&] { join(e, body, position); });
    context_.observer().changes_ended();
    objects_.make_room();
    return true;
}

void entry_applier::join(entry const& e, entry_body const& body, std::uint64_t position) {
    auto& table = context_.table;
    auto& codec = types_.codec;
    auto& observer = context_.observer();
    auto& cache = objects_.cache();
    boost::container::small_vector<std::uint32_t, 8> slots{table.intern(e.writer)};
    for (auto& w : body.writers) slots.push_back(table.intern(w));
    dot const at(slots[0], e.number);
    boost::container::small_vector<std::pair<object*, bytes_view>, 8> joined;
    each_object_delta(body.delta, [&](object_delta const& one) {
        auto& type = types_.registry.named(one.type);
        if (type.is_transactional && !is_common(e.writer)) warn_of_direct_change(context_, type, e.writer);
        bool is_unknown = objects_.cold().needs(type, one.key, at);
        observer.delta_arrived(type, one.key, one.delta, e);
        auto o = cache.find(type, one.key);
        if (!o && !codec.has_file()) o = &cache.make(type, one.key);
        if (o) {
            // Cancel any eviction of the object, because the state that is queued for saving lacks this delta.
            cache.stay(*o);
            o->will_change();
            decoder in(one.delta);
            delta_reader reader{in,
                                {slots.data(), slots.size()},
                                at,
                                e.stamp,
                                context_.self,
                                &types_.registry.kinds(),
                                &table,
                                &turns_.tombstones(),
                                codec.settled()};
            type.ops->join_delta(o->value(), reader);
            objects_.saver().changed(*o, position, e, body, one.delta);
            joined.emplace_back(o, one.delta);
        } else if (!is_unknown) {
            auto const count = objects_.cold().received.add(codec.number_of(type), one.key,
                                                            codec.record_of(e, body, one.delta, 0), position);
            if (count == context_.setup.thresholds.busy_deltas) objects_.load_busy(type, one.key);
            observer.cold_object_changed(type, one.key,
                                         {change_cause::entry, true, type.ops->touched_by(one.delta), at, one.delta});
        }
        return true;
    });
    for (auto [o, delta] : joined) {
        if (o->pins && is_marked_as_erase(delta) && !o->shows()) o->note_end();
        observer.object_changed(*o, {change_cause::entry, true, o->type()->ops->touched_by(delta), at, delta});
        if (!codec.has_file() && !o->pins && o->fields().vacant(o->value())) cache.forget(*o);
    }
}

void entry_applier::replay(std::uint64_t row, series const& s) {
    if (row <= context_.state.progress.last_joined_row()) return;
    // Replayed entries count towards the next checkpoint. Otherwise a node that restarts often would never cut its log.
    if (context_.self == writers::none) log_.count_replayed(s.size());
    if (context_.table.intern(s.writer) == writers::none) return;
    entry_body body;
    auto prior = s.prior;
    for (series_cursor c(s); c.next();) {
        auto& e = c.entry();
        if (!body.read(e.body))
            return context_.setup.alarm("a log row cannot be read; its entries come back from peers");
        if (log_.replay(e, body, prior, row)) keep_replayed(e, body, row);
    }
}

void entry_applier::keep_replayed(entry const& e, entry_body const& body, std::uint64_t row) {
    auto& codec = types_.codec;
    auto& cold = objects_.cold();
    dot const at(context_.table.find(e.writer), e.number);
    for (auto& w : body.writers) context_.table.intern(w);
    each_object_delta(body.delta, [&](object_delta const& one) {
        auto& type = types_.registry.named(one.type);
        // The log is also replayed after a failed file was reopened. An object in memory then has this entry already.
        if (!cold.needs(type, one.key, at) && !objects_.find(type, one.key))
            cold.replayed.add(codec.number_of(type), one.key, codec.record_of(e, body, one.delta, row), 0);
        return true;
    });
}

void entry_applier::restore_pending(std::uint64_t from) {
    auto& codec = types_.codec;
    entry_body body;
    for (auto p = std::max(from, log_.entries().saved_position()); p < log_.position(); ++p) {
        auto& i = log_.entries().at(p);
        entry e{context_.table.id(i.at.slot()), i.at.number(), i.stamp, i.body};
        require(body.read(e.body), "an entry that was checked could not be read");
        each_object_delta(body.delta, [&](object_delta const& one) {
            auto& type = types_.registry.named(one.type);
            if (!objects_.find(type, one.key))
                objects_.cold().received.add(codec.number_of(type), one.key, codec.record_of(e, body, one.delta, 0), p);
            return true;
        });
    }
}

} // namespace dunlin
